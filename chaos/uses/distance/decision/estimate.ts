/** Estimates any objective's metric at one point. */

import { mean, sampleStandardDeviation } from "simple-statistics";
import { protectionLevelOf } from "../../../../harness/record/level.ts";
import { PAYLOAD_SHARE } from "../../../../harness/record/tcp.ts";
import { type Metric, meanOf } from "../../../../reports/limits/objective.ts";
import {
  type Basis,
  isUsable,
  type Measurement,
  type Throughput,
} from "../../../../reports/limits/sweep.ts";
import { partsOf, roundTripsOf } from "./batch.ts";
import { payloadRateOf, resyncRateOf } from "./capacity.ts";
import { between, exact, type Figure, intervalOf, mapped } from "./figure.ts";
import { countedTrips, deciding, withSoftware } from "./latency-parts.ts";
import { latenciesOf, sampledLatency } from "./samples.ts";

/** The error of a figure that is measured once. */
const SINGLE_ERROR = 0.1;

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
  if (metric.kind === "rpo") return null;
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
  const isReplaced =
    basis.isEmulated === true ||
    basis.source === "calculated" ||
    basis.stated?.kind === metric.kind;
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

/** What a throughput counts. The bed's own figures, which have no basis, count single writes. */
export function countedUnitOf(point: Measurement, basis: Basis | undefined): "write" | "request" {
  const { requests, counts } = deciding(point);
  return basis && (basis.operations ?? basis.batch ?? requests ?? counts?.request)
    ? "request"
    : "write";
}

/** The payload that one request makes durable. */
export function requestBytesOf(basis: Basis | undefined): number {
  return (basis?.valueBytes ?? 0) * (basis?.load?.rows ?? 1);
}

/** A latency or throughput if only the round trips and a stated time counted. */
export function bestCaseOf(metric: Metric, point: Measurement, basis: Basis): number | null {
  if (!("percentile" in metric) && metric.kind !== "throughput") return null;
  const kind = metric.kind === "throughput" ? countedUnitOf(point, basis) : metric.kind;
  const trips = roundTripsOf(kind, point, basis);
  if (trips === null) return null;
  const { stated } = basis;
  const ownMs =
    stated?.kind === kind ? (stated.medianMs ?? stated.ms) : latenciesOf(kind, point).ownMs;
  const ms = ownMs + intervalOf(trips).low * point.setRttMs;
  return metric.kind === "throughput" ? rateOf(metric, ms, basis) : ms;
}

/** The run with this many clients, if it repeated what a throughput counts. */
export function closedLoopOf(
  clients: number,
  point: Measurement,
  basis: Basis | undefined,
): Throughput | undefined {
  const own = basis === undefined ? point : deciding(point);
  return own.throughputs?.find(
    (run) => run.clients === clients && (run.unit ?? "write") === countedUnitOf(point, basis),
  );
}

/**
 * From the mean time of a request. Part of that is the link's time for one request of each client,
 * which no hardware shortens. The rest moves by as much as the estimate moves the median.
 */
function throughputOf(
  metric: ThroughputMetric,
  point: Measurement,
  basis: Basis | undefined,
): Figure | null {
  const { inFlight } = metric;
  const own = basis === undefined ? point : deciding(point);
  const unit = countedUnitOf(point, basis);
  if (inFlight === 1 && unit === "request") {
    const alone =
      (own.openLoop ?? own.clients) === undefined ? figureOf(meanOf(unit), point, basis) : null;
    return alone && mapped(alone, (ms) => rateOf(metric, ms, basis));
  }
  const time = meanTime(inFlight, own, basis);
  if (time === null || (metric.isInMegabytes && basis?.valueBytes === undefined)) return null;
  if (basis === undefined) return mapped(unlessBusy(time, own), (ms) => rateOf(metric, ms, basis));
  const counted = closedLoopOf(inFlight, point, basis)?.bytesEach ?? 0;
  // Another system may send its copy later, or over several links.
  const bytes =
    protectionLevelOf(point) === null
      ? 0
      : Math.max(counted * PAYLOAD_SHARE, requestBytesOf(basis));
  const sendingMs = (1_000 * inFlight * bytes) / payloadRateOf(point);
  const travelMs = (countedTrips(unit, point, basis)?.value ?? 0) * point.setRttMs;
  // It is a part of the measured time, so a measurement that beats the link still shows.
  const linkMs = Math.min(time.value, Math.max(sendingMs, travelMs));
  const shiftMs = hardwareShiftOf(point, basis);
  // The latency of the same clients was sampled in a run of its own. The slower of the two counts.
  const sampledMs =
    own.clients === inFlight ? (figureOf(meanOf(unit), point, basis)?.value ?? 0) : 0;
  const moreMs = Math.max(shiftMs, sampledMs - time.value);
  return mapped(withSoftware(unlessBusy(time, own), unit, point, basis, inFlight), (ms) =>
    rateOf(metric, linkMs + Math.max(0, ms - linkMs + moreMs), basis),
  );
}

/** The same with both sites in one place. Null if that was not measured. */
export function throughputWithoutDistance(
  metric: ThroughputMetric,
  point: Measurement,
  basis: Basis,
): number | null {
  const baseMs = partsOf(meanOf(countedUnitOf(point, basis)), point, basis)?.base.value;
  if (baseMs === undefined) return null;
  if (metric.inFlight === 1) return rateOf(metric, baseMs, basis);
  const near = closedLoopOf(metric.inFlight, point, basis)?.withoutDistance;
  if (near === undefined) return null;
  return rateOf(
    metric,
    Math.max(baseMs, (1_000 * metric.inFlight) / near + hardwareShiftOf(point, basis)),
    basis,
  );
}

/** How much longer a request takes on the user's hardware than in the bed. */
function hardwareShiftOf(point: Measurement, basis: Basis): number {
  const median = { kind: countedUnitOf(point, basis), percentile: 50 };
  const sampledMs = sampledLatency(median, deciding(point))?.value ?? 0;
  return (figureOf(median, point, basis)?.value ?? sampledMs) - sampledMs;
}

export function rateOf(
  { inFlight, isInMegabytes }: ThroughputMetric,
  requestMs: number,
  basis: Basis | undefined,
): number {
  const perSecond = (1_000 * inFlight) / Math.max(0.001, requestMs);
  return isInMegabytes ? (perSecond * requestBytesOf(basis)) / 1e6 : perSecond;
}

function meanTime(inFlight: number, point: Measurement, basis: Basis | undefined): Figure | null {
  if (inFlight > 1) {
    const isExact = basis?.source === "simulated" && point.isPlain === true;
    const asked = closedLoopOf(inFlight, point, basis);
    const perSecond =
      asked?.perSecond ??
      (inFlight === 32 && countedUnitOf(point, basis) === "write"
        ? point.writesPerSecondAt32
        : null);
    if (perSecond === null) return null;
    const eachMs = (1_000 * inFlight) / perSecond;
    return (asked?.isExact ?? isExact) ? exact(eachMs) : measuredOnce(eachMs);
  }
  const { ms, openLoop } = latenciesOf("write", point);
  if (ms.length < 2 || openLoop !== undefined || (point.clients && !point.requests)) return null;
  const meanMs = mean([...ms]);
  const errorMs = (2 * sampleStandardDeviation([...ms])) / Math.sqrt(ms.length);
  return between(exact(meanMs), "close", meanMs - errorMs, meanMs + errorMs);
}
