/**
 * What a request file reads: itself, the files that it includes, and variables. `Inputs` remembers
 * each, so that a process in a container can parse the same file without the user's disk.
 */
import { existsSync } from "node:fs";
import { isText, MIB, readBytesSync, readTextSync } from "../../../support/input/text-file.ts";

type Env = Readonly<Record<string, string | undefined>>;

/** It may hold secrets. */
export interface SentInputs {
  /** The text of each file, by its absolute path. */
  readonly files: Readonly<Record<string, string>>;
  /** The binary files among the bodies, in Base64. */
  readonly binaries?: Readonly<Record<string, string>>;
  readonly variables: Env;
}

/** Every write in flight holds a copy. */
const BINARY_BYTES_MAX = 16 * MIB;

/** Names a file of `SentInputs`, which then replace the disk and the environment. */
export const SENT_INPUTS_VARIABLE = "FAULTLINE_SENT_REQUESTS";

export class Inputs {
  readonly #files = new Map<string, string>();
  readonly #binaries = new Map<string, string>();
  readonly #variables = new Map<string, string | undefined>();
  readonly #env: Env;
  readonly #sent: SentInputs | undefined;

  constructor(env: Env, sent?: SentInputs) {
    this.#env = sent?.variables ?? env;
    this.#sent = sent;
  }

  exists(path: string): boolean {
    return this.#sent === undefined ? existsSync(path) : Object.hasOwn(this.#sent.files, path);
  }

  /** @throws UsageError if it is unreadable */
  text(path: string): string {
    const text = this.#sent?.files[path] ?? readTextSync(path, { maxBytes: MIB });
    this.#files.set(path, text);
    return text;
  }

  /**
   * The bytes of a binary file, or the text of any other.
   * @throws UsageError if it is unreadable
   */
  content(path: string): string | Buffer {
    if (this.#sent?.files[path] !== undefined) return this.text(path);
    const sent = this.#sent?.binaries?.[path];
    const bytes =
      sent === undefined
        ? readBytesSync(path, { maxBytes: BINARY_BYTES_MAX })
        : Buffer.from(sent, "base64");
    if (isText(bytes)) return this.text(path);
    this.#binaries.set(path, bytes.toString("base64"));
    return bytes;
  }

  variable(name: string): string | undefined {
    const value = Object.hasOwn(this.#env, name) ? this.#env[name] : undefined;
    this.#variables.set(name, value);
    return value;
  }

  /** Only what has been read. */
  get used(): SentInputs {
    const files = Object.fromEntries(this.#files);
    const binaries = this.#binaries.size > 0 && { binaries: Object.fromEntries(this.#binaries) };
    return { files, ...binaries, variables: Object.fromEntries(this.#variables) };
  }
}
