/** The figures of one run that summaries show and baselines compare. Null means not measured. */
import type { VerdictDocument } from "../../harness/record/types.ts";
import { isJudged, longestOf, spanOf } from "./batch.ts";

/** The longest downtime at any site. Infinite if the service did not return. */
export function downtimeMs({ recovery }: VerdictDocument): number | null {
  const longest = longestOf(recovery);
  return longest === null ? null : spanOf(longest);
}

/** The longest time from a fault until the pair was redundant again. */
export function redundancyMs({ recovery }: VerdictDocument): number | null {
  return largest(recovery.map(({ redundantMs }) => redundantMs));
}

/** The median write latency before the first fault. */
export function writeMs({ calmWriteMs }: VerdictDocument): number | null {
  return calmWriteMs?.p50 ?? null;
}

/** The worst p99 write latency during any fault. */
export function faultWriteMs({ recovery }: VerdictDocument): number | null {
  return largest(recovery.map(({ writeLatencyMs }) => writeLatencyMs?.during.p99 ?? null));
}

/** Exemptions and warnings that belong beside the figures. */
export function caveatsOf({ gates = [], overload }: VerdictDocument): readonly string[] {
  const exemptions = gates.filter(({ verdict }) => verdict === "exempt").map(({ why }) => why);
  return overload === undefined ? exemptions : [...exemptions, overload];
}

export function lostWrites(verdict: VerdictDocument): number | null {
  return isJudged(verdict, "durability") ? verdict.lost.acknowledged : null;
}

export function largest(values: readonly (number | null)[]): number | null {
  const known = values.filter((value) => value !== null);
  return known.length === 0 ? null : known.reduce((left, right) => Math.max(left, right));
}

export function formatMs(ms: number | null): string {
  if (ms === null) return "-";
  if (!Number.isFinite(ms)) return "no end";
  return `${ms < 10 ? ms.toFixed(1) : Math.round(ms).toLocaleString("en-US")} ms`;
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
