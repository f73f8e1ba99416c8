/**
 * The only place that changes a checker's result. It asks four questions of each, in this order:
 * does the check apply, was its failure expected, is it excused, and what explains it.
 */

import type { RawResult } from "../../../harness/check/checker.ts";
import { concernOf, GATE_CONCERNS, isAboutRecovery } from "../../../harness/check/concerns.ts";
import { isKeyValue } from "../../../harness/check/shared/operations.ts";
import { notJudged } from "../../../harness/check/verdict.ts";
import { readsOf } from "../../../harness/check/writes/writes.ts";
import type { CheckResult, GateResult } from "../../../harness/record/types.ts";
import { isModulePath } from "../../../harness/support/user-module.ts";
import { healNote, likelyCause } from "./causes.ts";
import { excuseFor, lateJobNote } from "./excuses.ts";
import { lateGuestNote } from "./late-guest.ts";
import type { Measured } from "./misses.ts";
import { STOPPED, violationIn } from "./stopped.ts";
import { ownOperationsIn } from "./workload.ts";

export interface Finding<Result = RawResult> {
  /** Its entry in registry.ts. */
  readonly checker: string;
  readonly result: Result;
}

export function settle(findings: readonly Finding[], run: Measured): Finding<CheckResult>[] {
  const isStopped = violationIn(run) !== undefined;
  const settled: Finding<CheckResult>[] = [];
  for (const finding of findings) {
    const { checker, result: found } = finding;
    if (isStopped && found.name !== "invariants") {
      settled.push({ checker, result: notJudged(found.name, STOPPED) });
      continue;
    }
    const applied = withdrawn(finding, findings, run) ?? found;
    const expected = checker === "selected" || checker === "custom" ? run.plan.expect : {};
    // An expected violation may have been still to come.
    const isEarly = run.isUnfinished && applied.verdict === "pass";
    const judged = isEarly ? applied : expectingViolation(applied, expected.violations);
    const excuse = excuseFor({ ...applied, ...judged }, concernOf(judged), run);
    const { part: _part, excess: _excess, hingesOnClocks: _clocks, ...kept }: RawResult = judged;
    const doubted = { name: found.name, verdict: "unknown", why: "" } as const;
    const result: CheckResult =
      excuse === undefined
        ? kept
        : { ...doubted, ...(excuse.code && { ...kept, verdict: "unknown", excuse: excuse.code }) };
    const isFirst = (matches: (check: CheckResult) => boolean): boolean =>
      matches(result) && !settled.some((earlier) => matches(earlier.result));
    const opening = [judged.why, checker === "selected" && likelyCause(applied, run)];
    const clauses = [
      excuse?.replaces !== true && opening.filter(Boolean).join(". "),
      isFirst(isMissedRecovery) && lateGuestNote(run),
      excuse?.why ?? (result.verdict === "fail" && lateJobNote(run)),
      isFirst(isStuck) && healNote(run),
    ];
    settled.push({ checker, result: { ...result, why: clauses.filter(Boolean).join("; ") } });
  }
  return settled;
}

/** Of the four questions, only the last two concern a gate. */
export function settleGate(gate: GateResult, run: Measured): GateResult {
  if (gate.verdict !== "fail") return gate;
  const excuse = excuseFor(gate, GATE_CONCERNS[gate.gate], run);
  const why = [gate.why, excuse?.why ?? lateJobNote(run)].filter(Boolean).join("; ");
  return { ...gate, why, ...(excuse?.code && { verdict: "unknown", excuse: excuse.code }) };
}

export function isStuck(check: CheckResult): boolean {
  return check.verdict === "fail" && isAboutRecovery(check);
}

function isMissedRecovery({ name, verdict, excuse, concern }: CheckResult): boolean {
  const hasFailed = verdict === "fail" || excuse !== undefined;
  return hasFailed && concern !== "data" && (name === "recovery" || name === "convergence");
}

/** What stands in for a check that did not see the workload's data. Undefined if it applies. */
function withdrawn(
  { checker, result: { name, verdict, isSkipped } }: Finding,
  findings: readonly Finding[],
  { plan, setup, all = [] }: Measured,
): RawResult | undefined {
  if (checker === "workload" && verdict === "pass" && isSkipped !== true) {
    const why = "none of the workload's operations succeeded";
    const hasSuccess = ownOperationsIn(all).some(({ end }) => end.kind === "ok");
    return hasSuccess ? undefined : { name, verdict: "unknown", why };
  }
  if (checker !== "selected" || (name !== "linearizability" && name !== "durability")) return;
  if (setup.data === "none") return notJudged(name, "an HTTP workload checks no data");
  if (setup.data === "ids") {
    if (name === "linearizability") return notJudged(name, "a request file reads only at the end");
    if (all.some(({ f }) => f === "ping"))
      return notJudged(name, "the file has no request named read");
    const reads = readsOf(all.filter(isKeyValue));
    const hasOnlyInvariants =
      reads.length > 0 && reads.every(({ by, totals }) => by === "invariant" && !totals);
    return hasOnlyInvariants ? notJudged(name, "no read follows a single write") : undefined;
  }
  if (!setup.canWrite) return notJudged(name, "only the workload's own checkers saw its data");
  if (name !== "durability" || verdict !== "pass" || !isModulePath(plan.workload.name)) return;
  const failed = findings.find((it) => it.checker === "workload" && it.result.verdict === "fail");
  if (failed === undefined || all.every(({ workload }) => workload === undefined)) return;
  return notJudged(name, `it sees only the probe's writes; see the check ${failed.result.name}`);
}

/** Inverts a check that `expect.violations` names. An `unknown` one stays so: it showed nothing. */
export function expectingViolation(
  check: CheckResult,
  expected: readonly string[] = [],
): CheckResult {
  const { name, verdict, why } = check;
  if (!expected.includes(name) || verdict === "unknown") return check;
  return verdict === "fail"
    ? { name, verdict: "pass", code: "violated-as-expected", why: `violated as expected: ${why}` }
    : {
        name,
        verdict: "fail",
        concern: "outcome",
        why: `a violation was expected, but the check held: ${why}`,
      };
}
