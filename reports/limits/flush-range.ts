/** Wording for answers that must hold for a range of flush times, because the user's is unknown. */

import type { Curve, Decision, Findings, Interval } from "./curves.ts";
import { describeTime } from "./units.ts";

/** The test of etcd's hardware guide, for the disk of the working directory. */
export const FIO_COMMAND =
  "fio --rw=write --ioengine=sync --fdatasync=1 --size=22m --bs=2300 --name=flush > fio.txt";

/** Whether the user's own flush time would decide an answer, or narrow a limit. */
export function needsFlushTime({ curves, recovery }: Findings): boolean {
  if (recovery?.decision?.doubt === "flush") return true;
  return curves.some(({ decision, byFlush }) => {
    if (decision !== null || byFlush === undefined) return decision?.doubt === "flush";
    const [fast, slow] = byFlush;
    return fast.outcome !== slow.outcome || fast.limit?.rttMs !== slow.limit?.rttMs;
  });
}

/** The answer, or its condition if only an assumption leaves it open. */
export function conditionOf({ answer, condition }: Decision): string {
  return condition ?? answer;
}

/** The curves that this one combines: of two flush times, or of two placements. Or else itself. */
export function endsOf(curve: Curve): readonly Curve[] {
  return curve.byFlush ?? curve.byPlacement ?? [curve];
}

/** Such as "a flush of 1 to 10 ms". Empty if the flush time is known. */
export function describeFlushes({ byFlush }: Curve): string {
  const timesMs = (byFlush ?? []).map(({ flushMs }) => flushMs);
  return timesMs.length === 0 ? "" : `a flush of ${describeSpan(timesMs, describeTime)}`;
}

/** Such as "5.5 to 14.5 ms", with a shared unit once. One figure if all look the same. */
export function describeSpan(values: readonly number[], show: (value: number) => string): string {
  const low = show(Math.min(...values));
  const high = show(Math.max(...values));
  if (low === high) return low;
  const unit = /[^\d.]*$/.exec(high)?.[0] ?? "";
  const hasSameUnit = /[^\d.]*$/.exec(low)?.[0] === unit;
  return `${hasSameUnit ? low.slice(0, low.length - unit.length) : low} to ${high}`;
}

/** A figure for the fastest and the slowest flush. */
export function describeAcross(
  { value, atSlowFlush = value }: Interval,
  show: (value: number) => string,
): string {
  return describeSpan([value, atSlowFlush], show);
}
