/** The pair's checkers, and how a split brain or a DR promotion changes the shared ones. */

import { checkConsistentPrefix } from "../../../check/dr/consistent-prefix.ts";
import { lagsBetween } from "../../../check/dr/epochs.ts";
import { recoveryOnFullVolume } from "../../../check/native/guest-exits.ts";
import { type Operation, phaseStart } from "../../../check/operations.ts";
import { checkChoices } from "../../../check/pair/choices.ts";
import { checkOneRunner } from "../../../check/pair/one-runner.ts";
import { findSplit, overlapOf, solePeriods } from "../../../check/pair/sole-periods.ts";
import { checkSplitBrain } from "../../../check/pair/split-brain.ts";
import {
  durabilityBySide,
  linearizabilityBySide,
  splitSides,
} from "../../../check/pair/split-sides.ts";
import { searchBudgetOf } from "../../../check/registry.ts";
import { summarize } from "../../../check/stats.ts";
import { guardChecker, notJudged } from "../../../check/verdict.ts";
import { eventsNamed } from "../../../record/events.ts";
import type { CheckResult, VerdictDocument } from "../../../record/types.ts";
import type { VmFindings, VmRecord } from "../../../rig/definition.ts";
import { periodsOf } from "./able-hosts.ts";
import { checkLiveness, outagesByDesign } from "./liveness.ts";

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
  const recovery = recoveryOnFullVolume(events, operations);
  return {
    selectable: {
      recovery: recovery && (() => recovery),
      linearizability: sides && (() => linearizabilityBySide(sides, searchBudgetOf(record)).check),
      "one-runner": () => checkOneRunner(events, { isSplitExpected }).check,
      "split-brain": () =>
        !record.hasFaults && split.figures?.splitBrain === null
          ? { name: "split-brain", verdict: "unknown", why: "no fault was injected" }
          : split.check,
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
      ...dr.figures(lost),
      ...(isSplitExpected ? { splitBrain: split.figures?.splitBrain ?? null } : {}),
      ...(outages.length === 0 ? {} : { unavailableByDesign: outages }),
    }),
  };
}

/**
 * Names a split brain that the scenario did not ask for. Empty unless `one-runner` failed: two
 * standalone pages alone do no harm, for example while one of the hosts is down.
 */
function checkUnexpectedSplit({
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
      ? `the split brain is unresolved, with ${sides.map((it) => `${it.acknowledged.length} acknowledged writes only on ${it.host}`).join(" and ")}`
      : `${discarded.acknowledged.length} writes that ${discarded.host} had acknowledged in the split brain were discarded`;
  const hosts = sides.map(({ host }) => host).join(" and ");
  const why = `hosts ${hosts} both ran the VM from ${(from / 1e6).toFixed(2)} s ${span}; ${cost}`;
  return [{ name: "split-brain", verdict: "fail", why }];
}

export interface DrFindings {
  readonly checks: readonly CheckResult[];
  /** The history without the writes that a forced promotion gave up. Nothing else may be lost. */
  readonly surviving: readonly Operation[];
  /** Adds the RPO to what the durability checker found. */
  figures(lost: VerdictDocument["lost"]): Pick<VerdictDocument, "lost" | "dr">;
}

/** What disaster recovery changes in a verdict. */
function checkDr(record: VmRecord): DrFindings {
  const { spec, lines, operations, events, watchedTo } = record;
  const none: DrFindings = { checks: [], surviving: operations, figures: (lost) => ({ lost }) };
  if (spec.dr === undefined) return none;
  const budget = searchBudgetOf(record);
  const { check, figures } = guardChecker("consistent-prefix", () => {
    const from = phaseStart(lines, "calm") ?? 0;
    const { n, p50, p95 } = summarize(lagsBetween(events, from, phaseStart(lines, "fault") ?? 0));
    // After a disaster the lag of the reverse direction only says how long the run went on.
    const firstEpoch = eventsNamed(events, "dr-lag").filter((event) => event.epoch === 1);
    const { max } = summarize(lagsBetween(firstEpoch, from, watchedTo ?? from));
    return { ...checkConsistentPrefix(operations, events, budget), lagMs: { n, p50, p95, max } };
  });
  if (figures === null) return { ...none, checks: [check] };
  const { surviving, promotions, lagMs } = figures;
  const rpoMs = Math.max(0, ...promotions.map((promotion) => promotion.rpoMs));
  const stale = events.find((event) => event.what === "alert" && event.code === "dr-copy-stale");
  const isUnexamined = check.verdict === "pass" && promotions.length === 0;
  return {
    checks: [isUnexamined ? notJudged(check.name, check.why) : check],
    surviving,
    figures: ({ acknowledged, oldestMs }) => ({
      dr: { promotions, lagMs, ...(stale === undefined ? {} : { staleAtMs: stale.at / 1_000 }) },
      lost: {
        acknowledged: acknowledged + figures.lost,
        oldestMs: figures.lost === 0 ? oldestMs : Math.max(oldestMs ?? 0, rpoMs),
      },
    }),
  };
}
