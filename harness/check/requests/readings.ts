/** A reading is what one read of a request file shows of one write, if the read can be trusted. */
import type { ReadAnswer, ReadDescription } from "../../record/request-details.ts";
import { meets, mentionsIn } from "./answers.ts";
import { Comparison, type Fate, type Finding } from "./comparison.ts";
import { describeStatus } from "./exit-status.ts";
import { showsNewWrite, whyFindsAreDoubted, whyMissesAreDoubted } from "./read-state.ts";

export interface Reading extends Finding {
  readonly read: ReadDescription;
  readonly comparison: Comparison;
  readonly answer: ReadAnswer;
  /** For `unread`: why its reply may be wrong. Absent if the read has failed. */
  readonly doubt?: string;
  /** For `half-done`: the read keeps failing for this write, although it shows a newer one. */
  readonly isDestroyed?: true;
}

const REUSED =
  "a later write got the same address, and the reply has no id that tells them apart. Put {{id}} into the address or the reply";

/** The readings of one read, after the faults. */
export class FinalRead {
  readonly comparison: Comparison;
  readonly #missDoubt: string | undefined;
  readonly #findDoubt: string | undefined;

  constructor(read: ReadDescription) {
    this.comparison = new Comparison(read);
    this.#missDoubt = whyMissesAreDoubted(this.comparison);
    this.#findDoubt = whyFindsAreDoubted(read);
  }

  /** Empty if the read was not asked for the write. */
  readingOf(id: string, isAcknowledged: boolean): readonly Reading[] {
    const { comparison } = this;
    const { read } = comparison;
    const answer = read.answers[id];
    if (answer === undefined) return [];
    const reading = readingBy(comparison, answer);
    if (reading.fate === "unread") return [this.#ofFailure(reading, isAcknowledged)];
    const isShown = isThere(reading);
    // Its address has gone to another write, so the reply is about that one.
    const isOfAnother = answer.isReused === true && mentionsIn(answer) === 0;
    if (isOfAnother && !(isShown && isAcknowledged))
      return [{ ...reading, fate: "absent", damage: [] }];
    const ofFind = this.#findDoubt ?? (isOfAnother ? REUSED : undefined);
    const doubt = isShown ? ofFind : (this.#missDoubt ?? answer.doubt);
    return [doubt === undefined ? reading : { ...reading, fate: "unread", doubt }];
  }

  /** A read without any reply may only be slow, and a listing fails for all writes at once. */
  #ofFailure(reading: Reading, isAcknowledged: boolean): Reading {
    const { read, answer } = reading;
    const { status, doubt } = answer;
    if (doubt !== undefined) return { ...reading, doubt };
    if (status === null || read.by === "listing" || !showsNewWrite(read)) return reading;
    const isAlike = (other: ReadAnswer): boolean => other.status === status && !meets(other);
    if (read.controls.fresh.some(isAlike))
      return {
        ...reading,
        doubt: `some new writes get ${describeStatus(status)} too, without a fault`,
      };
    const absent = [...read.proof.unwritten, ...read.proof.cut, ...read.controls.unwritten];
    // An interrupted write may be absent, for which some applications fail in changing words.
    const mayBeAbsent = !isAcknowledged && absent.some(isAlike);
    return mayBeAbsent ? reading : { ...reading, fate: "half-done", isDestroyed: true };
  }
}

/** Takes the reply at its word. */
export function readingBy(comparison: Comparison, answer: ReadAnswer): Reading {
  return { read: comparison.read, comparison, answer, ...comparison.findingOf(answer) };
}

export function isThere({ fate }: Finding): boolean {
  return fate === "whole" || fate === "doubled";
}

export function isMiss({ fate }: Finding): boolean {
  return fate === "absent" || fate === "half-done";
}

export function isUnanswered({ fate }: Finding): boolean {
  return fate === "unread";
}

export function isDoubled({ fate }: Finding): boolean {
  return fate === "doubled";
}

export function errorOf({ doubt, answer }: Reading): string {
  return doubt ?? answer.error ?? describeStatus(answer.status);
}

export function namesIn(readings: readonly Reading[]): readonly string[] {
  return readings.map(({ read }) => read.name);
}

/** Whether the read has some of the write. */
export function hasTrace(reading: Reading): boolean {
  return isThere(reading) || (reading.fate === "half-done" && reading.isDestroyed !== true);
}

/** What became of a write that was sent in full. */
export function fateOf(readings: readonly Reading[], isAcknowledged: boolean): Fate {
  const provesArrival = (reading: Reading): boolean =>
    (isThere(reading) || reading.fate === "half-done") && !reading.comparison.isEarly;
  const isDue = isAcknowledged || readings.some(provesArrival);
  const isBegun = readings.some(hasTrace);
  if (isDue && readings.some(isMiss)) return isBegun || !isAcknowledged ? "half-done" : "lost";
  if (readings.some(isDoubled)) return "doubled";
  if (isAcknowledged) return "acknowledged";
  if (readings.length === 0 || readings.some(isUnanswered)) return "unread";
  // Without a reply, a last request that left no trace may never have arrived.
  if (isBegun) return isDue ? "whole" : "cut";
  return "absent";
}

/** Equal for writes of which the reads show the same part. */
export function patternOf(readings: readonly Reading[]): string {
  return JSON.stringify(
    readings.map(({ read, fate, answer, damage }) => [
      read.name,
      fate,
      fate === "half-done" && [answer.holds, damage.map(({ path }) => path)],
    ]),
  );
}
