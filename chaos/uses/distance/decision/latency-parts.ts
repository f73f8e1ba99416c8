/**
 * Estimates a latency as the sum of three parts:
 *
 * - the base: the time without distance, which is stated, assumed or measured (see `Basis`)
 * - the distance: the counted round trips times the round trip that was asked for
 * - the tail: what jitter, loss, queues and occasional extra round trips add
 *
 * The test machine's own speed enters only where the base is measured.
 */

import { mean, min, quantile, quantileSorted, sum } from "simple-statistics";
import type { LatencyMetric, Timed } from "../../../../reports/limits/objective.ts";
import { type Basis, isUsable, type Measurement } from "../../../../reports/limits/sweep.ts";
import { sortedOf } from "./confidence.ts";
import { emulatedParts } from "./emulated.ts";
import { added, between, exact, type Figure, intervalOf, mapped } from "./figure.ts";
import { countsOf, extraTrips, QUARTILE, wholeTrips } from "./round-trips.ts";
import { latenciesOf, sampledLatency, samplesNeeded, statisticOf } from "./samples.ts";
import { type Base, beyondSpread, type Delays, delaysOf } from "./two-tails.ts";

export type Parts = Readonly<Record<"base" | "tail" | "total", Figure>>;

const MEDIAN = 50;

/** The measurement whose samples decide: the simulator's, where there is one. */
export function deciding(point: Measurement): Measurement {
  return point.model ?? point;
}

/** Real processes have the last word. Where they allow the simulator's exact count, it is used. */
export function countedTrips(kind: Timed, point: Measurement, basis: Basis): Figure | null {
  const [real = null, simulated = null] = [point, deciding(point)].map((own) => {
    const counts = countsOf(kind, own, basis);
    return counts && wholeTrips(counts);
  });
  if (real === null || simulated === null) return real ?? simulated;
  const { low, high } = intervalOf(real);
  return simulated.value >= low && simulated.value <= high ? simulated : real;
}

/** Allows for the software between each commit and a disk that was timed alone. */
export function withSoftware(
  time: Figure,
  kind: Timed,
  point: Measurement,
  basis: Basis,
  clients = deciding(point).clients ?? 1,
): Figure {
  const { slowSoftwareMs, stated, load, operations, batch } = basis;
  if (slowSoftwareMs === undefined || stated !== undefined || kind === "read") return time;
  const isDescribed = kind === "request" && (operations ?? batch) !== undefined;
  const commits = (isDescribed ? load?.commits : countedTrips(kind, point, basis)?.value) ?? 1;
  // Under load each flush may first wait for the one in progress.
  const flushes = clients > 1 || load?.rate !== undefined ? 2 * commits : commits;
  return between(time, "software", time.value, time.value + flushes * slowSoftwareMs);
}

/** Null without a count of round trips, or with too few samples. */
export function sampledParts(
  metric: LatencyMetric,
  point: Measurement,
  basis: Basis,
  bound = Infinity,
): Parts | null {
  const own = deciding(point);
  const counts = countsOf(metric.kind, own, basis);
  const trips = countedTrips(metric.kind, point, basis);
  if (counts === null || trips === null) return null;
  const distance = mapped(trips, (count) => count * point.setRttMs);
  const given = givenBase(metric, point, basis, trips.value);
  if (basis.isEmulated === true)
    return given && counts[0] ? emulatedParts(metric, counts[0], given, point.setRttMs) : null;
  const extra =
    own.isPlain === true && basis.source !== "simulated"
      ? mapped(extraTrips(counts, metric), (count) => count * point.setRttMs)
      : null;
  if (given !== null && extra !== null) {
    const tail = beyondSpread(extra, given, metric.percentile);
    const least = intervalOf(added(given.time, distance)).low;
    return { base: given.time, tail, total: { ...added(given.time, distance, tail), least } };
  }
  // The samples hold the round trips of the bed's link, which is never quite as long as asked. An
  // error in their number only moves time between the distance and the tail.
  const sampledTrips = wholeTrips(counts).value;
  const linkMs = linkTimeOf(metric.kind, own, sampledTrips);
  const restAt = (percentile: number): Figure | null => {
    const known = { trips: sampledTrips, ...(given === null && { bound }) };
    const figure = sampledLatency({ ...metric, percentile }, own, known);
    return figure && { ...onAskedLink(figure, metric, own), value: figure.value - linkMs };
  };
  const rest = restAt(metric.percentile);
  if (rest === null) return null;
  const reference = referenceOf(metric, own);
  if (given === null) {
    const base = reference && statisticOf(reference, metric);
    return {
      ...split(rest, base, extra, basis),
      total: { ...added(rest, exact(distance.value)), least: intervalOf(distance).low },
    };
  }
  const middle = restAt(Math.min(MEDIAN, metric.percentile)) ?? rest;
  const { shift, spread } = linkEffect({ rest, middle, reference, metric }, own);
  // A slow simulated disk can hide round trips, but the disk behind a stated time need not.
  const hiddenMs = basis.source === "simulated" ? Math.max(-distance.value, shift.value) : 0;
  const later = mapped(shift, (ms) => Math.max(0, ms));
  const leastSpreadMs = basis.hasLogWaits && reference ? spreadOf(reference, metric) : 0;
  const delays = linkDelays(metric, own, reference);
  const tail = added(
    hiddenMs < 0 ? between(later, "base", hiddenMs, 0) : later,
    beyondSpread(spread, { ...given, leastSpreadMs }, metric.percentile, delays),
  );
  const least = intervalOf(added(given.time, distance)).low + Math.min(0, hiddenMs);
  return {
    base: given.time,
    tail,
    total: { ...added(given.time, exact(distance.value), tail), least },
  };
}

