/** Estimates any objective's metric at one point. */

import { mean, sampleStandardDeviation } from "simple-statistics";
import { protectionLevelOf } from "../../../../harness/record/level.ts";
import { PAYLOAD_SHARE } from "../../../../harness/record/tcp.ts";
import { type Metric, meanOf } from "../../../../reports/limits/objective.ts";
import { type Basis, isUsable, type Measurement } from "../../../../reports/limits/sweep.ts";
import { partsOf } from "./batch.ts";
import { payloadRateOf, resyncRateOf } from "./capacity.ts";
import { between, exact, type Figure, mapped } from "./figure.ts";
import { countedTrips, deciding } from "./latency-parts.ts";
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
  if (metric.kind === "throughput") return throughputOf(metric, point, basis);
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

type ThroughputMetric = Extract<Metric, { kind: "throughput" }>;

/**
 * From the mean time of a write. Part of that is the link's time for one write of each client, which
 * no hardware shortens. The rest moves by as much as the estimate moves the median.
 */
function throughputOf(
  metric: ThroughputMetric,
  point: Measurement,
  basis: Basis | undefined,
): Figure | null {
  const { inFlight } = metric;
  const own = basis === undefined ? point : deciding(point);
  const time = meanWriteTime(inFlight, own, basis?.source === "simulated" && own.isPlain === true);
  if (time === null || (metric.isInMegabytes && basis?.valueBytes === undefined)) return null;
  if (basis === undefined) return mapped(unlessBusy(time, own), (ms) => rateOf(metric, ms, basis));
  const counted = own.throughputs?.find(({ clients }) => clients === inFlight)?.bytesEach ?? 0;
  // Another system may send its copy later, or over several links.
  const bytes =
    protectionLevelOf(point) === null
      ? 0
      : Math.max(counted * PAYLOAD_SHARE, basis.valueBytes ?? 0);
  const sendingMs = (1_000 * inFlight * bytes) / payloadRateOf(point);
  const travelMs = (countedTrips("write", point, basis)?.value ?? 0) * point.setRttMs;
  // It is a part of the measured time, so a measurement that beats the link still shows.
  const linkMs = Math.min(time.value, Math.max(sendingMs, travelMs));
  const shiftMs = hardwareShiftOf(point, basis);
  return mapped(unlessBusy(time, own), (ms) =>
    rateOf(metric, linkMs + Math.max(0, ms - linkMs + shiftMs), basis),
  );
}

/** The same with both sites in one place. Null if that was not measured. */
export function throughputWithoutDistance(
  metric: ThroughputMetric,
  point: Measurement,
  basis: Basis,
): number | null {
  const baseMs = partsOf(meanOf("write"), point, basis)?.base.value;
  if (baseMs === undefined) return null;
  if (metric.inFlight === 1) return rateOf(metric, baseMs, basis);
  const near = deciding(point).throughputs?.find(
    ({ clients }) => clients === metric.inFlight,
  )?.withoutDistance;
  if (near === undefined) return null;
  return rateOf(
    metric,
    Math.max(baseMs, (1_000 * metric.inFlight) / near + hardwareShiftOf(point, basis)),
    basis,
  );
}

/** How much longer a write takes on the user's hardware than in the bed. */
function hardwareShiftOf(point: Measurement, basis: Basis): number {
  const sampledMs = sampledLatency(WRITE_MEDIAN, deciding(point))?.value ?? 0;
  return (figureOf(WRITE_MEDIAN, point, basis)?.value ?? sampledMs) - sampledMs;
}

function rateOf(
  { inFlight, isInMegabytes }: ThroughputMetric,
  writeMs: number,
  basis: Basis | undefined,
): number {
  const perSecond = (1_000 * inFlight) / Math.max(0.001, writeMs);
  return isInMegabytes ? (perSecond * (basis?.valueBytes ?? 0)) / 1e6 : perSecond;
}

function meanWriteTime(inFlight: number, point: Measurement, isExact: boolean): Figure | null {
  if (inFlight > 1) {
    const asked = point.throughputs?.find(({ clients }) => clients === inFlight);
    const perSecond = asked?.perSecond ?? (inFlight === 32 ? point.writesPerSecondAt32 : null);
    if (perSecond === null) return null;
    const eachMs = (1_000 * inFlight) / perSecond;
    return (asked?.isExact ?? isExact) ? exact(eachMs) : measuredOnce(eachMs);
  }
  const { ms, openLoop } = latenciesOf("write", point);
  if (ms.length < 2 || openLoop !== undefined) return null;
  const meanMs = mean([...ms]);
  const errorMs = (2 * sampleStandardDeviation([...ms])) / Math.sqrt(ms.length);
  return between(exact(meanMs), "close", meanMs - errorMs, meanMs + errorMs);
}
