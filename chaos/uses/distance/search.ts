/**
 * Chooses the distances that a sweep adds to locate the limit: the round trip at which the first
 * objective fails. The sweep calls `nextRtt` after each point, until it returns null.
 */
import { isSimulated } from "../../../harness/record/beds.ts";
import { distanceOfRtt } from "../../../reports/limits/answer.ts";
import type { Curve } from "../../../reports/limits/curves.ts";
import type { Objective } from "../../../reports/limits/objective.ts";
import { askedRtt, type Sweep } from "../../../reports/limits/sweep.ts";
import { floored } from "../../../reports/limits/units.ts";
import { afterFailoverOf } from "./decision/after-failover.ts";
import { curveOf } from "./decision/curve.ts";

/**
 * The most points to add to a level. For a single distance the limit is optional. The limit after a
 * failover may take one more.
 */
const ADDED_MAX = { range: 6, single: 2 } as const;
/** The limit's interval is narrow enough at this share of the swept range. */
const TIGHT = 0.05;
/** Toxiproxy delays in whole milliseconds. */
const RESOLUTION_MS = { real: 0.75, simulated: 0.1 } as const;

/** The round trip to measure next at this protection level. Null when the search has ended. */
export function nextRtt(
  sweep: Sweep,
  level: number,
  objectives: readonly Objective[],
): number | null {
  const curve = curveOf(sweep, level, objectives);
  const { points } = curve;
  const asked = askedRtt(sweep);
  const added = points.length - sweep.rttsMs.length;
  const time = isSimulated(sweep.bed) ? "simulated" : "real";
  const addedMax = ADDED_MAX[asked === null ? "range" : "single"];
  if (added > addedMax) return null;
  if (curve.outcome === "unknown" || points.some(({ violations }) => violations.length > 0))
    return null;
  const resolution = RESOLUTION_MS[time];
  const own = asked === null ? inRange(sweep, curve, objectives) : hundredths(around(asked, curve));
  const candidates = [
    ...(added < addedMax ? own : []),
    ...limitAfterFailover(sweep, curve, objectives),
  ];
  const isNew = (rtt: number): boolean =>
    points.every(({ setRttMs }) => Math.abs(setRttMs - rtt) >= resolution);
  return candidates.find(isNew) ?? null;
}

/** Candidate round trips within the swept range, best first. Empty if no more would help. */
function inRange(sweep: Sweep, curve: Curve, objectives: readonly Objective[]): number[] {
  const from = sweep.rttsMs[0] ?? 0;
  const to = sweep.rttsMs.at(-1) ?? 0;
  const { limit, points, level } = curve;
  // Two points cannot show a bend, or noise.
  if (limit === null) return points.length < 3 ? hundredths([(from + to) / 2]) : [];
  const tight = TIGHT * (to - from);
  const width = limit.high - limit.low;
  const isConfirmed = points.some(({ setRttMs }) => Math.abs(setRttMs - limit.rttMs) <= 2 * tight);
  const added = points.length - sweep.rttsMs.length;
  if (isConfirmed && added >= 1 && width <= tight) return [];
  const below = points.findLast(({ setRttMs }) => setRttMs <= limit.rttMs);
  const above = points.find(({ setRttMs }) => setRttMs > limit.rttMs);
  const near = below?.setRttMs ?? 0;
  const far = above?.setRttMs ?? 0;
  // On a bend, interpolation keeps landing on one side of the limit.
  const isClear = below?.answer === "yes" && above?.answer === "no";
  if (added >= 2 && isClear && far - near > 4 * tight) return hundredths([(near + far) / 2]);
  if (isConfirmed && added >= 2) {
    const last = sweep.measurements.findLast((point) => point.level === level);
    const measurements = sweep.measurements.filter((point) => point !== last);
    const before = curveOf({ ...sweep, measurements }, level, objectives).limit;
    // The last point hardly helped: what remains is noise.
    if (before === null || width > 0.7 * (before.high - before.low)) return [];
  }
  return [
    justInside(limit.rttMs, sweep),
    ...hundredths([(limit.low + limit.high) / 2, limit.low, limit.high]),
  ].filter((rtt) => rtt > from && rtt < to);
}

/**
 * That limit is the one to plan with, so it gets a point of its own. A single distance needs none
 * if the limit lies on a straight line, or if its answer is no yes anyway.
 */
function limitAfterFailover(
  sweep: Sweep,
  curve: Curve,
  objectives: readonly Objective[],
): number[] {
  const { decision, points, range } = curve;
  if (decision !== null && (decision.answer !== "yes" || points[0]?.isPlain === true)) return [];
  const limitMs = afterFailoverOf(curve, sweep, objectives)?.limitRttMs ?? 0;
  const rtt = justInside(limitMs, sweep);
  const fromMs = decision === null ? (range?.from ?? 0) : 0;
  return rtt > fromMs && limitMs < (range?.to ?? 0) ? [rtt] : [];
}

/** The whole distance that the answer gives for this limit. The limit itself gets no yes. */
function justInside(limitMs: number, sweep: Sweep): number {
  const wholeMs = floored(distanceOfRtt(limitMs, sweep), 0) / distanceOfRtt(1, sweep);
  // A link's delay, which is half of the round trip, has whole microseconds.
  return 2 * floored(Math.min(wholeMs, limitMs - 0.001) / 2, 3);
}

function hundredths(rttsMs: readonly number[]): number[] {
  return rttsMs.map((rtt) => Number(rtt.toFixed(2)));
}

/**
 * Candidate round trips for a question about one distance. They show how much farther a yes holds,
 * or whether a shorter distance would turn a no into a yes.
 */
function around(asked: number, { decision, answers, limit, points }: Curve): number[] {
  if (points.length > 1 && limit !== null) return [limit.rttMs, limit.low];
  if (decision === null) return [];
  // The link's bandwidth and its outages decide these, and a shorter link would have the same.
  const isLinkBound = decision.estimate === null || answers?.resync === "no";
  if (
    decision.answer !== "yes" &&
    isLinkBound &&
    !points.some(({ falseFailovers }) => falseFailovers > 0)
  )
    return [];
  const farthest = Math.max(...points.map(({ setRttMs }) => setRttMs));
  if (decision.answer === "no") return points.length > 1 ? [] : [0, asked + 2];
  if (decision.answer === "undecided") return points.length > 1 ? [] : [asked < 2 ? asked + 5 : 0];
  // A latency grows at most in proportion to the round trip.
  const factor = Math.min(4, Math.max(2, 1.25 / (1 - (decision.margin ?? 0))));
  return [Math.max(farthest * factor, farthest + 3)];
}
