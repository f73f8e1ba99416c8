/** Cuts the start-up and the read-back from a run's charts. Each may last far longer than the load. */
import type { DivergenceCurve } from "../../harness/check/pair/divergence-curve.ts";
import type { Moment, Span, Timeline } from "./timeline.ts";
import type { Traffic } from "./traffic.ts";

/** Covers the load, and any fault or call outside it. A run without a load is kept whole. */
export function timelineFromLoad(timeline: Timeline, { intervals }: Traffic): Timeline {
  const { faults, ownCalls } = timeline;
  const start = Math.min(
    intervals[0]?.from ?? 0,
    faults[0]?.from ?? Infinity,
    ownCalls[0]?.from ?? Infinity,
  );
  const end = Math.max(
    intervals.at(-1)?.to ?? timeline.end,
    faults.at(-1)?.from ?? 0,
    ownCalls.at(-1)?.to ?? 0,
    // The audit follows the recovery, which a history that was cut short does not reach.
    timeline.auditPauses.at(-1)?.from ?? 0,
  );
  const cut = <Kind extends Span>(spans: readonly Kind[]): readonly Kind[] =>
    spans
      .filter(({ from, to }) => to > start && from < end)
      .map((span) => ({ ...span, from: Math.max(span.from, start), to: Math.min(span.to, end) }));
  const isShown = ({ at }: Moment): boolean => at >= start && at <= end;
  return {
    ...timeline,
    start,
    end,
    faults: faults.map((fault) => ({ ...fault, to: Math.min(fault.to, end) })),
    states: cut(timeline.states),
    quorum: cut(timeline.quorum),
    auditPauses: cut(timeline.auditPauses),
    leaders: timeline.leaders.filter(isShown),
    serverLogs: timeline.serverLogs.filter(isShown),
  };
}

/** The values that hold at the span's start and end become the first and the last point. */
export function curveWithin(curve: DivergenceCurve, { start, end }: Timeline): DivergenceCurve {
  const heldAt = (at: number): DivergenceCurve["points"] => {
    const held = curve.points.findLast((point) => point.at < at);
    return held === undefined ? [] : [{ ...held, at, peakBlocks: held.blocks }];
  };
  const [startUs, endUs] = [start * 1_000_000, end * 1_000_000];
  const inside = curve.points.filter(({ at }) => at >= startUs && at <= endUs);
  const isCut = curve.points.some(({ at }) => at > endUs);
  return { ...curve, points: [...heldAt(startUs), ...inside, ...(isCut ? heldAt(endUs) : [])] };
}
