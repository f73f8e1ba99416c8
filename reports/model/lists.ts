/** Helpers for the figures of many runs. They skip values that were not measured. */

export { groupBy } from "../../harness/check/shared/stats.ts";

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
