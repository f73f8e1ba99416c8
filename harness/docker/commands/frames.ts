/**
 * Collects the result of a command or of a look at a path from frames: a kind, a length and bytes.
 * processes.ts writes them, and Docker's output has the same form.
 */
import type { CommandResult, NoResult, PathContent } from "../../rig/services.ts";
import { MIB } from "../../support/input/text-file.ts";

export const OUTPUT_BYTES_MAX = 64 * MIB;
export const FILE_BYTES_MAX = 1_024 * MIB;
/** A kind of one byte, and a length of four. */
export const HEADER_BYTES = 5;

export const NOT_RUNNING = "is not running";

/** `o` is output or a part of a file or listing, and `e` is error output. Any other kind ends the reply. */
type TakeFrame = (kind: string, bytes: Buffer) => void;

/** Returns the function that takes a stream's chunks. A header ends with the frame's length. */
export function splitFrames(headerBytes: number, take: TakeFrame): (chunk: Buffer) => void {
  let rest: Buffer = Buffer.alloc(0);
  return (chunk) => {
    rest = Buffer.concat([rest, chunk]);
    while (rest.length >= headerBytes) {
      const end = headerBytes + rest.readUInt32BE(headerBytes - 4);
      if (rest.length < end) return;
      take(rest.toString("latin1", 0, 1), rest.subarray(headerBytes, end));
      rest = rest.subarray(end);
    }
  };
}

export function noResult(service: string, why: string): NoResult {
  return { error: `${service} ${why}` };
}

export function timeIsUp(timeoutMs: number): string {
  return `gave no result within ${timeoutMs / 1_000} s`;
}

export class Reply {
  readonly #service: string;
  readonly #bytesMax: number;
  readonly #output: Buffer[] = [];
  readonly #errors: Buffer[] = [];
  #bytes = 0;
  #end: { readonly kind: string; readonly text: string } | null = null;

  constructor(service: string, bytesMax: number) {
    this.#service = service;
    this.#bytesMax = bytesMax;
  }

  get isComplete(): boolean {
    return this.#end !== null;
  }

  take(kind: string, bytes: Buffer): void {
    if (this.#end !== null) return;
    this.#bytes += bytes.length;
    if (this.#bytes > this.#bytesMax) this.fail(`sent more than ${this.#bytesMax / MIB} MiB`);
    else if (kind === "o") this.#output.push(bytes);
    else if (kind === "e") this.#errors.push(bytes);
    else this.#end = { kind, text: bytes.toString() };
  }

  /** It has no effect on a reply that is complete. */
  fail(why: string): void {
    this.#end ??= { kind: "x", text: why };
  }

  asCommand(): CommandResult | NoResult {
    if (this.#end?.kind !== "s") return this.#failure();
    const stderr = Buffer.concat(this.#errors).toString();
    return { status: Number(this.#end.text), stdout: Buffer.concat(this.#output), stderr };
  }

  asContent(): PathContent | NoResult {
    if (this.#end?.kind === "a") return { kind: "absent" };
    const bytes = Buffer.concat(this.#output);
    if (this.#end?.kind === "d") return { kind: "folder", bytes };
    if (this.#end?.kind !== "f") return this.#failure();
    return { kind: "file", bytes, ...(this.#end.text !== "" && { target: this.#end.text }) };
  }

  #failure(): NoResult {
    return noResult(this.#service, this.#end?.text ?? "stopped meanwhile");
  }
}
