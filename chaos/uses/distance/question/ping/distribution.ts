/** Splits the round trips of a ping run into the usual ones and a tail of late ones. */
import { mean, standardDeviation } from "simple-statistics";
import type { PingRun, Summary } from "./run.ts";
import { LATE_MIN_MS, usualOf } from "./timeline.ts";

/** Milliseconds. */
export interface Distribution {
  readonly typicalMs: number;
  /** The standard deviation of the usual replies. */
  readonly deviationMs: number;
  /** Each is a share of the replies, and the range by which they are late. */
  readonly tail: readonly Readonly<Record<"share" | "fromMs" | "toMs", number>>[];
  /**
   * The number of replies that are slower than the tail, and too rare to estimate their frequency.
   */
  readonly outliers: number;
  readonly maxMs: number;
  /** The file lists no replies, so the tail is an estimate. */
  readonly isFromSummary: boolean;
}

/** Late replies are modelled only if they reach both this count and this share of all replies. */
const RATE_MIN = { count: 2, share: 0.001 } as const;
/**
 * The tail is split into bands of delay. Each band ends at this multiple of the previous one's end.
 */
const BAND = 4;

export function distributionOf({
  times,
  summary,
  received,
}: Pick<PingRun, "times" | "summary" | "received">): Distribution {
  // The summary covers the whole run, even if lines were left out.
  return summary !== null && times.length < received
    ? ofSummary(summary, received)
    : ofTimes(times);
}

function ofTimes(times: readonly number[]): Distribution {
  const sorted = times.toSorted((left, right) => left - right);
  const { typicalMs, lateMs } = usualOf(sorted);
  const late = sorted.map((ms) => ms - typicalMs).filter((ms) => ms > lateMs);
  const least = Math.max(RATE_MIN.count, Math.ceil(RATE_MIN.share * sorted.length));
  const bandOf = (ms: number): number => Math.floor(Math.log(ms / lateMs) / Math.log(BAND));
  // The farthest band that enough replies reach. Later ones count as if they were in it.
  const farthest = late.length < least ? -1 : bandOf(late.at(-least) ?? lateMs);
  const tail = Array.from({ length: farthest + 1 }, (_, band) =>
    late.filter((ms) => Math.min(farthest, bandOf(ms)) === band),
  ).filter(({ length }) => length > 0);
  const reachMs = lateMs * BAND ** (farthest + 1);
  return {
    typicalMs,
    deviationMs: standardDeviation(sorted.slice(0, sorted.length - late.length)),
    tail: tail.map((band) => ({
      share: band.length / sorted.length,
      ...evenRangeOf(band.map((ms) => Math.min(ms, reachMs))),
    })),
    outliers: late.filter((ms) => bandOf(ms) > farthest).length,
    maxMs: sorted.at(-1) ?? 0,
    isFromSummary: false,
  };
}

/** The range of a uniform distribution with the same mean, and about the same deviation. */
function evenRangeOf(sorted: number[]): Record<"fromMs" | "toMs", number> {
  const middle = mean(sorted);
  const first = sorted[0] ?? 0;
  const last = sorted.at(-1) ?? 0;
  const half = Math.min(Math.sqrt(3) * standardDeviation(sorted), middle - first, last - middle);
  return { fromMs: middle - half, toMs: middle + half };
}

/** Estimates the distribution from ping's min/avg/max/mdev line alone. */
function ofSummary({ min, mean: all, max, deviation }: Summary, count: number): Distribution {
  // The slowest reply is known exactly, so the others' mean and variance follow.
  const others = Math.max(1, count - 1);
  const rest = Math.max(min, all - (max - all) / others);
  const above = rest - min;
  const known = { maxMs: max, isFromSummary: true, tail: [] };
  // Without a deviation, the usual replies are taken to be spread evenly.
  const evenMs = (max - min) / Math.sqrt(12);
  if (max - rest <= Math.max(LATE_MIN_MS, 3 * above))
    return { ...known, typicalMs: all, deviationMs: deviation ?? evenMs, outliers: 0 };
  const squares = deviation === undefined ? null : deviation ** 2 - (max - all) ** 2 / others;
  const variance = squares === null ? above ** 2 / 3 : Math.max(0, (count * squares) / others);
  if (Math.sqrt(variance) <= Math.max(above, LATE_MIN_MS / 2))
    return { ...known, typicalMs: rest, deviationMs: Math.sqrt(variance), outliers: 1 };
  // Many tails fit one summary. This picks the one with the most late replies, in which every other
  // reply takes the minimum time.
  const meanMs = Math.min(max - min, (0.75 * (variance + above ** 2)) / above);
  const tail = [{ share: above / meanMs, fromMs: 0, toMs: 2 * meanMs }];
  const outliers = Number(max > min + 2 * meanMs);
  return { ...known, typicalMs: min, deviationMs: 0, tail, outliers };
}
