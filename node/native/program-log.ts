/**
 * The output of a program that a host runs as its guest. supervisor.ts passes each line to
 * `add`, which appends it to a file and keeps what could explain a failure.
 */
import { appendFileSync, renameSync, statSync } from "node:fs";
import { followSecrets, hideMatches } from "./secrets.ts";

/** The tail must fit into a one-line error message. */
const LINES_KEPT = 3;
const LINE_MAX = 300;
/** Above this size the file becomes `<file>.1`, in place of an older one. */
const FILE_BYTES_MAX = 8 * 1_024 * 1_024;
/** The text of ENOSPC. */
const FULL = /no space left on device/i;
/** The first line of an uncaught error, which a stack trace then pushes out of the tail. */
const UNCAUGHT = /^([\w.]*(Error|Exception)\b|panic:|fatal error:|Caused by:|thread .* panicked)/;
/** Linux gives no other sign that a reset follows a crash. */
const PANIC = /Kernel panic - not syncing/;
/** A VM's kernel writes these to the console, after its time. */
const NO_MEMORY = /^\[ *[\d.]+\] (Out of memory|Kernel panic.*(deadlocked on|Out of) memory)/;
/** The two ways in which glibc refuses a processor, before it exits with 127. */
const OLD_PROCESSOR = /CPU does not support x86-64-v3|CPU ISA level is lower than required/;
/** An error that is followed by more lines than this did not end the program. */
const TRACE_LINES_MAX = 100;

export class ProgramLog {
  isVolumeFull = false;
  isOutOfMemory = false;
  isProcessorRefused = false;
  readonly #file: string;
  readonly #secrets: () => readonly RegExp[];
  readonly #last: string[] = [];
  /** Bytes appended since the file's size was last checked. The first line causes a check. */
  #uncheckedBytes = FILE_BYTES_MAX;

  constructor(file: string, secretsFile?: string) {
    this.#secrets = followSecrets(secretsFile);
    this.#file = file;
  }

  /** An uncaught error and the last lines, for an error message. A kernel's trace is left out. */
  get tail(): string {
    const panicAt = this.#last.findIndex((line) => PANIC.test(line));
    const output = panicAt === -1 ? this.#last : this.#last.slice(0, panicAt + 1);
    const lines = output.slice(-LINES_KEPT);
    const error = output.findLast((line) => UNCAUGHT.test(line));
    if (error === undefined || lines.includes(error)) return lines.join(" | ");
    return `${error} | ... | ${lines.at(-1)}`;
  }

  get lastLine(): string {
    return this.#last.at(-1) ?? "";
  }

  get hasPanicked(): boolean {
    return this.#last.some((line) => PANIC.test(line));
  }

  add(output: string): void {
    const line = hideMatches(output, this.#secrets());
    this.isVolumeFull ||= FULL.test(output);
    this.isOutOfMemory ||= NO_MEMORY.test(output);
    this.isProcessorRefused ||= OLD_PROCESSOR.test(output);
    if (line.trim() !== "" && this.#last.push(line.trim().slice(0, LINE_MAX)) > TRACE_LINES_MAX)
      this.#last.shift();
    try {
      appendFileSync(this.#file, `${line}\n`, { mode: 0o600 });
      this.#uncheckedBytes += line.length;
      if (this.#uncheckedBytes < FILE_BYTES_MAX / 8) return;
      this.#uncheckedBytes = 0;
      if (statSync(this.#file).size > FILE_BYTES_MAX) renameSync(this.#file, `${this.#file}.1`);
    } catch {
      // A log that cannot be written must not stop the VM.
    }
  }
}
