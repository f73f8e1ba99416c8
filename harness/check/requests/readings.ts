/** A reading is what one read of a request file shows of one write, if the read can be trusted. */
import type { ReadAnswer, WriteProgress } from "../../record/request-details.ts";
import { meets, mentionsIn } from "./answers.ts";
import { Comparison, type Fate, type Finding } from "./comparison.ts";
import { describeStatus } from "./exit-status.ts";
import { showsNewWrite, whyFindsAreDoubted, whyMissesAreDoubted } from "./read-state.ts";
import type { TableRead } from "./tables.ts";

export interface Reading extends Finding {
  readonly read: TableRead;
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

  constructor(read: TableRead) {
    this.comparison = new Comparison(read);
    this.#missDoubt = whyMissesAreDoubted(this.comparison);
    this.#findDoubt = whyFindsAreDoubted(read);
  }

  /** Empty if the read was not asked for the write. */
  readingOf(id: string, progress: WriteProgress): readonly Reading[] {
    const { comparison } = this;
    const { read } = comparison;
    const answer = read.answers[id];
    if (answer === undefined) return [];
    const isAcknowledged = progress.acknowledged === progress.sent;
    const reading = readingBy(comparison, answer, progress, read.proof.before[id]);
    if (reading.fate === "unread") return [this.#ofFailure(reading, isAcknowledged)];
    const isShown = isThere(reading);
    // Its address has gone to another write, so the reply is about that one.
    const isOfAnother = answer.isReused === true && mentionsIn(answer) === 0;
    if (isOfAnother && !(isShown && isAcknowledged))
      return [{ ...reading, fate: "absent", stages: [0], damage: [] }];
    const ofFind = this.#findDoubt ?? (isOfAnother ? REUSED : undefined);
    const doubt = isShown ? ofFind : (this.#missDoubt ?? this.#findDoubt ?? answer.doubt);
    return [doubt === undefined ? reading : { ...reading, fate: "unread", doubt }];
  }

  /** A read without any reply may only be slow, and a listing fails for all writes at once. */
  #ofFailure(reading: Reading, isAcknowledged: boolean): Reading {
    const { read, answer } = reading;
    const { status, doubt } = answer;
    if (doubt !== undefined) return { ...reading, doubt };
    if (status === null || read.by === "listing" || !showsNewWrite(read)) return reading;
    const isAlike = (other: ReadAnswer): boolean => other.status === status && !meets(other);
    const absent = [...read.proof.stages.slice(0, -1).flat(), ...read.controls.unwritten];
    // An interrupted write may be absent, for which some applications fail in changing words.
    const mayBeAbsent = !isAcknowledged && absent.some(isAlike);
    return mayBeAbsent ? reading : { ...reading, fate: "half-done", isDestroyed: true };
  }
}

/** Takes the reply at its word. An overwritten value shows a write only as a whole. */
export function readingBy(
  comparison: Comparison,
  answer: ReadAnswer,
  progress: WriteProgress,
  before?: ReadAnswer,
): Reading {
  const { read, whole } = comparison;
  const finding = comparison.findingOf(answer, read.by === "latest" ? whole : progress, before);
  return { read, comparison, answer, ...finding };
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
  const isPart = reading.fate === "half-done" && reading.isDestroyed !== true;
  return isPart || (isThere(reading) && reading.isSilent !== true);
}

/** The stages that all of these readings allow, the highest first. */
export function stagesIn(readings: readonly Reading[], { sent }: WriteProgress): readonly number[] {
  const answered = readings.filter((it) => !isUnanswered(it) && it.read.by !== "latest");
  return Array.from({ length: sent + 1 }, (_, index) => sent - index).filter((stage) =>
    answered.every(({ stages }) => stages.includes(stage)),
  );
}

/** @param requestCount how many requests a whole write has */
export function fateOf(
  readings: readonly Reading[],
  { acknowledged, sent }: WriteProgress,
  requestCount: number,
): Fate {
  const isBegun = readings.some(hasTrace);
  const isBehind = ({ fate, stages, read }: Reading): boolean =>
    fate === "absent" && acknowledged > 0 && read.by !== "latest" && !stages.includes(acknowledged);
  if (acknowledged === requestCount && readings.some(isMiss)) return isBegun ? "half-done" : "lost";
  if (readings.some(acknowledged === sent ? isMiss : isBehind)) return "lost";
  const isTorn = readings.some(
    ({ fate }) => fate === "half-done" || (isBegun && fate === "absent"),
  );
  if (isTorn) return "half-done";
  if (readings.some(isDoubled)) return "doubled";
  if (acknowledged === sent) return sent === requestCount ? "acknowledged" : "cut";
  if (readings.some(isUnanswered) || !(isBegun || readings.some(isMiss))) return "unread";
  return fateAt(isBegun ? sent : acknowledged, requestCount);
}

/** For a write without an acknowledgement. */
export function fateAt(stage: number, requestCount: number): Fate {
  if (stage === 0) return "absent";
  return stage === requestCount ? "whole" : "cut";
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
