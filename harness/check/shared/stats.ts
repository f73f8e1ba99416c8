/** Statistics helpers for the checkers: percentiles, medians, counts and binary search. */

import type { Latency } from "../../record/types.ts";

/** Nearest-rank percentile for `share` in (0, 1]: p95 of 20 is the 19th. Null if empty. */
export function percentile(values: readonly number[], share: number): number | null {
  if (!(share > 0 && share <= 1)) throw new RangeError(`no such share: ${share}`);
  return atRank(new Float64Array(values).sort(), share);
}

function atRank(sorted: Float64Array, share: number): number | null {
  // A floating-point error must not push the product to the next rank.
  return sorted[Math.ceil(share * sorted.length - 5e-10) - 1] ?? null;
}

/** Averages the middle two of an even count, which may be infinite. Null if empty. */
export function median(values: readonly number[]): number | null {
  const sorted = values.toSorted((left, right) => left - right);
  const middle = (sorted.length - 1) / 2;
  const low = sorted[Math.floor(middle)];
  const high = sorted[Math.ceil(middle)];
  return low === undefined || high === undefined ? null : (low + high) / 2;
}

export type Summary = Omit<Latency, "unanswered" | "failed">;

export function summarize(values: readonly number[]): Summary {
  const sorted = new Float64Array(values).sort();
  return {
    n: values.length,
    p50: atRank(sorted, 0.5),
    p95: atRank(sorted, 0.95),
    p99: atRank(sorted, 0.99),
    max: atRank(sorted, 1),
  };
}

/** How often each item occurs, in the order of first occurrence. */
export function countsOf<Item>(items: readonly Item[]): ReadonlyMap<Item, number> {
  const counts = new Map<Item, number>();
  for (const item of items) counts.set(item, (counts.get(item) ?? 0) + 1);
  return counts;
}

export function commonestFirst<Item>(items: readonly Item[]): readonly [Item, number][] {
  return [...countsOf(items)].sort(([, left], [, right]) => right - left);
}

/** Binary search: the index of the first item for which `isBefore` is false. */
export function partitionPoint<It>(sorted: readonly It[], isBefore: (item: It) => boolean): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(sorted[middle] as It)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Groups items in the order of first appearance. `Map.groupBy` needs Node 21. */
export function groupBy<Item>(
  items: readonly Item[],
  keyOf: (item: Item) => string,
): ReadonlyMap<string, readonly Item[]> {
  const groups = new Map<string, Item[]>();
  for (const item of items) {
    const group = groups.get(keyOf(item)) ?? [];
    group.push(item);
    groups.set(keyOf(item), group);
  }
  return groups;
}
