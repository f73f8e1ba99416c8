/** Helpers for the figures of many runs. They skip values that were not measured. */

export function known(values: readonly (number | null)[]): readonly number[] {
  return values.filter((value) => value !== null);
}

export function sum(values: readonly (number | null)[]): number {
  return known(values).reduce((total, value) => total + value, 0);
}

export function largest(values: readonly (number | null)[]): number | null {
  const found = known(values);
  return found.length === 0 ? null : found.reduce((left, right) => Math.max(left, right));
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
