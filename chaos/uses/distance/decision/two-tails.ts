/**
 * Adds the spread of the link to that of the hardware. The two vary independently. Delays that are
 * too rare to reach a percentile alone still take up places beyond it, so whole distributions are
 * added. Of the hardware only a median and a percentile are known, and it is taken as log-normal.
 */
import { errorFunction, sum } from "simple-statistics";
import { between, type Figure, mapped } from "./figure.ts";

/** A time without distance that was not sampled. */
export interface Base {
  readonly time: Figure;
  /** The percentile less the median. Null if it is unknown. */
  readonly spreadMs: number | null;
  /** What an unknown spread is at least. */
  readonly leastSpreadMs?: number;
}

/** A distribution of what the link adds beyond its median. The shares add up to 1. */
export type Delays = readonly { readonly ms: number; readonly share: number }[];

/** Hardware of unknown spread lies between a constant time and a p99 of five times its median. */
const WIDEST_SIGMA = Math.log(5) / 2.326;
const HALVINGS = 32;
const STRATA = 400;

/** Strata that get narrower towards the slow end, where each sample counts. */
export function delaysOf(delayAt: (rank: number) => number): Delays {
  const edge = (index: number): number => 1 - (1 - index / STRATA) ** 3;
  return Array.from({ length: STRATA }, (_, index) => ({
    ms: delayAt(edge(index + 0.5)),
    share: edge(index + 1) - edge(index),
  }));
}

/**
 * What the link's spread adds to a percentile of the base. Spreads of one shape add in quadrature,
 * which carries the errors over. Its difference from the log-normal sum is an error too.
 *
 * @param link the percentile of the link's delays, less their median
 */
export function beyondSpread(
  link: Figure,
  { time, spreadMs, leastSpreadMs = 0 }: Base,
  percentile: number,
  delays: Delays = [],
): Figure {
  const beyond = (linkMs: number, ownMs: number): number =>
    Math.hypot(Math.max(0, linkMs), ownMs) - ownMs;
  const tail = mapped(link, (ms) => beyond(ms, spreadMs ?? leastSpreadMs));
  const score = normalScore(percentile);
  const summed = (sigma: number): number => {
    if (delays.length === 0 || time.value === 0 || !(sigma > 0 && sigma < Infinity))
      return tail.value;
    const shareUnder = (ms: number): number =>
      ms <= 0 ? 0 : normalShare(score + Math.log(ms / time.value) / sigma);
    const shareWithin = (addedMs: number): number =>
      sum(delays.map(({ ms, share }) => share * shareUnder(time.value + addedMs - ms)));
    return solve(shareWithin, percentile / 100, 0, Math.max(0, ...delays.map(({ ms }) => ms)));
  };
  if (spreadMs === null)
    return between(tail, "spread", beyond(link.value, time.value), summed(WIDEST_SIGMA));
  const value = summed(Math.log(time.value / (time.value - spreadMs)) / score);
  return between({ ...tail, value }, "shape", tail.value, value);
}

/** The standard deviations by which this percentile of a normal distribution exceeds its mean. */
export function normalScore(percentile: number): number {
  return solve(normalShare, percentile / 100, -6, 6);
}

function normalShare(score: number): number {
  return (1 + errorFunction(score / Math.SQRT2)) / 2;
}

/** Where a rising function reaches the goal, or else the nearer end. */
function solve(rising: (at: number) => number, goal: number, from: number, to: number): number {
  let low = from;
  let high = to;
  for (let step = 0; step < HALVINGS; step += 1) {
    const middle = (low + high) / 2;
    if (rising(middle) < goal) low = middle;
    else high = middle;
  }
  return low;
}