/**
 * The time of a request's round trips on the bed's link, as known while sampling. A busy machine
 * lengthens the pings. The requests themselves measure the link too.
 */
function linkTimeOf(kind: Timed, point: Measurement, trips: number): number {
  const { rttBeforeMs, rttAfterMs, isPlain, falseFailovers } = point;
  const { ms, ownMs } = latenciesOf(kind, point);
  const pingedMs = trips * (isUsable(point) ? rttBeforeMs : Math.min(rttBeforeMs, rttAfterMs));
  if (ms.length === 0 || falseFailovers > 0) return pingedMs;
  // Jitter makes up to half of the requests faster than the link.
  return Math.min(pingedMs, quantileSorted(sortedOf(ms), isPlain === true ? 0 : 0.5) - ownMs);
}

/**
 * An application's slow requests may consist of round trips that the count has not seen. Where the
 * bed's link was shorter than asked, those were too short as well.
 */
function onAskedLink(time: Figure, { kind }: LatencyMetric, point: Measurement): Figure {
  const { setRttMs, rttBeforeMs, isAfterFailover } = point;
  if (isAfterFailover === undefined || rttBeforeMs >= setRttMs) return time;
  const quickMs = quantileSorted(sortedOf(latenciesOf(kind, point).ms), QUARTILE);
  const unseenTrips = Math.max(0, time.value - quickMs) / rttBeforeMs;
  return between(time, "trips", time.value, time.value + unseenTrips * (setRttMs - rttBeforeMs));
}

function referenceOf(metric: LatencyMetric, point: Measurement): readonly number[] | null {
  const ms = point.withoutDistance?.[metric.kind] ?? [];
  return ms.length < samplesNeeded(metric) ? null : ms;
}

/** The metric's percentile less the median. */
function spreadOf(ms: readonly number[], metric: LatencyMetric): number {
  const medianMs = statisticOf(ms, { ...metric, percentile: MEDIAN }).value;
  return Math.max(0, statisticOf(ms, metric).value - medianMs);
}

/** Divides the sampled time beyond the round trips into base and tail. */
function split(
  rest: Figure,
  base: Figure | null,
  extra: Figure | null,
  { source }: Basis,
): Omit<Parts, "total"> {
  // In the simulator a negative tail is real: a slow local disk hides the round trip.
  if (base !== null && (source === "simulated" || base.value <= rest.value))
    return { base, tail: { ...rest, value: rest.value - base.value } };
  const tailMs = Math.max(0, Math.min(extra?.value ?? 0, rest.value));
  return { base: { ...rest, value: rest.value - tailMs }, tail: exact(tailMs) };
}

interface Sampled {
  /** The time beyond the round trips, at the metric's percentile and at the median. */
  readonly rest: Figure;
  readonly middle: Figure;
  /** The same load without distance. Real sites have none. */
  readonly reference: readonly number[] | null;
  readonly metric: LatencyMetric;
}

