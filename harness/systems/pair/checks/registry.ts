/**
 * The checkers of the pair, Faultline's two-host system. `checkPair` runs for each VM of a run.
 * After a split brain or a disaster recovery promotion, it also changes what the shared checkers
 * see (split.ts, dr.ts).
 */

import { withDiscarded } from "../../../check/durability/loss.ts";
import { checkChoices } from "../../../check/pair/choices.ts";
import { checkOneRunner } from "../../../check/pair/one-runner.ts";
import { findSplit, solePeriods } from "../../../check/pair/sole-periods.ts";
import { checkSplitBrain } from "../../../check/pair/split-brain.ts";
import {
  durabilityBySide,
  linearizabilityBySide,
  splitSides,
} from "../../../check/pair/split-sides.ts";
import { searchBudgetOf } from "../../../check/registry.ts";
import { guardChecker } from "../../../check/verdict.ts";
import type { VmFindings, VmRecord } from "../../../rig/definition.ts";
import { periodsOf } from "./able-hosts.ts";
import { checkDr } from "./dr.ts";
import { checkLiveness, outagesByDesign } from "./liveness.ts";
import { checkUnexpectedSplit } from "./split.ts";

export function checkPair(record: VmRecord): VmFindings {
  const { operations, events, audit, isSplitExpected } = record;
  const dr = checkDr(record);
  const periods = periodsOf(record);
  const outages = outagesByDesign(periods, operations);
  const split = guardChecker("split-brain", () => {
    const found = isSplitExpected ? findSplit(solePeriods(events)) : null;
    const sides = found === null ? null : splitSides(operations, events, found);
    const seen = { split: found, sides: sides ?? [], events, audit: audit?.found ?? null };
    return { ...checkSplitBrain(seen), sides };
  });
  const sides = split.figures?.sides ?? undefined;
  return {
    selectable: {
      linearizability: sides && (() => linearizabilityBySide(sides, searchBudgetOf(record)).check),
      "one-runner": () => checkOneRunner(events, { isSplitExpected }).check,
      "split-brain": () => {
        if (split.figures?.splitBrain !== null) return split.check;
        if (record.hasFaults) return { ...split.check, concern: "outcome" };
        return { name: "split-brain", verdict: "unknown", why: "no fault was injected" };
      },
    },
    checkers: [
      {
        name: "split-brain",
        before: "selected",
        isSafety: true,
        check: () => checkUnexpectedSplit(record),
      },
      {
        name: "consistent-prefix",
        before: "divergence-at-end",
        isSafety: true,
        check: () => dr.checks,
      },
      { name: "choices", before: "faults", check: () => checkChoices(events) },
      { name: "liveness", before: "convergence", check: () => checkLiveness(record, periods) },
    ],
    surviving: dr.surviving,
    durabilityBySide: sides && (() => durabilityBySide(sides, events)),
    figures: (lost) => ({
      ...dr.figures(withDiscarded(lost, split.figures?.splitBrain)),
      ...(isSplitExpected ? { splitBrain: split.figures?.splitBrain ?? null } : {}),
      ...(outages.length === 0 ? {} : { unavailableByDesign: outages }),
    }),
  };
}
