/** A sweep checked against objectives: what `limits --json` prints and every other format shows. */
import { milesOfRtt } from "../../harness/record/fibre.ts";
import { brokenRequirement, countedPoints, findLimit, fitLine, type Line, meets } from "./limit.ts";
import { estimateOf, type Metric, type Objective } from "./objective.ts";
import { isUsable, type Measurement, measuredRtt, type Sweep } from "./sweep.ts";

interface Latency {
  readonly n: number;
  readonly p50: number | null;
  readonly p99: number | null;
}

export interface Point
  extends Omit<Measurement, "level" | "writesMs" | "readsMs" | "writesPerSecondAt32"> {
  /** The measured round trip: the x axis. */
  readonly rttMs: number;
  /** The requested distance. */
  readonly miles: number;
  readonly measuredMiles: number;
  readonly usable: boolean;
  readonly writeMs: Latency;
  readonly readMs: Latency;
  readonly writesPerSecond: { readonly at1: number | null; readonly at32: number | null };
  /** Whether all objectives and requirements are met; null where one was not measured. */
  readonly meets: boolean | null;
}

export interface Limit {
  readonly rttMs: number;
  readonly miles: number;
  /** The interval in milliseconds of round trip, cut off at the measured range. */
  readonly low: number;
  readonly high: number;
}

export interface Curve {
  readonly level: number;
  readonly points: readonly Point[];
  /** Write p50 against measured round trip, over usable points. */
  readonly fit: Line | null;
  /** Where the limit lies, relative to `range`. */
  readonly outcome: "within" | "beyond" | "below" | "unknown";
  /** Measured round trips of the nearest and the farthest point that counts. */
  readonly range: { readonly from: number; readonly to: number } | null;
  readonly limit: Limit | null;
  readonly breaksFirst: string | null;
  /** The interval crosses an end of the range, so a repeat may have another outcome. */
  readonly marginal: boolean;
}

export interface Findings {
  readonly sweep: Sweep;
  readonly objectives: readonly Objective[];
  readonly curves: readonly Curve[];
  /** Empty without `--dr`. Objectives do not apply to these points. */
  readonly dr: readonly Point[];
}

export function findingsOf(sweep: Sweep, objectives: readonly Objective[]): Findings {
  const curves = sweep.levels.map((level): Curve => {
    const measured = sweep.measurements.filter((point) => point.level === level);
    const points = measured.map((point) => pointOf(point, objectives, sweep.routeFactor));
    // After a false failover writes are no longer mirrored, and so look fast.
    const mirrored = points.filter((point) => point.usable && point.falseFailovers === 0);
    const fit = fitLine(
      mirrored.flatMap(({ rttMs, writeMs: { p50 } }) => (p50 === null ? [] : [[rttMs, p50]])),
    );
    return { level, points, fit, ...limitOf(measured, objectives, sweep.routeFactor) };
  });
  const dr = (sweep.drMeasurements ?? []).map((point) => ({
    ...pointOf(point, [], sweep.routeFactor),
    meets: null,
  }));
  return { sweep, objectives, curves, dr };
}

function limitOf(
  measured: readonly Measurement[],
  objectives: readonly Objective[],
  routeFactor: number,
): Omit<Curve, "level" | "points" | "fit"> {
  const counted = countedPoints(measured);
  const crossing = findLimit(counted, objectives);
  if (crossing === null) {
    return { outcome: "unknown", range: null, limit: null, breaksFirst: null, marginal: false };
  }
  const { value, low, high, objective: breaksFirst } = crossing;
  const rtts = counted.map((point) => round(measuredRtt(point)));
  const range = { from: Math.min(...rtts), to: Math.max(...rtts) };
  if (value === Infinity) {
    return { outcome: "beyond", range, limit: null, breaksFirst: null, marginal: low < value };
  }
  if (value === -Infinity) {
    return {
      outcome: "below",
      range,
      limit: null,
      breaksFirst,
      marginal: round(high) > range.from,
    };
  }
  const limit = {
    rttMs: round(value),
    miles: round(milesOfRtt(value, routeFactor), 1),
    low: round(Math.max(low, range.from)),
    high: round(Math.min(high, range.to)),
  };
  return { outcome: "within", range, limit, breaksFirst, marginal: !Number.isFinite(high - low) };
}

function pointOf(point: Measurement, objectives: readonly Objective[], routeFactor: number): Point {
  const { level: _level, writesMs, readsMs, writesPerSecondAt32: _rate, ...rest } = point;
  const value = (metric: Metric): number | null => {
    const estimate = estimateOf(metric, point);
    return estimate === null ? null : round(estimate.value);
  };
  const latency = (kind: "write" | "read", n: number): Latency => ({
    n,
    p50: value({ kind, percentile: 50 }),
    p99: value({ kind, percentile: 99 }),
  });
  const results = [brokenRequirement(point) === null, ...objectives.map((it) => meets(point, it))];
  return {
    ...rest,
    rttMs: round(measuredRtt(point)),
    miles: round(milesOfRtt(point.setRttMs, routeFactor), 1),
    measuredMiles: round(milesOfRtt(measuredRtt(point), routeFactor), 1),
    usable: isUsable(point),
    writeMs: latency("write", writesMs.length),
    readMs: latency("read", readsMs.length),
    writesPerSecond: {
      at1: value({ kind: "throughput", inFlight: 1 }),
      at32: value({ kind: "throughput", inFlight: 32 }),
    },
    meets: results.includes(false) ? false : results.includes(null) ? null : true,
  };
}

function round(value: number, decimals = 3): number {
  return Number(value.toFixed(decimals));
}
