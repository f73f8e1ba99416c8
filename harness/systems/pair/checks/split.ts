/** Names a split brain that the scenario did not ask for. */

import { checkOneRunner } from "../../../check/pair/one-runner.ts";
import { findSplit, overlapOf, solePeriods } from "../../../check/pair/sole-periods.ts";
import { splitSides } from "../../../check/pair/split-sides.ts";
import type { CheckResult } from "../../../record/types.ts";
import type { VmRecord } from "../../../rig/definition.ts";

/**
 * Names a split brain that the scenario did not ask for. Empty unless `one-runner` failed: two
 * standalone pages alone do no harm, for example while one of the hosts is down.
 */
export function checkUnexpectedSplit({
  events,
  operations,
  selected,
  isSplitExpected,
}: VmRecord): readonly CheckResult[] {
  if (isSplitExpected || !selected.includes("one-runner")) return [];
  const split = findSplit(solePeriods(events));
  if (split === null || checkOneRunner(events).check.verdict !== "fail") return [];
  const sides = splitSides(operations, events, split);
  const { from, to } = overlapOf(split);
  const span = Number.isFinite(to) ? `for ${Math.round((to - from) / 1_000)} ms` : "until the end";
  const discarded = sides.find(({ isGivenUp }) => isGivenUp);
  const cost =
    discarded === undefined
      ? `the split brain is unresolved, with ${sides.map((side) => `${side.acknowledged.length} acknowledged writes only on ${side.host}`).join(" and ")}`
      : `${discarded.acknowledged.length} writes that ${discarded.host} had acknowledged in the split brain were discarded`;
  const hosts = sides.map(({ host }) => host).join(" and ");
  const why = `hosts ${hosts} both ran the VM from ${(from / 1e6).toFixed(2)} s ${span}; ${cost}`;
  return [{ name: "split-brain", verdict: "fail", why }];
}
