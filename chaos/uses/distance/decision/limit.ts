/**
 * Finds the limit of a distance sweep: the round trip at which the first objective fails. It
 * interpolates the estimates that decide single distances, so those get a yes below its interval
 * and a no above it. The limit cannot lie beyond a point that failed.
 */
import { linearRegression, sum } from "simple-statistics";
import { milesOfRtt } from "../../../../harness/record/fibre.ts";
import { axisRtt } from "../../../../reports/limits/axis.ts";
import type { Curve, Interval, Line } from "../../../../reports/limits/curves.ts";
import type { Objective } from "../../../../reports/limits/objective.ts";
import type { Basis, Measurement, Sweep } from "../../../../reports/limits/sweep.ts";
import { roundTripsOf } from "./batch.ts";
import { decide, excessOf, isMet, unmetRequirement } from "./decision.ts";
import { figureOf } from "./estimate.ts";
import { intervalOf, round } from "./figure.ts";

/**
 * The round trip in milliseconds at which an objective starts to fail. -Infinity if it fails at the
 * nearest point, and Infinity if it fails at none.
 */
interface Crossing extends Interval {
  readonly objective: string;
}

type Pair = [rttMs: number, value: number];

/** Least squares. Null without two different round trips. */
export function fitLine(pairs: Pair[]): Line | null {
  if (new Set(pairs.map(([x]) => x)).size < 2) return null;
  const { m, b } = linearRegression(pairs);
  const squares = sum(pairs.map(([x, y]) => (y - m * x - b) ** 2));
  return { slope: m, offsetMs: b, scatterMs: Math.sqrt(squares / Math.max(1, pairs.length - 2)) };
}

/** False if a requirement could not be checked, or a busy machine may have prevented a yes. */
export function isOnCurve(
  point: Measurement,
  objectives: readonly Objective[],
  basis?: Basis,
): boolean {
  const unmet = unmetRequirement(point, basis);
  if (unmet !== undefined) return unmet.answer === "no";
  if (decide(point, objectives, basis).answer === "yes") return true;
  if (basis && objectives.some((goal) => isMissedByDistance(point, goal, basis))) return true;
  const errors = objectives.flatMap(({ metric }) => figureOf(metric, point, basis)?.errors ?? []);
  return !errors.some(({ doubt }) => doubt === "busy");
}

/** The counted round trips alone miss it, however fast the machine is. */
function isMissedByDistance(point: Measurement, objective: Objective, basis: Basis): boolean {
  const { metric } = objective;
  const trips = "percentile" in metric ? roundTripsOf(metric.kind, point, basis) : null;
  return trips !== null && !isMet(intervalOf(trips).low * point.setRttMs, objective);
}

/** Null where the objective could not be measured. */
export function meets(point: Measurement, objective: Objective, basis?: Basis): boolean | null {
  const figure = figureOf(objective.metric, point, basis);
  return figure === null ? null : isMet(figure.value, objective);
}

/** @param measured the points of one level */
export function limitOf(
  measured: readonly Measurement[],
  objectives: readonly Objective[],
  sweep: Sweep,
): Pick<Curve, "outcome" | "range" | "limit" | "breaksFirst" | "marginal" | "planRttMs"> {
  const points = measured
    .filter((point) => isOnCurve(point, objectives, sweep.basis))
    .sort((left, right) => axisRtt(left, sweep) - axisRtt(right, sweep));
  const crossing = firstOfAll(points, objectives, sweep);
  if (crossing === null)
    return { outcome: "unknown", range: null, limit: null, breaksFirst: null, marginal: false };
  const { value, low, high, objective: breaksFirst } = crossing;
  const rtts = points.map((point) => round(axisRtt(point, sweep)));
  const range = { from: Math.min(...rtts), to: Math.max(...rtts) };
  const outside = { range, limit: null, breaksFirst };
  if (value === Infinity)
    return { outcome: "beyond", ...outside, breaksFirst: null, marginal: low < value };
  if (value === -Infinity)
    return { outcome: "below", ...outside, marginal: round(high) > range.from };
  const limit = {
    rttMs: round(value),
    miles: round(milesOfRtt(value, sweep.routeFactor), 1),
    low: round(Math.max(low, range.from)),
    high: round(Math.min(high, range.to)),
  };
  const marginal = !Number.isFinite(high - low);
  return {
    outcome: "within",
    range,
    limit,
    breaksFirst,
    marginal,
    planRttMs: round(Math.max(0, low)),
  };
}

/** Null without points, or where an objective could not be measured at a healthy point. */
function firstOfAll(
  points: readonly Measurement[],
  objectives: readonly Objective[],
  sweep: Sweep,
): Crossing | null {
  if (points.length === 0) return null;
  const broken = points.find((point) => unmetRequirement(point, sweep.basis) !== undefined);
  const healthy = broken === undefined ? points : points.slice(0, points.indexOf(broken));
  const crossings = objectives.map((objective) => crossingOf(healthy, objective, sweep));
  if (broken !== undefined) {
    const value = Math.max(...healthy.map((point) => axisRtt(point, sweep)));
    const objective = unmetRequirement(broken, sweep.basis)?.objective ?? "";
    crossings.push({ objective, value, low: value, high: axisRtt(broken, sweep) });
  }
  if (crossings.length === 0)
    return { objective: "", value: Infinity, low: Infinity, high: Infinity };
  if (!crossings.every((crossing) => crossing !== null)) return null;
  return {
    ...crossings.reduce((first, next) => (next.value < first.value ? next : first)),
    low: Math.min(...crossings.map(({ low }) => low)),
    high: Math.min(...crossings.map(({ high }) => high)),
  };
}

function crossingOf(
  points: readonly Measurement[],
  objective: Objective,
  sweep: Sweep,
): Crossing | null {
  const series: (Interval & { rtt: number })[] = [];
  for (const point of points) {
    const figure = figureOf(objective.metric, point, sweep.basis, objective.bound);
    if (figure === null) return null;
    series.push({ rtt: axisRtt(point, sweep), ...intervalOf(figure) });
  }
  const crossingsAt = (key: "value" | "low" | "high"): readonly number[] =>
    crossingsOf(
      series.map((point) => [point.rtt, point[key]]),
      objective,
    );
  const [value = Infinity] = crossingsAt("value");
  const all = [value, ...crossingsAt("low"), ...crossingsAt("high")];
  return { objective: objective.text, value, low: Math.min(...all), high: Math.max(...all) };
}

/**
 * Where a curve first misses the objective: by interpolation, and then by extending the segments on
 * either side. If the curve bends, as it does with a queue, the truth lies between these.
 */
function crossingsOf(curve: readonly Pair[], objective: Objective): readonly number[] {
  const index = curve.findIndex(([, value]) => !isMet(value, objective));
  const before = curve[index - 1];
  const after = curve[index];
  if (after === undefined) return [Infinity];
  if (before === undefined) return [-Infinity];
  return [index, index - 1, index + 1].flatMap((end) => {
    const from = curve[end - 1];
    const to = curve[end];
    if (from === undefined || to === undefined) return [];
    const spare = -excessOf(from[1], objective);
    const rise = spare + excessOf(to[1], objective);
    if (rise <= 0) return end < index ? after[0] : before[0];
    return Math.min(after[0], Math.max(before[0], from[0] + ((to[0] - from[0]) * spare) / rise));
  });
}
