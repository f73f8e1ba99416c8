/**
 * Tells from the latencies of requests that were sent at a fixed rate whether they queue up. Runs
 * ask before the first fault and after the last, and `limits` asks at each point.
 */

/** Latency that rises by this share of the elapsed time shows a load of 10 % above capacity. */
const RISE_SHARE = 0.1;
/** A smaller rise between two requests may be scheduling noise. */
const NOISE_MS = 100;
/** Many samples also show a slower rise, if it goes on through all parts and reaches `factor`. */
const TREND = { samplesMin: 20, parts: 4, factor: 1.5 } as const;

/**
 * Whether a longer run would be slower still.
 * @param waitsMs latencies in the order in which the requests were sent; two are enough
 * @param spanMs from the first of those requests to the last
 */
export function isQueueGrowing(waitsMs: readonly number[], spanMs: number): boolean {
  const levels = mediansOf(waitsMs, Math.min(TREND.parts, waitsMs.length));
  const first = levels[0] ?? 0;
  const last = levels.at(-1) ?? 0;
  if (last - first > Math.max(NOISE_MS, RISE_SHARE * spanMs)) return true;
  const isRising = levels.every((ms, index) => ms > (levels[index - 1] ?? 0));
  return waitsMs.length >= TREND.samplesMin && isRising && last > TREND.factor * first;
}

/** Whether a queue grew or drained between two requests, given in microseconds. */
export function hasQueueChanged(oneUs: number, otherUs: number, spanUs: number): boolean {
  const waitsMs = [Math.min(oneUs, otherUs) / 1_000, Math.max(oneUs, otherUs) / 1_000];
  return isQueueGrowing(waitsMs, spanUs / 1_000);
}

function mediansOf(samples: readonly number[], parts: number): readonly number[] {
  const edge = (index: number): number => Math.round((index * samples.length) / parts);
  return Array.from({ length: parts }, (_, index) => {
    const part = samples.slice(edge(index), edge(index + 1)).sort((left, right) => left - right);
    return part[part.length >> 1] ?? 0;
  });
}
