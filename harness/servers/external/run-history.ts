/** The history file of a run on external servers, and what its clients need to know of it. */

import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { checkWrites } from "../../check/durability/read-back.ts";
import { type Operation, operationsOf } from "../../check/shared/operations.ts";
import { commonestFirst } from "../../check/shared/stats.ts";
import { historyLines } from "../../record/reader.ts";
import { RUN_FILES } from "../../record/run-folder.ts";
import type { HistoryLine } from "../../record/types.ts";
import { type LineWriter, openHistory } from "../../record/writer.ts";

const ERRORS_MAX = 3;
const ERROR_LENGTH_MAX = 160;
const LINES_A_TURN = 1_000;

export interface HistoryBed {
  readonly real: { readonly runDir: string };
  breakBy(error: unknown): void;
}

export class RunHistory {
  readonly #bed: HistoryBed;
  readonly #path: string;
  readonly #file: LineWriter<HistoryLine>;
  #operations: Promise<readonly Operation[]> | null = null;
  #listener: ((line: HistoryLine) => void) | null = null;

  constructor(bed: HistoryBed) {
    this.#bed = bed;
    this.#path = join(bed.real.runDir, RUN_FILES.history);
    this.#file = openHistory(this.#path);
  }

  write(line: HistoryLine): void {
    if (line.type !== "phase" && line.type !== "lag") this.#operations = null;
    this.#guarded(() => this.#file.write(line));
    this.#listener?.(line);
  }

  /** Passes on every line so far, and then each new one. Call it early, since it does not yield. */
  follow(listener: (line: HistoryLine) => void): void {
    this.#file.flush();
    for (const line of historyLines(this.#path)) listener(line);
    this.#listener = listener;
  }

  /** Idempotent. */
  close(): void {
    this.#guarded(() => this.#file.close());
  }

  /** Read again only if the history has grown. */
  operations(): Promise<readonly Operation[]> {
    this.#operations ??= this.#lines().then(operationsOf);
    return this.#operations;
  }

  /** The keys whose acknowledged writes the durability check would now call lost. */
  async missingKeys(): Promise<ReadonlySet<string>> {
    const writes = checkWrites(await this.operations());
    return new Set(
      writes.flatMap((write) => (write.outcome.kind === "lost" ? write.operation.key : [])),
    );
  }

  async commonestErrors(): Promise<string> {
    const ends = (await this.#lines()).filter(
      (line) => line.type === "fail" || line.type === "info",
    );
    const errors = ends.map(({ error }) => error.slice(0, ERROR_LENGTH_MAX));
    const commonest = commonestFirst(errors).slice(0, ERRORS_MAX);
    return commonest.map(([error, count]) => `${count} × ${error}`).join("; ");
  }

  /**
   * Yields to the event loop, which also runs the adapter's `supervise` and the relays between the
   * nodes. To the cluster, a stall of this process is a partition.
   */
  async #lines(): Promise<readonly HistoryLine[]> {
    this.#file.flush();
    const lines: HistoryLine[] = [];
    for (const line of historyLines(this.#path))
      if (lines.push(line) % LINES_A_TURN === 0) await setImmediate();
    return lines;
  }

  /** Clients write from timers, which have no caller to throw to. */
  #guarded(act: () => void): void {
    try {
      act();
    } catch (error: unknown) {
      this.#bed.breakBy(error);
    }
  }
}
