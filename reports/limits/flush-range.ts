/** Wording for answers that must hold for a range of flush times, because the user's is unknown. */

import { isSimulated } from "../../harness/record/beds.ts";
import type { Curve, Findings, FlushEnd, Interval } from "./curves.ts";
import { type Sweep, subjectOf } from "./sweep.ts";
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

/** The curves that this one combines: of two flush times, or of two placements. Or else itself. */
export function endsOf(curve: Curve): readonly Curve[] {
  return curve.byFlush ?? curve.byPlacement ?? [curve];
}

/** The curves behind a level's answer, each with the title of its table. The slower disks lead. */
export function tabledCurvesOf(
  curve: Curve,
  sweep: Sweep,
): readonly { readonly title: string; readonly own: Curve }[] {
  const subject = subjectOf(curve.level, sweep);
  if (curve.byPlacement !== undefined) {
    const [beside, far] = curve.byPlacement;
    return [
      { title: `${subject}, ${far.series?.request}s after a failover`, own: far },
      { title: `${subject}, ${beside.series?.request}s beside the database`, own: beside },
    ];
  }
  // Only the simulator has points of its own for other disks.
  if (curve.byFlush === undefined || sweep.basis?.source !== "simulated")
    return [{ title: subject, own: curve }];
  const [fast, slow] = curve.byFlush;
  const titleOf = ({ flushMs }: FlushEnd): string => `${subject}, ${describeTime(flushMs)} flush`;
  const isOneBed = isSimulated(sweep.bed);
  return [
    { title: titleOf(slow) + (isOneBed ? "" : ", simulated"), own: slow },
    { title: isOneBed ? titleOf(fast) : `${subject}, measured`, own: fast },
  ];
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
