/**
 * Finds the limit of a distance sweep: the round trip at which the first objective fails. It
 * interpolates between points (the measured distances) and never extrapolates, so the limit cannot
 * lie beyond a point that failed.
 */
import { linearRegression, sum } from "simple-statistics";
import { isLinkFull, resyncTimesOf } from "./capacity.ts";
import { type Estimate, estimateOf, type Objective } from "./objective.ts";
import { isUsable, type Measurement, measuredRtt } from "./sweep.ts";

type Interval = Pick<Estimate, "value" | "low" | "high">;

/**
 * The round trip in milliseconds at which an objective starts to fail. -Infinity if it fails at the
 * nearest point, and Infinity if it fails at none.
 */
export interface Crossing extends Interval {
  readonly objective: string;
}

export interface Line {
  readonly slope: number;
  readonly offsetMs: number;
  /** Residual standard deviation; 0 for two points. */
  readonly scatterMs: number;
}

/** Noise is estimated from this many points near the limit. Farther away, the curve may bend. */
const SCATTER_POINTS = 5;

type Pair = [rttMs: number, value: number];

/** Least squares. Null without two different round trips. */
export function fitLine(pairs: Pair[]): Line | null {
  if (new Set(pairs.map(([x]) => x)).size < 2) return null;
  const { m, b } = linearRegression(pairs);
  const squares = sum(pairs.map(([x, y]) => (y - m * x - b) ** 2));
  return { slope: m, offsetMs: b, scatterMs: Math.sqrt(squares / Math.max(1, pairs.length - 2)) };
}

/** What every point must meet, whatever the objectives. */
export const REQUIREMENTS = {
  safety: "data safety",
  bandwidth: "enough bandwidth",
  stability: "no false failover",
  service: "service and recovery",
  room: "room for a resync",
} as const;

/** A requirement of every sweep that this point breaks, whatever the objectives. */
export function brokenRequirement(point: Measurement): string | null {
  if (point.violations.length > 0) return REQUIREMENTS.safety;
  if (isLinkFull(point)) return REQUIREMENTS.bandwidth;
  if (point.falseFailovers > 0) return REQUIREMENTS.stability;
  if (point.incomplete !== null) return REQUIREMENTS.service;
  return resyncTimesOf(point)?.bytesPerSecond === 0 ? REQUIREMENTS.room : null;
}

/**
 * The points that count towards the limit, nearest first. One measured on an overloaded machine is
 * left out, unless it has a safety violation.
 */
export function countedPoints(points: readonly Measurement[]): readonly Measurement[] {
  return points
    .filter((point) => isUsable(point) || point.violations.length > 0)
    .sort((left, right) => measuredRtt(left) - measuredRtt(right));
}

/** Null without points, or where an objective could not be measured at a healthy point. */
export function findLimit(
  points: readonly Measurement[],
  objectives: readonly Objective[],
): Crossing | null {
  if (points.length === 0) return null;
  const broken = points.find((point) => brokenRequirement(point) !== null);
  const healthy = broken === undefined ? points : points.slice(0, points.indexOf(broken));
  const crossings = objectives.map((objective) => crossingOf(healthy, objective));
  if (broken !== undefined) {
    const value = Math.max(...healthy.map(measuredRtt));
    const objective = brokenRequirement(broken) ?? "";
    crossings.push({ objective, value, low: value, high: measuredRtt(broken) });
  }
  if (!crossings.every((crossing) => crossing !== null)) return null;
  return {
    ...crossings.reduce((first, next) => (next.value < first.value ? next : first)),
    low: Math.min(...crossings.map(({ low }) => low)),
    high: Math.min(...crossings.map(({ high }) => high)),
  };
}

/** Null where the objective could not be measured. */
export function meets(point: Measurement, objective: Objective): boolean | null {
  const estimate = estimateOf(objective.metric, point);
  return estimate === null ? null : isMet(excessOf(estimate.value, objective), objective);
}

/** By how much a value misses. Throughput counts as time per write, which is linear in distance. */
function excessOf(value: number, { metric, bound }: Objective): number {
  return metric.kind === "throughput" ? 1 / value - 1 / bound : value - bound;
}

function isMet(excess: number, { isInclusive }: Objective): boolean {
  return excess < 0 || (isInclusive && excess === 0);
}

function crossingOf(points: readonly Measurement[], objective: Objective): Crossing | null {
  const series: (Interval & { rtt: number })[] = [];
  for (const point of points) {
    const estimate = estimateOf(objective.metric, point);
    if (estimate === null) return null;
    const excess = (key: keyof Interval): number => excessOf(estimate[key], objective);
    const rtt = measuredRtt(point);
    series.push({ rtt, value: excess("value"), low: excess("low"), high: excess("high") });
  }
  const curve = (of: (point: Interval) => number): Pair[] =>
    series.map((point) => [point.rtt, of(point)]);
  const measured = curve((point) => point.value);
  // Each point ran on a fresh cluster, so their scatter shows noise that one point's samples
  // cannot.
  const value = firstCrossing(measured, objective);
  const centre = Math.min(Math.max(value, 0), measured.at(-1)?.[0] ?? 0);
  const near = measured.toSorted(([a], [b]) => Math.abs(a - centre) - Math.abs(b - centre));
  const margin = 2 * (fitLine(near.slice(0, SCATTER_POINTS))?.scatterMs ?? 0);
  const worst = curve((point) => Math.max(point.high, point.value + margin));
  const best = curve((point) => Math.min(point.low, point.value - margin));
  return {
    objective: objective.text,
    value,
    low: firstCrossing(worst, objective),
    high: firstCrossing(best, objective),
  };
}

function firstCrossing(curve: readonly Pair[], objective: Objective): number {
  const index = curve.findIndex(([, excess]) => !isMet(excess, objective));
  const before = curve[index - 1];
  const after = curve[index];
  if (after === undefined) return Infinity;
  if (before === undefined) return -Infinity;
  return before[0] + ((after[0] - before[0]) * before[1]) / (before[1] - after[1]);
}
