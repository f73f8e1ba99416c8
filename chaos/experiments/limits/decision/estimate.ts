/** Estimates any objective's metric at one point, and the cost of its distance. */
import { mean, sampleStandardDeviation } from "simple-statistics";
import type { Cost } from "../../../../reports/limits/curves.ts";
import type { LatencyMetric, Metric } from "../../../../reports/limits/objective.ts";
import { type Basis, isUsable, type Measurement } from "../../../../reports/limits/sweep.ts";
import { resyncRateOf } from "./capacity.ts";
import { between, exact, type Figure, intervalOf, mapped, round } from "./figure.ts";
import { deciding, partsOf, roundTripsOf } from "./latency-parts.ts";
import { countsOf, unroundedTrips } from "./round-trips.ts";
import { latenciesOf, sampledLatency } from "./samples.ts";

/** The error of a figure that is measured once. */
const SINGLE_ERROR = 0.1;
const WRITE_MEDIAN = { kind: "write", percentile: 50 } as const;

/**
 * Null where the point has too few samples.
 * @param basis without one, the figure is what the bed measured
 */
export function figureOf(
  metric: Metric,
  point: Measurement,
  basis: Basis | undefined,
  bound = Infinity,
): Figure | null {
  if (metric.kind === "downtime")
    return point.downtimeMs === null
      ? null
      : unlessBusy(downtimeOf(point.downtimeMs, point.level, basis), point);
  if (metric.kind === "resync") {
    const rate = resyncRateOf(point);
    // A resync without an end breaks a requirement instead.
    if (rate === null || rate.value === 0) return null;
    return mapped(rate, (bytes) => (1_000 * (point.resync?.dataBytes ?? 0)) / bytes);
  }
  if (metric.kind === "throughput") return throughputOf(metric.inFlight, point, basis);
  if (basis === undefined) return sampledLatency(metric, point, { bound });
  const parts = partsOf(metric, point, basis, bound);
  if (parts !== null) return parts.total;
  // Without a count, the bed's own time cannot be replaced.
  const isReplaced = basis.source === "calculated" || basis.stated?.kind === metric.kind;
  return isReplaced ? null : sampledLatency(metric, deciding(point), { bound });
}

/** The failure timeout and a stated boot time have no error. In lockstep the guest does not boot. */
function downtimeOf(ms: number, level: number, basis: Basis | undefined): Figure {
  const { timeoutMs = 0, bootMs = 0, heartbeatMs = 0 } = basis?.failover ?? {};
  const knownMs = Math.min(ms, timeoutMs + (level === 2 ? bootMs : 0));
  const errorMs = heartbeatMs + SINGLE_ERROR * (ms - knownMs);
  return between(exact(ms), "single", ms - errorMs, ms + errorMs);
}

function measuredOnce(ms: number): Figure {
  return between(exact(ms), "single", (1 - SINGLE_ERROR) * ms, (1 + SINGLE_ERROR) * ms);
}

/** On a busy machine a time is only an upper bound. */
function unlessBusy(time: Figure, point: Measurement): Figure {
  return isUsable(point) ? time : between(time, "busy", point.setRttMs, time.value);
}

/** From the mean time of a write, which is moved by as much as the estimate moves the median. */
function throughputOf(
  inFlight: 1 | 32,
  point: Measurement,
  basis: Basis | undefined,
): Figure | null {
  const own = basis === undefined ? point : deciding(point);
  const time = meanWriteTime(inFlight, own, basis?.source === "simulated" && own.isPlain === true);
  if (time === null) return null;
  const sampledMs = sampledLatency(WRITE_MEDIAN, own)?.value ?? 0;
  const shiftMs = (figureOf(WRITE_MEDIAN, point, basis)?.value ?? sampledMs) - sampledMs;
  return mapped(unlessBusy(time, own), (ms) => (1_000 * inFlight) / Math.max(0.001, ms + shiftMs));
}

function meanWriteTime(inFlight: 1 | 32, point: Measurement, isExact: boolean): Figure | null {
  if (inFlight === 32) {
    if (point.writesPerSecondAt32 === null) return null;
    const eachMs = (1_000 * inFlight) / point.writesPerSecondAt32;
    return isExact ? exact(eachMs) : measuredOnce(eachMs);
  }
  const { ms, openLoop } = latenciesOf("write", point);
  if (ms.length < 2 || openLoop !== undefined) return null;
  const meanMs = mean([...ms]);
  const errorMs = (2 * sampleStandardDeviation([...ms])) / Math.sqrt(ms.length);
  return between(exact(meanMs), "close", meanMs - errorMs, meanMs + errorMs);
}

/** Null if the round trips were not counted. They are counted first, so a short run has them too. */
export function costOf(
  metric: LatencyMetric,
  bound: number | null,
  point: Measurement,
  basis: Basis,
): Cost | null {
  const trips = roundTripsOf(metric.kind, point, basis);
  if (trips === null) return null;
  const counts = countsOf(metric.kind, point, basis);
  const distance = mapped(trips, (count) => count * point.setRttMs);
  const parts = partsOf(metric, point, basis, bound ?? Infinity);
  // The budget is for other hardware, whose disks may not hide any of the distance.
  const addedMs = round(distance.value + Math.max(0, parts?.tail.value ?? 0));
  return {
    metric,
    rttMs: point.setRttMs,
    baseMs: parts && intervalOf(parts.base),
    baseSource: basis.stated?.kind === metric.kind ? "stated" : basis.source,
    roundTrips: intervalOf(trips),
    countedRoundTrips: counts && round(unroundedTrips(counts)),
    distanceMs: intervalOf(distance),
    tailMs: parts && intervalOf(parts.tail),
    totalMs: parts && intervalOf(parts.total),
    addedMs,
    budgetMs: bound === null ? null : round(bound - addedMs),
    observedMs: sampledLatency(metric, point)?.value ?? null,
  };
}
