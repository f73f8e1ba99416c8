/**
 * Computes a sliding minimum of latency samples. probe-waits.ts uses it to tell a lasting network
 * delay from an outage.
 */

import type { Micros } from "../../record/types.ts";
import { partitionPoint } from "../shared/stats.ts";

interface Sample {
  readonly at: Micros;
  readonly took: Micros;
}

/**
 * Returns the latency floor at a time: the larger of the minima within `span` before and after it,
 * or 0 without samples. A lasting change raises it at once; an outage shorter than `span` never
 * does. A minimum above `riseMax` after that time is the start of an outage, and does not count.
 */
export function leastAround(
  samples: readonly Sample[],
  span: Micros,
  riseMax = Infinity,
): (at: Micros) => Micros {
  const ordered = samples.toSorted((left, right) => left.at - right.at);
  const before = leastBefore(ordered, span);
  const mirrored = ordered.map(({ at, took }) => ({ at: -at, took })).reverse();
  const behind = leastBefore(mirrored, span).reverse();
  return (at) => {
    const next = partitionPoint(ordered, (sample) => sample.at < at);
    const isNear = (index: number): boolean =>
      Math.abs((ordered[index]?.at ?? Number.POSITIVE_INFINITY) - at) <= span;
    const last = isNear(next - 1) ? (before[next - 1] ?? 0) : 0;
    const coming = isNear(next) ? (behind[next] ?? 0) : 0;
    return coming > riseMax ? last : Math.max(last, coming);
  };
}

/** The minimum over the `span` that ends at each sample. `ordered` is sorted by time. */
function leastBefore(ordered: readonly Sample[], span: Micros): Micros[] {
  // Samples that can still be the minimum, ascending by both time and duration.
  const candidates: Sample[] = [];
  return ordered.map((sample) => {
    while ((candidates.at(-1)?.took ?? Number.NEGATIVE_INFINITY) >= sample.took) candidates.pop();
    candidates.push(sample);
    while ((candidates[0] ?? sample).at < sample.at - span) candidates.shift();
    return (candidates[0] ?? sample).took;
  });
}
