/**
 * Lists every checker of a run, in the order in which the verdict shows them. `checkersFor` inserts
 * the checkers of the system under test. Only those with `isSafety` apply to an unfinished run.
 */

import type { RunChecker } from "../../../harness/check/checker.ts";
import { GATE_CONCERNS, ofUser } from "../../../harness/check/concerns.ts";
import { checkIdleClients } from "../../../harness/check/idle-clients.ts";
import { checkInvariants } from "../../../harness/check/invariants.ts";
import { countOperations } from "../../../harness/check/operations.ts";
import { checkerOf } from "../../../harness/check/registry.ts";
import { checkReplies } from "../../../harness/check/replies.ts";
import { runGuarded } from "../../../harness/check/verdict.ts";
import type { CheckResult, GateResult, RunEvent } from "../../../harness/record/types.ts";
import type { Plan } from "../../plan/plan.ts";
import { withCause } from "./causes.ts";
import { emulatorIn } from "./disturbances.ts";
import { excused } from "./excuses.ts";
import { checkExpectations } from "./expectations.ts";
import type { Facts } from "./facts.ts";
import { checkGates, checkOwnCalls, gatesOfRun } from "./gates.ts";
import { checkProcesses } from "./processes.ts";
import { checkConvergence, checkFaults, checkUnfinishedWrites } from "./steps.ts";
import { checkWorkload, isUndeclined, unlessWithoutData, withoutGivenUp } from "./workload.ts";

export interface CheckInput extends Facts {
  /** The results of the checkers before this one. */
  readonly earlier: readonly CheckResult[];
  /** The results of the guest's and the system's `check`. */
  readonly ofSystem: readonly CheckResult[];
}

const REGISTRY: readonly RunChecker<CheckInput>[] = [
  { name: "selected", isSafety: true, check: checkSelected },
  { name: "violation", check: checkUnselectedViolation },
  { name: "system", isSafety: true, check: ({ ofSystem }) => ofSystem },
  {
    name: "workload",
    isSafety: true,
    check: ({ plan, setup, checkers, all, events, own }) =>
      checkWorkload(
        { plan, setup, checkers },
        { operations: withoutGivenUp(all, own?.surviving), events },
        own?.durabilityBySide !== undefined,
      ),
  },
  {
    name: "custom",
    check: ({ plan, events }) =>
      customChecksIn(plan, events).map((check) =>
        expectingViolation(check, plan.expect.violations),
      ),
  },
  {
    name: "divergence-at-end",
    check: ({ plan, auditAtEnd }) =>
      auditAtEnd !== null && plan.checks.includes("divergence") ? auditAtEnd.check : [],
  },
  {
    name: "expectations",
    check: (facts) => {
      const { plan, events, injected, figures, calmGapMs, all } = facts;
      const operations = countOperations(all.filter(isUndeclined));
      return checkExpectations({
        bed: plan.bed,
        expect: plan.expect,
        events,
        faults: injected,
        recovery: figures.recovery,
        emulator: emulatorIn(facts),
        calmGapMs,
        operations,
      });
    },
  },
  { name: "gates", check: (facts) => checkGates(gatesOf(facts, facts.earlier)) },
  { name: "own-calls", check: ({ figures }) => checkOwnCalls(figures) },
  { name: "history", check: ({ problems }) => problems },
  { name: "replies", isSafety: true, check: ({ lines }) => checkReplies(lines) },
  { name: "idle-clients", check: ({ operations, events }) => checkIdleClients(operations, events) },
  { name: "faults", check: checkFaults },
  { name: "unfinished-write", check: (facts) => checkUnfinishedWrites(facts, facts.operations) },
  { name: "convergence", check: checkConvergence },
  {
    name: "processes",
    check: (facts) =>
      checkProcesses(facts, { areRulesChecked: facts.plan.checks.includes("invariants") }),
  },
];

/** The registry with the system's checkers in their places, and only safety ones if unfinished. */
export function checkersFor({ own, isUnfinished }: Facts): readonly RunChecker<CheckInput>[] {
  const added = (own?.checkers ?? []).map((checker) => ({
    ...checker,
    check: () => checker.check(),
  }));
  const placeOf = ({ before }: { readonly before: string }): number =>
    REGISTRY.findIndex(({ name }) => name === before);
  return [
    ...REGISTRY.flatMap((shared, index) => [
      ...added.filter((checker) => placeOf(checker) === index),
      shared,
    ]),
    ...added.filter((checker) => placeOf(checker) === -1),
  ].filter(({ isSafety }) => !isUnfinished || isSafety === true);
}

export function gatesOf(facts: Facts, checks: readonly CheckResult[]): readonly GateResult[] {
  const gates = gatesOfRun(facts.plan, { ...facts.figures, checks }, facts.setup.level);
  return gates.map((gate) => excused(gate, GATE_CONCERNS[gate.gate], facts));
}

/** Runs the selectable checkers that the plan names. */
function checkSelected(facts: Facts): readonly CheckResult[] {
  const { plan, own, isUnfinished } = facts;
  const seen = { operations: facts.all, events: facts.events };
  return plan.checks
    .flatMap((name) => checkerOf(name) ?? [])
    .filter(({ isSafety }) => !isUnfinished || isSafety === true)
    .flatMap(({ name, check: shared }) => {
      const missing = { name, verdict: "unknown", why: "the system has no such checker" } as const;
      const check = own?.selectable[name] ?? (() => shared?.(facts) ?? missing);
      return runGuarded(name, check).map((check) =>
        withCause(unlessWithoutData(facts, seen, { ...check, name }), facts),
      );
    })
    .flatMap((found) => {
      const { violations = [] } = plan.expect;
      // An expected violation may have been still to come.
      const isEarly = isUnfinished && found.verdict === "pass" && violations.includes(found.name);
      return isEarly ? found : expectingViolation(found, violations);
    });
}

/** A broken invariant stops the simulator, so it counts even if the plan does not select them. */
function checkUnselectedViolation({ plan, events }: Facts): readonly CheckResult[] {
  const isBroken = events.some(
    ({ source, what }) => source === "invariant" && what === "violation",
  );
  return isBroken && !plan.checks.includes("invariants") ? [checkInvariants(events)] : [];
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

const VERDICTS = ["pass", "fail", "unknown"] as const;

/** The recorded results of the plan's checks that are not built in. A missing one is `unknown`. */
function customChecksIn({ checks }: Plan, events: readonly RunEvent[]): readonly CheckResult[] {
  return checks
    .filter((name) => checkerOf(name) === undefined)
    .map((name) => {
      const event = events.findLast(
        (event) => event.what === "check" && event.source === "harness" && event.name === name,
      );
      const verdict = VERDICTS.find((verdict) => verdict === event?.["verdict"]);
      if (verdict !== undefined) return ofUser({ name, verdict, why: String(event?.["why"]) });
      return { name, verdict: "unknown", why: "the record has no result of this checker" };
    });
}
