/** Names a split brain that the scenario did not ask for. */
import type { Operation } from "../../../harness/check/operations.ts";
import { findSplit, overlapOf, solePeriods } from "../../../harness/check/pair/sole-periods.ts";
import { splitSides } from "../../../harness/check/pair/split-sides.ts";
import type { CheckResult } from "../../../harness/record/types.ts";
import type { Evidence } from "./evidence.ts";

/**
 * Empty unless `one-runner` failed: two standalone pages alone do no harm, for example while one
 * of the hosts is down.
 */
export function checkUnexpectedSplit(
  { events }: Evidence,
  operations: readonly Operation[],
  checks: readonly CheckResult[],
): readonly CheckResult[] {
  const hasFailed = checks.some(({ name, verdict }) => name === "one-runner" && verdict === "fail");
  const split = hasFailed ? findSplit(solePeriods(events)) : null;
  if (split === null) return [];
  const sides = splitSides(operations, events, split);
  const { from, to } = overlapOf(split);
  const span = Number.isFinite(to) ? `for ${Math.round((to - from) / 1_000)} ms` : "until the end";
  const discarded = sides.find(({ isGivenUp }) => isGivenUp);
  const cost =
    discarded === undefined
      ? `the split brain is unresolved, with ${sides.map((it) => `${it.acknowledged.length} acknowledged writes only on ${it.host}`).join(" and ")}`
      : `${discarded.acknowledged.length} writes that ${discarded.host} had acknowledged in the split brain were discarded`;
  const hosts = sides.map(({ host }) => host).join(" and ");
  const why = `hosts ${hosts} both ran the VM from ${(from / 1e6).toFixed(2)} s ${span}; ${cost}`;
  return [{ name: "split-brain", verdict: "fail", why }];
}
