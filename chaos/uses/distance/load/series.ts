/** Summarises the bytes that a load writes over time. A series counts as repeating. */
import { sumSimple } from "simple-statistics";
import { forkRandom } from "../../../../harness/workload/random/forked-random.ts";
import { type Recording, type Series, spanOf } from "../../../../reports/limits/load.ts";

export const HOUR_MS = 3_600_000;
/** The length of a sample of random arrivals. */
const STEP_MS = 50;
const DRAWS = 2 ** 30;
/** From this mean on, a Poisson count is drawn as a normal one. */
const NORMAL_FROM = 30;

/** How far a load may differ from its recording: a fast NVMe disk, and PostgreSQL's log page. */
export const RANGES = { gapBytesPerSecond: 4e9, logPageBytes: 8_192 } as const;

export function meanRateOf(series: Series): number {
  const { bytesPerSecond, lengthsMs } = series;
  return (
    bytesPerSecond.reduce((sum, rate, at) => sum + rate * (lengthsMs[at] ?? 0), 0) / spanOf(series)
  );
}

export function peakOf({ bytesPerSecond }: Series): number {
  return bytesPerSecond.reduce((most, rate) => Math.max(most, rate), 0);
}

/**
 * The recording with a sample without writes in each gap. A gap of unknown length is taken to be as
 * long as the recording.
 */
export function withIdleGaps(recording: Recording): Recording {
  const { gaps = [] } = recording;
  if (gaps.length === 0) return recording;
  const spanMs = spanOf(recording);
  const gapsMs = new Map(
    gaps.map(({ sample, forMs, partialMs = 0 }) => [sample, (forMs ?? spanMs) - partialMs]),
  );
  const anchors = new Map(recording.anchors.map((anchor) => [anchor.atMs, anchor]));
  const filled: Recording = { bytesPerSecond: [], lengthsMs: [], anchors: [], gaps: [] };
  let recordedMs = 0;
  let missingMs = 0;
  for (const [sample, lengthMs] of recording.lengthsMs.entries()) {
    const gapMs = gapsMs.get(sample) ?? 0;
    if (gapMs > 0) {
      filled.bytesPerSecond.push(0);
      filled.lengthsMs.push(gapMs);
      missingMs += gapMs;
    }
    filled.bytesPerSecond.push(recording.bytesPerSecond[sample] ?? 0);
    filled.lengthsMs.push(lengthMs);
    recordedMs += lengthMs;
    const anchor = anchors.get(recordedMs);
    if (anchor !== undefined) filled.anchors.push({ ...anchor, atMs: recordedMs + missingMs });
  }
  return filled;
}

export function withRates(series: Recording, change: (rate: number) => number): Recording {
  return { ...series, bytesPerSecond: series.bytesPerSecond.map(change) };
}

/** The longest time that a sample is the mean of. */
export function longestSampleMs({ lengthsMs, overlapMs = 0 }: Recording): number {
  return lengthsMs.reduce((most, ms) => Math.max(most, ms), 0) + overlapMs;
}

/** The highest mean rate of a stretch of this length, and when that stretch ends. */
export function busiestOf(series: Series, stretchMs: number): Record<"rate" | "endsAtMs", number> {
  const { bytesPerSecond, lengthsMs } = series;
  const count = lengthsMs.length;
  const spanMs = spanOf(series);
  const restMs = stretchMs % spanMs;
  const lengthAt = (at: number): number => lengthsMs[at % count] ?? 0;
  const rateAt = (at: number): number => bytesPerSecond[at % count] ?? 0;
  let best = { rate: -1, endsAtMs: 0 };
  let sum = (stretchMs - restMs) * meanRateOf(series);
  let heldMs = 0;
  let endsAtMs = 0;
  let first = 0;
  for (let last = 0; last < 2 * count; last += 1) {
    sum += rateAt(last) * lengthAt(last);
    heldMs += lengthAt(last);
    endsAtMs += lengthAt(last);
    for (; first < last && heldMs - lengthAt(first) >= restMs; first += 1) {
      sum -= rateAt(first) * lengthAt(first);
      heldMs -= lengthAt(first);
    }
    const rate = (sum - Math.max(0, heldMs - restMs) * rateAt(first)) / stretchMs;
    if (rate > best.rate) best = { rate, endsAtMs };
  }
  return best;
}

/** The load's mean rate during a copy that shares the link with it, and starts at the worst time. */
export function rateBesideCopy(series: Series, copyBytes: number, linkBytes: number): number {
  const mean = meanRateOf(series);
  if (copyBytes === 0 || linkBytes === Infinity || mean >= linkBytes) return mean;
  let shortMs = (1_000 * copyBytes) / (linkBytes - mean);
  let longMs = spanOf(series) * Math.ceil(shortMs / spanOf(series));
  while (longMs > 1.001 * shortMs) {
    const ms = Math.sqrt(shortMs * longMs);
    if ((linkBytes - busiestOf(series, ms).rate) * ms >= 1_000 * copyBytes) longMs = ms;
    else shortMs = ms;
  }
  return Math.max(mean, linkBytes - (1_000 * copyBytes) / longMs);
}

/** A steady rate, as one sample. */
export function steadySeries(bytesPerSecond: number): Series {
  return { bytesPerSecond: [bytesPerSecond], lengthsMs: [HOUR_MS], anchors: [] };
}

/** An hour of requests that arrive at random, as those of `--rate` do, with exactly this mean. */
export function randomSeries(
  requestsPerSecond: number,
  bytesPerSecond: number,
  seed: number,
): Series {
  const random = forkRandom(seed, "arrivals");
  const uniform = (): number => (1 + random.below(DRAWS)) / DRAWS;
  const mean = (requestsPerSecond * STEP_MS) / 1_000;
  const counts = Array.from({ length: HOUR_MS / STEP_MS }, () => {
    if (mean >= NORMAL_FROM)
      return Math.max(
        0,
        mean + Math.sqrt(-2 * mean * Math.log(uniform())) * Math.cos(2 * Math.PI * uniform()),
      );
    let count = 0;
    for (let at = -Math.log(uniform()); at < mean; at += Math.log(1 / uniform())) count += 1;
    return count;
  });
  const each = (bytesPerSecond * counts.length) / Math.max(1, sumSimple(counts));
  return {
    bytesPerSecond: counts.map((count) => count * each),
    lengthsMs: counts.map(() => STEP_MS),
    anchors: [],
  };
}
