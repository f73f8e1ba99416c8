/**
 * Computes distribution-free confidence bounds for a latency percentile. Slow samples often come in
 * bursts, so the sample count is first reduced to an effective number of independent samples.
 */
import { mean, sampleVariance } from "simple-statistics";
import type { Estimate } from "../../../../reports/limits/curves.ts";

/** The accepted chance that a bound is wrong, each time that the samples are checked. */
const RISK = 0.01;
/**
 * The same for the earliest check, whose upper bound is the slowest sample. With the later checks,
 * the total is 5 %.
 */
const FIRST_RISK = 0.03;
const BATCHES = 20;
/** Independent samples seldom show a larger burst size by chance, so smaller ones are ignored. */
const CHANCE_BURST = 2.5;

const SORTED = new WeakMap<readonly number[], number[]>();

/** One answer reads the same samples hundreds of times. A list of samples can only grow. */
export function sortedOf(samples: readonly number[]): number[] {
  const known = SORTED.get(samples);
  if (known?.length === samples.length) return known;
  const sorted = Array.from(Float64Array.from(samples).sort());
  SORTED.set(samples, sorted);
  return sorted;
}

/** The fewest independent samples that can bound a percentile from above. */
export function samplesToBound(share: number): number {
  return Math.ceil(Math.log(FIRST_RISK) / Math.log(share));
}

/**
 * The rank of a true percentile among independent samples is binomial. Samples that one stall
 * delays together count as one.
 *
 * @param samples in the order in which they started; not empty
 * @param known.overlap how many samples one stall can delay, even if none was seen
 * @param known.bound the value that the percentile will be compared with
 * @param known.isOnlyBound only the samples above that value can form a burst
 */
export function estimatePercentile(
  samples: readonly number[],
  share: number,
  known: {
    readonly overlap?: number;
    readonly bound?: number;
    readonly isOnlyBound?: boolean;
  } = {},
): Estimate {
  const sorted = sortedOf(samples);
  const at = (rank: number): number =>
    sorted[Math.max(0, Math.ceil(Number((rank * sorted.length).toFixed(9))) - 1)] ?? Number.NaN;
  const { overlap = 1, bound = Infinity } = known;
  const ranks = known.isOnlyBound === true ? [] : [share, (1 + share) / 2];
  const inTail = ranks.map((rank) => burstSize(samples, at(rank)));
  const bursts = [burstSize(samples, bound), ...inTail.filter((size) => size > CHANCE_BURST)];
  const count = Math.max(1, Math.floor(samples.length / Math.max(1, overlap, ...bursts)));
  const above = fewestHits(count, 1 - share);
  const below = fewestHits(count, share);
  return {
    value: at(share),
    low: at(Math.min(share, below / count)),
    high: above === 0 ? at(1) : at(Math.max(share, 1 - (above - 1) / count)),
    isBounded: count >= samplesToBound(share),
  };
}

/** Student's t for `RISK` and `BATCHES`. */
const STANDARD_ERRORS = 2.54;

/**
 * The error is that of the means of batches, which are nearly independent even in a queue.
 * @param samples in the order in which they started; not empty
 */
export function estimateMean(samples: readonly number[]): Estimate {
  const value = mean([...samples]);
  if (samples.length < BATCHES) return { value, low: 0, high: value, isBounded: false };
  const error =
    STANDARD_ERRORS * Math.sqrt(sampleVariance(partsOf(samples, BATCHES).map(mean)) / BATCHES);
  return { value, low: value - error, high: value + error, isBounded: true };
}

/** The largest number of hits that `count` trials reach with a probability of `1 - RISK`. */
function fewestHits(count: number, chance: number): number {
  // In logarithms, because the first terms underflow.
  let term = count * Math.log(1 - chance);
  let total = 0;
  for (let hits = 0; hits < count; hits += 1) {
    total += Math.exp(term);
    if (total > RISK) return hits;
    term += Math.log(((count - hits) * chance) / ((hits + 1) * (1 - chance)));
  }
  return count;
}

/** Batch means: how much more the slow samples vary over time than independent ones would. */
function burstSize(samples: readonly number[], threshold: number): number {
  const slow = Array.from({ length: BATCHES }, (_, batch) => {
    const end = Math.round(((batch + 1) * samples.length) / BATCHES);
    let count = 0;
    for (let at = Math.round((batch * samples.length) / BATCHES); at < end; at += 1)
      if ((samples[at] ?? 0) > threshold) count += 1;
    return count;
  });
  const share = slow.reduce((sum, count) => sum + count, 0) / samples.length;
  const independent = (samples.length / BATCHES) * share * (1 - share);
  return independent === 0 ? 1 : sampleVariance(slow) / independent;
}

function partsOf(samples: readonly number[], count: number): readonly number[][] {
  const edge = (index: number): number => Math.round((index * samples.length) / count);
  return Array.from({ length: count }, (_, index) => samples.slice(edge(index), edge(index + 1)));
}
