/** Cuts the start-up from the data of a run's charts. It may last far longer than the load. */
import type { DivergenceCurve } from "../../harness/check/pair/divergence-curve.ts";
import type { Moment, Span, Timeline } from "./timeline.ts";
import type { Traffic } from "./traffic.ts";

/** Begins at the load, or at an earlier fault or call. A run without a load is kept whole. */
export function timelineFromLoad(timeline: Timeline, { intervals }: Traffic): Timeline {
  const { faults, ownCalls } = timeline;
  const start = Math.min(
    intervals[0]?.from ?? 0,
    faults[0]?.from ?? Infinity,
    ownCalls[0]?.from ?? Infinity,
  );
  const cut = <Kind extends Span>(spans: readonly Kind[]): readonly Kind[] =>
    spans
      .filter(({ to }) => to > start)
      .map((span) => ({ ...span, from: Math.max(span.from, start) }));
  const isShown = ({ at }: Moment): boolean => at >= start;
  return {
    ...timeline,
    start,
    end: Math.max(timeline.end, intervals.at(-1)?.to ?? 0),
    states: cut(timeline.states),
    quorum: cut(timeline.quorum),
    auditPauses: cut(timeline.auditPauses),
    leaders: timeline.leaders.filter(isShown),
    serverLogs: timeline.serverLogs.filter(isShown),
  };
}

/** @param start in seconds. The value that holds then becomes the first point. */
export function curveFrom(curve: DivergenceCurve, start: number): DivergenceCurve {
  const startUs = start * 1_000_000;
  const held = curve.points.findLast(({ at }) => at < startUs);
  if (held === undefined) return curve;
  const later = curve.points.filter(({ at }) => at >= startUs);
  return { ...curve, points: [{ ...held, at: startUs, peakBlocks: held.blocks }, ...later] };
}
