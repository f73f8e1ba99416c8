/** The history file of a run on external servers, and what its clients need to know of it. */

import { join } from "node:path";
import { checkWrites } from "../../check/durability/read-back.ts";
import { type Operation, operationsOf } from "../../check/operations.ts";
import { commonestFirst } from "../../check/stats.ts";
import { readHistory } from "../../record/reader.ts";
import { RUN_FILES } from "../../record/run-folder.ts";
import type { HistoryLine } from "../../record/types.ts";
import { type LineWriter, openHistory } from "../../record/writer.ts";

const ERRORS_MAX = 3;
const ERROR_LENGTH_MAX = 160;

export interface HistoryBed {
  readonly real: { readonly runDir: string };
  breakBy(error: unknown): void;
}

export class RunHistory {
  readonly #bed: HistoryBed;
  readonly #path: string;
  readonly #file: LineWriter<HistoryLine>;
  #operations: readonly Operation[] | null = null;

  constructor(bed: HistoryBed) {
    this.#bed = bed;
    this.#path = join(bed.real.runDir, RUN_FILES.history);
    this.#file = openHistory(this.#path);
  }

  write(line: HistoryLine): void {
    if (line.type !== "phase" && line.type !== "lag") this.#operations = null;
    this.#guarded(() => this.#file.write(line));
  }

  /** Idempotent. */
  close(): void {
    this.#guarded(() => this.#file.close());
  }

  /** Read again only if the history has grown. */
  operations(): readonly Operation[] {
    this.#operations ??= operationsOf(this.#lines());
    return this.#operations;
  }

  /** The keys whose acknowledged writes the durability check would now call lost. */
  missingKeys(): ReadonlySet<string> {
    const writes = checkWrites(this.operations());
    return new Set(writes.flatMap((it) => (it.outcome.kind === "lost" ? it.operation.key : [])));
  }

  commonestErrors(): string {
    const ends = this.#lines().filter((line) => line.type === "fail" || line.type === "info");
    const errors = ends.map(({ error }) => error.slice(0, ERROR_LENGTH_MAX));
    const commonest = commonestFirst(errors).slice(0, ERRORS_MAX);
    return commonest.map(([error, count]) => `${count} × ${error}`).join("; ") || "no reply";
  }

  #lines(): readonly HistoryLine[] {
    this.#file.flush();
    return readHistory(this.#path).lines;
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