/** Takes the bed's own time out of the samples. What is left shifts the median, or spreads above it. */
function linkEffect(
  { rest, middle, reference, metric }: Sampled,
  point: Measurement,
): Record<"shift" | "spread", Figure> {
  const isTail = metric.percentile > MEDIAN;
  // The median only divides the percentile in two, so the errors of that suffice.
  const usual = isTail ? exact(middle.value) : rest;
  const whole = isTail ? { ...rest, value: rest.value - middle.value } : exact(0);
  if (reference === null) {
    const { openLoop, ownMs } = latenciesOf(metric.kind, point);
    const queuedMs = openLoop === undefined ? 0 : usual.value - ownMs;
    return {
      shift: between(exact(0), "base", 0, queuedMs),
      spread: between(whole, "base", 0, whole.value),
    };
  }
  const ownUsual = statisticOf(reference, {
    ...metric,
    percentile: Math.min(MEDIAN, metric.percentile),
  });
  const shift = added(
    usual,
    mapped(ownUsual, (ms) => -ms),
  );
  const ownTail = intervalOf(statisticOf(reference, metric));
  const less = (ms: number, ownMs: number): number =>
    Math.sqrt(Math.max(0, Math.max(0, ms) ** 2 - (ownMs - ownUsual.value) ** 2));
  const spread = mapped(whole, (ms) => less(ms, ownTail.value));
  const widened = between(
    spread,
    "close",
    less(whole.value, ownTail.high),
    less(whole.value, ownTail.low),
  );
  if (isUsable(point)) return { shift, spread: widened };
  // On a busy machine the two runs may have met different noise, which can cause or hide an effect.
  return {
    shift: between(shift, "busy", 0, usual.value - min([...reference])),
    spread: between(widened, "busy", 0, whole.value),
  };
}

/** The samples around their median, with the bed's own spread taken out rank by rank. */
function linkDelays(
  metric: LatencyMetric,
  point: Measurement,
  reference: readonly number[] | null,
): Delays {
  if (metric.percentile <= MEDIAN || point.isPlain === true) return [];
  const aroundMedian = (ms: readonly number[]): ((rank: number) => number) => {
    const sorted = sortedOf(ms);
    return (rank) => quantileSorted(sorted, rank) - quantileSorted(sorted, MEDIAN / 100);
  };
  const whole = aroundMedian(latenciesOf(metric.kind, point).ms);
  const own = aroundMedian(reference ?? [0]);
  return delaysOf(
    (rank) => Math.sign(whole(rank)) * Math.sqrt(Math.max(0, whole(rank) ** 2 - own(rank) ** 2)),
  );
}

/** Null where the base is part of the samples. */
function givenBase(
  { kind, percentile, isMean }: LatencyMetric,
  point: Measurement,
  basis: Basis,
  trips: number,
): Base | null {
  const { stated, source, flushMs, operations } = basis;
  if (stated?.kind === kind) {
    const { ms, medianMs } = stated;
    if (percentile <= MEDIAN) return { time: exact(medianMs ?? ms), spreadMs: 0 };
    return { time: exact(ms), spreadMs: medianMs === undefined ? null : ms - medianMs };
  }
  if (source !== "calculated") return null;
  // Each round trip of a guest on the mirrored disk is one flush.
  const sums = flushMs.map((_, first) =>
    sum(
      Array.from(
        { length: trips },
        (_none, index) => flushMs[(first + index) % flushMs.length] ?? 0,
      ),
    ),
  );
  const { ownMs, openLoop } = latenciesOf(kind, point);
  const count = kind === "request" ? (operations?.length ?? Math.max(1, trips)) : 1;
  const diskMs = isMean ? mean(sums) : quantile(sums, percentile / 100);
  const usualDiskMs = quantile(sums, MEDIAN / 100);
  const ms = ownMs + count * basis.processingMs + diskMs;
  // Under load each flush may first wait for the one in progress.
  const time = between(exact(ms), "base", ms, openLoop === undefined ? ms : ms + usualDiskMs);
  return { time, spreadMs: isMean ? 0 : Math.max(0, diskMs - usualDiskMs) };
}
