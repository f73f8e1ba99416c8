/**
 * Decides the downtime, of a run's fault and of a live cluster's incident. It is the longest gap
 * between two acknowledgements, or the wait of one write (probe-waits.ts) if that is clearly longer.
 * A tally has a fixed size, so a live cluster can forget the gaps that it has added.
 */
import type { Micros } from "../../record/types.ts";
import { type Gap, lengthOf, longestOf } from "./gaps.ts";

export interface ProbeGap extends Gap {
  /** For how long the probe itself may have sent nothing. On a fixed timetable, its period. */
  readonly pauseUs: Micros;
  /** A write failed in it. Only a probe whose pace varies needs to say so. */
  readonly hasFailure?: true;
}

export interface GapTally<Own extends ProbeGap> {
  readonly longestMissed: Own | null;
  readonly longestOnTime: Own | null;
  /** The number and the sum of the gaps in which a reply was missed. */
  readonly missed: number;
  readonly missedUs: Micros;
}

const NO_GAPS = { longestMissed: null, longestOnTime: null, missed: 0, missedUs: 0 };

/** A later reply is closer to the probe's next slot than to its own. */
export function replyDueBy(from: Micros, pauseUs: Micros): Micros {
  return from + 1.5 * pauseUs;
}

export function hasMissedReply({ from, to, pauseUs, hasFailure }: ProbeGap): boolean {
  return hasFailure === true || to > replyDueBy(from, pauseUs);
}

export function tallyOf<Own extends ProbeGap>(
  gaps: readonly Own[],
  earlier: GapTally<Own> = NO_GAPS,
): GapTally<Own> {
  const missed = gaps.filter(hasMissedReply);
  const onTime = gaps.filter((gap) => !hasMissedReply(gap));
  const longestWith = (kept: Own | null, added: readonly Own[]): Own | null =>
    longestOf(kept === null ? added : [kept, ...added]);
  return {
    longestMissed: longestWith(earlier.longestMissed, missed),
    longestOnTime: longestWith(earlier.longestOnTime, onTime),
    missed: earlier.missed + missed.length,
    missedUs: missed.reduce((sum, gap) => sum + lengthOf(gap), earlier.missedUs),
  };
}

/**
 * A gap with a missed reply counts in full. The probe's own pause must not hide it, so a gap that
 * ended on time competes without that pause. At a fixed pace, the longest gap always wins.
 */
function longestGapIn<Own extends ProbeGap>(tally: GapTally<Own>): Own | null {
  const { longestMissed: missed, longestOnTime: onTime } = tally;
  if (missed === null || onTime === null) return missed ?? onTime;
  return lengthOf(onTime) - onTime.pauseUs > lengthOf(missed) ? onTime : missed;
}

/**
 * Null without a gap. `span` is the downtime: either the longest `gap`, or one of the waits.
 *
 * @param baselineWaitUs the longest wait before the fault
 */
export function downtimeOf<Own extends ProbeGap>(
  tally: GapTally<Own>,
  waits: readonly Gap[],
  baselineWaitUs: Micros,
): { readonly gap: Own; readonly span: Gap } | null {
  const gap = longestGapIn(tally);
  if (gap === null) return null;
  const wait = longestOf(waits) ?? gap;
  // A wait caused by the same gap differs from it by at most a probe period or a baseline wait.
  // Any other must only be longer than the gap, and than the waits of the baseline.
  const isOfGap = wait.from >= gap.from - gap.pauseUs && wait.from < gap.to;
  const explainedUs = isOfGap
    ? lengthOf(gap) + Math.max(gap.pauseUs, baselineWaitUs)
    : Math.max(lengthOf(gap) + gap.pauseUs, baselineWaitUs);
  return { gap, span: lengthOf(wait) > explainedUs ? wait : gap };
}
