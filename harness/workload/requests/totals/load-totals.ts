/** The totals of one load, from their proof to their record. load.ts calls it at each stage. */
import { storedOf } from "../../../check/requests/writes.ts";
import type { LoadWrite } from "../../../check/totals/findings.ts";
import type { ReadBack } from "../read-back/final-reads.ts";
import { quote } from "../sending/quotes.ts";
import type { Reader } from "../sending/reader.ts";
import type { Write } from "../sending/write.ts";
import { Counter, type Snapshot } from "./counter.ts";
import { type FinalSetting, FinalTotals } from "./final-totals.ts";
import { requireAllowedNames, StepProof } from "./learn-steps.ts";

/** A count of a large database may take long, and far longer under an emulator. */
export const COUNT_TIMEOUT_MS = 120_000;

export class LoadTotals {
  readonly #reader: Reader;
  readonly #counter: Counter;
  #start: Snapshot | undefined;
  #beforeLoad: number | undefined;

  /** @param counting the same reader with `COUNT_TIMEOUT_MS` */
  constructor(reader: Reader, counting: Reader) {
    this.#reader = reader;
    this.#counter = new Counter(counting);
  }

  /** @throws HarnessError BAD_REQUESTS */
  async learn(): Promise<void> {
    const reader = this.#reader;
    const { application } = reader;
    if (this.#counter.reads.length === 0) return;
    const { recorded, last } = await new StepProof(reader, this.#counter).run();
    if (!reader.isClosed()) requireAllowedNames(reader, last);
    application.lessons.totals = recorded;
    this.#start = last;
    for (const { read, exchange } of last.counts) {
      const habits = application.habitsOf(read);
      const notes = { ...habits.description.notes, example: quote(exchange, reader) };
      habits.description = { ...habits.description, notes };
    }
  }

  /** Takes the count with which this run begins, unless its own proof has. */
  async start(): Promise<void> {
    const { totals } = this.#reader.application.lessons;
    if (totals === undefined) return;
    this.#start ??= await new StepProof(this.#reader, this.#counter).restart(totals);
  }

  /** Call it with each write of the load. */
  noteLoad(): void {
    if (this.#start === undefined) return;
    const { ledger } = this.#reader.application;
    this.#beforeLoad ??= ledger.counts.acknowledged - this.#start.writes.acknowledged;
  }

  /** Undefined for a file without totals. */
  finalOf(
    setting: Omit<FinalSetting, "reader" | "counter" | "proof" | "start" | "beforeLoad">,
  ): FinalTotals | undefined {
    const { totals: proof } = this.#reader.application.lessons;
    const start = this.#start;
    if (proof === undefined || start === undefined) return undefined;
    const own = { reader: this.#reader, counter: this.#counter, beforeLoad: this.#beforeLoad ?? 0 };
    return new FinalTotals({ ...setting, ...own, proof, start });
  }
}

/** The client does not know the faults, so it waits for a write of any age. */
export function asLoadWrite(write: Write, done: ReadBack): LoadWrite {
  const { isOpen = false, isCut = false, isRetried = false } = write;
  const state = { isAcknowledged: !isOpen, isCut };
  return { ...state, isRetried, stored: storedOf(state, done.readingsOf(write)), ageMs: undefined };
}
