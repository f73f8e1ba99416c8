/** Reads a node's output: new lines for the run's events, and the cause of a failed start. */

import { closeSync, openSync, readSync, statSync } from "node:fs";
import { basename } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { lastLines } from "../../bed/process/child.ts";
import { hideSecrets } from "../../support/secrets.ts";

/** A node that logs every request must not swamp the record. */
const BURST_LINES = 200;
const LINES_PER_SECOND = 20;
const READ_MAX = 256 * 1_024;
const LINE_LENGTH_MAX = 400;

const BAD_FLAG =
  /not defined: -|(unknown|unrecogni[sz]ed|invalid|illegal) (flag|option|argument|value)/i;

/** A program that rejects a flag names it first, and then prints pages of usage text. */
export function causeIn(path: string): string {
  return new LogTail(path).take(0).find((line) => BAD_FLAG.test(line)) ?? lastLines(path);
}

export class LogTail {
  readonly #path: string;
  #offset = 0;
  #allowance = BURST_LINES;
  #readAt = 0;
  #omitted = 0;

  constructor(path: string) {
    this.#path = path;
  }

  /** The complete lines since the last call. @param at in microseconds */
  take(at: number): readonly string[] {
    const earned = ((at - this.#readAt) / 1e6) * LINES_PER_SECOND;
    this.#allowance = Math.min(BURST_LINES, this.#allowance + earned);
    this.#readAt = at;
    const lines = this.#newLines().map(hideSecrets);
    // After a flood, lines resume in runs that are long enough to make sense.
    const isHeld = this.#omitted > 0 && this.#allowance < LINES_PER_SECOND;
    const kept = isHeld ? [] : lines.slice(0, Math.floor(this.#allowance));
    const gap = isHeld ? 0 : this.#omitted;
    this.#allowance -= kept.length;
    this.#omitted += lines.length - kept.length - gap;
    return [
      ...(gap === 0 ? [] : [`(${gap} more lines are only in ${basename(this.#path)})`]),
      ...kept.map((line) => stripVTControlCharacters(line.slice(0, LINE_LENGTH_MAX))),
    ];
  }

  #newLines(): readonly string[] {
    const size = statSync(this.#path, { throwIfNoEntry: false })?.size ?? 0;
    if (size <= this.#offset) return [];
    const bytes = Buffer.alloc(Math.min(READ_MAX, size - this.#offset));
    const file = openSync(this.#path, "r");
    try {
      readSync(file, bytes, 0, bytes.length, this.#offset);
    } finally {
      closeSync(file);
    }
    const end = bytes.lastIndexOf("\n") + 1 || (bytes.length === READ_MAX ? READ_MAX : 0);
    this.#offset += end;
    return bytes
      .toString("utf8", 0, end)
      .split(/\r?\n/)
      .filter((line) => line.trim() !== "");
  }
}
