/**
 * Measures how long individual writes of the probe waited. Gaps between acknowledgements alone
 * would miss one stalled connection while the others are served.
 */

import type { HistoryLine, Micros } from "../../record/types.ts";
import type { Operation } from "../shared/operations.ts";
import { percentile } from "../shared/stats.ts";
import { type FaultWindow, type Gap, joined } from "./gaps.ts";
import { leastAround } from "./least-around.ts";

/** A write that was acknowledged, or that the client gave up. A refused write has no wait. */
export interface TimedWrite {
  readonly sentAt: Micros;
  readonly endedAt: Micros;
  readonly isAnswered: boolean;
}

/** From when the reply was due until the write ended. */
export type Wait = Gap & Pick<TimedWrite, "sentAt" | "isAnswered">;

/** The latency before the fault. */
export interface UsualLatency {
  /** The baseline's median. */
  readonly usualUs: Micros;
  /** A lower latency differs from every write of the baseline by more than the resolution. */
  readonly warmBelowUs: Micros;
  /** The end of the baseline. */
  readonly until: Micros;
}

export interface Waits extends UsualLatency {
  /** The fastest write of the baseline. No link on its way can have a longer delay. */
  readonly fastestUs: Micros;
  /** Each runs from when a reply was due until the client got it or gave up. */
  readonly spans: readonly Gap[];
  /** The waits of acknowledged writes. */
  readonly answered: readonly Wait[];
  /** The longest wait of the baseline, in microseconds. */
  readonly baselineLongest: number;
}

/** When each indeterminate operation ended, by operation number. */
export function givenUpAt(lines: readonly HistoryLine[]): ReadonlyMap<number, Micros> {
  return new Map(lines.flatMap((line) => (line.type === "info" ? [[line.op, line.at]] : [])));
}

export function timedWritesOf(
  sent: readonly Operation[],
  givenUp: ReadonlyMap<number, Micros>,
): readonly TimedWrite[] {
  return sent.flatMap(({ op, invokedAt: sentAt, end }) => {
    const endedAt = end.kind === "ok" ? end.at : givenUp.get(op);
    return endedAt === undefined ? [] : { sentAt, endedAt, isAnswered: end.kind === "ok" };
  });
}

/** Longer than the client timeout, so the span includes writes that no outage delayed. */
export const AROUND: Micros = 2_500_000;
/** Latency above this is never attributed to distance. */
const DISTANT_MAX: Micros = 1_000_000;

/**
 * A reply is due after the usual latency or the latency floor at that time, so distance does not
 * count as downtime. A floor below the baseline's fastest write shows that the service has warmed
 * up, and replaces the usual latency.
 */
export function waitOfEach(
  writes: readonly TimedWrite[],
  { usualUs, warmBelowUs, until }: UsualLatency,
): readonly Wait[] {
  const latencies = writes
    .filter(({ isAnswered }) => isAnswered)
    .map(({ sentAt, endedAt }) => ({ at: sentAt, took: endedAt - sentAt }));
  const least = leastAround(latencies, AROUND, DISTANT_MAX);
  return writes.map(({ sentAt, endedAt, isAnswered }) => {
    const floor = least(sentAt);
    const isWarmer = sentAt >= until && floor > 0 && floor < warmBelowUs;
    const from = sentAt + (isWarmer ? floor : Math.max(usualUs, Math.min(floor, DISTANT_MAX)));
    return { from, to: endedAt, sentAt, isAnswered };
  });
}

/**
 * Overlapping unanswered writes form one wait, because a client gives up each after its timeout
 * however long the stall is. Those come last. It can be applied to its own result and later waits.
 */
export function spansOf(waits: readonly Wait[]): readonly Wait[] {
  const answered = waits.filter(({ isAnswered }) => isAnswered);
  const unanswered = waits.filter(({ isAnswered }) => !isAnswered);
  return [...answered, ...joined(unanswered)].filter(({ from, to }) => to > from);
}

/** @param writes in the order in which they were sent */
export function waitsOf(writes: readonly TimedWrite[], baseline: Gap, periodUs = 0): Waits {
  const isInBaseline = (at: Micros): boolean => at >= baseline.from && at < baseline.to;
  const latencies = writes
    .filter(({ sentAt, isAnswered }) => isAnswered && isInBaseline(sentAt))
    .map(({ sentAt, endedAt }) => endedAt - sentAt);
  const usualUs = percentile(latencies, 0.5) ?? 0;
  const fastestUs = latencies.reduce((least, us) => Math.min(least, us), usualUs);
  const usual = { usualUs, warmBelowUs: fastestUs - periodUs, until: baseline.to };
  const waits = waitOfEach(writes, usual);
  const answered = waits.filter(({ isAnswered }) => isAnswered);
  const spans = spansOf(waits);
  const baselineLongest = spans.reduce(
    (longest, { from, to }) =>
      isInBaseline(from) && to < baseline.to ? Math.max(longest, to - from) : longest,
    0,
  );
  return { spans, answered, ...usual, fastestUs, baselineLongest };
}

/**
 * How long a write had been overdue when the window ended. Behind a saturated link some write
 * always is: a wait does not count if writes that waited about as long were still being answered,
 * within a second or at a steady pace.
 */
export function openWait(
  { spans, answered }: Waits,
  { before, until }: FaultWindow,
  toleranceUs: Micros,
  isInPace: boolean,
): Micros {
  const longest = spans.reduce(
    (most, { from, to }) =>
      to > until && from < Math.min(before, until) ? Math.max(most, until - from) : most,
    0,
  );
  if (longest === 0) return 0;
  const isQueueMoving = answered.some(
    ({ from, to, sentAt }) =>
      (isInPace || to - sentAt <= DISTANT_MAX) &&
      to <= until &&
      until - to <= toleranceUs &&
      to - from >= longest - toleranceUs,
  );
  return isQueueMoving ? 0 : longest;
}
