/**
 * Reads a percentile from the samples of one point, with the errors of sampling, of the bed's packet
 * loss and of a busy machine.
 */
import { quantileSorted } from "simple-statistics";
import { isQueueGrowing } from "../../../../harness/check/clients/queueing.ts";
import { RTO_MIN_MS } from "../../../../harness/rig/rig.ts";
import type { Estimate } from "../../../../reports/limits/curves.ts";
import type {
  LatencyMetric,
  Metric,
  Objective,
  Timed,
} from "../../../../reports/limits/objective.ts";
import { isUsable, type Measurement } from "../../../../reports/limits/sweep.ts";
import { estimateMean, estimatePercentile, samplesToBound, sortedOf } from "./confidence.ts";
import { between, exact, type Figure } from "./figure.ts";

/**
 * The model of TCP has the right waits for a lost packet, but real packets may meet them this much
 * more or less often. See docs/reference/network-model.md.
 */
const LOSS_WAIT_FACTOR = 1.5;
/** The segments of a mirrored write and its reply. */
const SEGMENTS_PER_TRIP = 4;
/** What a loss can cost on a long link. Behind the delaying proxy it is resent as on a LAN. */
const TRIPS_OF_A_LOSS = 2;

interface Latencies {
  readonly ms: readonly number[];
  /** The application's share of each. */
  readonly ownMs: number;
  readonly openLoop: Measurement["openLoop"];
}

export function latenciesOf(kind: Timed, point: Measurement): Latencies {
  const { requests, openLoop } = point;
  if (kind === "request") return { ms: requests?.ms ?? [], ownMs: requests?.ownMs ?? 0, openLoop };
  const ms = kind === "write" ? point.writesMs : point.readsMs;
  return { ms, ownMs: 0, openLoop: requests === undefined ? openLoop : undefined };
}

/** 0 for a closed loop. */
export function samplesPerSecond({ openLoop }: Measurement): number {
  return (openLoop?.perSecond ?? 0) / (openLoop?.stride ?? 1);
}

/**
 * How many samples one stall can delay. In an open loop (`--rate`), it delays every request in
 * flight and every one that arrives during it.
 */
function overlapOf(kind: Timed, point: Measurement): number {
  const { ms, ownMs, openLoop } = latenciesOf(kind, point);
  if (openLoop === undefined || ms.length === 0) return 1;
  return (
    1 +
    (samplesPerSecond(point) * (quantileSorted(sortedOf(ms), 0.5) - ownMs + openLoop.meanStallMs)) /
      1_000
  );
}

/** How many samples it takes to bound every percentile objective. 0 if there is none. */
export function samplesWanted(point: Measurement, objectives: readonly Objective[]): number {
  const counts = objectives.map(({ metric }) =>
    "percentile" in metric
      ? samplesToBound(metric.percentile / 100) * overlapOf(metric.kind, point)
      : 0,
  );
  return Math.ceil(Math.max(0, ...counts));
}

/** With fewer samples none lies above the percentile, so it says nothing about the tail. */
export function samplesNeeded(metric: Metric): number {
  return "percentile" in metric ? Math.round(100 / (100 - metric.percentile)) : 1;
}

/** @param ms not empty */
export function statisticOf(ms: readonly number[], { percentile, isMean }: LatencyMetric): Figure {
  const { value, low, high } = isMean ? estimateMean(ms) : estimatePercentile(ms, percentile / 100);
  return between(exact(value), "close", low, high);
}

/**
 * Null where the point has too few samples.
 * @param known.bound the value that the samples will be compared with
 * @param known.trips the round trips of a request. By default, all of its time is distance.
 */
