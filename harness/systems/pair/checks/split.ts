/** Reports a split brain that the scenario did not expect, with the writes that it cost. */

import { checkOneRunner } from "../../../check/pair/one-runner.ts";
import { findSplit, overlapOf, solePeriods } from "../../../check/pair/sole-periods.ts";
import { splitSides } from "../../../check/pair/split-sides.ts";
import type { CheckResult } from "../../../record/types.ts";
import type { VmRecord } from "../../../rig/definition.ts";

/**
 * Empty unless the check `one-runner` (two hosts never serve at once) failed. It does no harm that
 * both hosts have persisted a standalone state, for example while one of them is down.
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