export function sampledLatency(
  metric: LatencyMetric,
  point: Measurement,
  known: { readonly bound?: number; readonly trips?: number } = {},
): Figure | null {
  const { ms, ownMs } = latenciesOf(metric.kind, point);
  if (ms.length < samplesNeeded(metric)) return null;
  const { setRttMs, inexactLoss } = point;
  const usualMs = quantileSorted(sortedOf(ms), 0.5);
  const fastestMs = sortedOf(ms)[0] ?? 0;
  const { bound = Infinity, trips = setRttMs === 0 ? 0 : (usualMs - ownMs) / setRttMs } = known;
  const overlap = overlapOf(metric.kind, point);
  // A try asks only how many requests miss the bound. Below it, they drift with the machine's speed.
  const isOnlyBound = point.isTriedLimit === true;
  const at = (share: number): Estimate =>
    estimatePercentile(ms, share, { overlap, bound, isOnlyBound });
  let figure = metric.isMean
    ? meanWithLossError(ms, point)
    : withLossError(at, metric.percentile / 100, trips, point);
  const { value } = figure;
  if (inexactLoss?.by === "firewall")
    figure = between(
      figure,
      "firewall",
      value,
      value + TRIPS_OF_A_LOSS * Math.max(1, trips) * setRttMs,
    );
  // Toxiproxy's stalls and other work only slow requests down, and the fastest ones least.
  if (inexactLoss?.by === "stalls") figure = between(figure, "stalls", fastestMs, value);
  if (!isUsable(point)) {
    const leastMs = ownMs + (known.trips ?? 0) * setRttMs;
    figure = between(
      figure,
      "busy",
      Math.max(leastMs, fastestMs - 2 * (usualMs - fastestMs)),
      value,
    );
  }
  return isQueueing(metric.kind, point)
    ? { ...figure, isBounded: false, isQueueing: true }
    : figure;
}

/** Whether a longer run would be slower still. */
export function isQueueing(kind: Timed, point: Measurement): boolean {
  const { ms, ownMs, openLoop } = latenciesOf(kind, point);
  if (openLoop === undefined) return false;
  if (point.reachedPerSecond !== undefined) return true;
  return isQueueGrowing(
    ms.map((total) => total - ownMs),
    (1_000 * ms.length) / samplesPerSecond(point),
  );
}

function withSamplingError({ value, low, high, isBounded }: Estimate): Figure {
  return between({ ...exact(value), isBounded }, "close", low, high);
}

/** The waits for lost packets are what lifts the mean above the quicker requests. */
function meanWithLossError(ms: readonly number[], { modelledLoss = 0 }: Measurement): Figure {
  const sampled = withSamplingError(estimateMean(ms));
  const { value } = sampled;
  if (modelledLoss === 0) return sampled;
  const quickMs = Math.min(value, estimatePercentile(ms, 0.25).value);
  const waitMs = value - quickMs;
  return between(
    sampled,
    "tail",
    quickMs + waitMs / LOSS_WAIT_FACTOR,
    quickMs + waitMs * LOSS_WAIT_FACTOR,
  );
}

/** If slow requests are more frequent than in the model, a higher percentile of it applies. */
function withLossError(
  at: (share: number) => Estimate,
  share: number,
  trips: number,
  { modelledLoss = 0, setRttMs }: Measurement,
): Figure {
  const middle = at(share);
  if (modelledLoss === 0) return withSamplingError(middle);
  const withOdds = (own: number, factor: number): number => own / (own + (1 - own) * factor);
  const best = at(withOdds(share, LOSS_WAIT_FACTOR));
  const often = at(withOdds(share, 1 / LOSS_WAIT_FACTOR));
  // Real TCP also waits for its timer when a retransmission is lost, which the model rarely does.
  // Those requests either take up places beyond the percentile, or move it by that wait.
  const lostTwice = trips * SEGMENTS_PER_TRIP * (modelledLoss / 100) ** 2;
  const timerMs = RTO_MIN_MS + setRttMs;
  const waited = { ...often, value: often.value + timerMs, high: often.high + timerMs };
  const displaced =
    share + lostTwice < 1 ? at(withOdds(share + lostTwice, 1 / LOSS_WAIT_FACTOR)) : waited;
  const worstMs = Math.min(displaced.value, waited.value);
  const highMs =
    displaced.isBounded || !often.isBounded ? Math.min(displaced.high, waited.high) : waited.high;
  const sampling = {
    doubt: "close",
    below: best.value - best.low,
    above: highMs - worstMs,
  } as const;
  return between(
    { value: middle.value, errors: [sampling], isBounded: often.isBounded },
    "tail",
    best.value,
    worstMs,
  );
}
