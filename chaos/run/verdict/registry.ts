/**
 * Lists every checker of a run, in the order in which the verdict shows them. `checkersFor` inserts
 * the checkers of the system under test. Only those with `isSafety` apply to an unfinished run.
 * No checker sees another's result.
 */

import type { RunChecker } from "../../../harness/check/checker.ts";
import { checkIdleClients } from "../../../harness/check/clients/idle-clients.ts";
import { checkReplies } from "../../../harness/check/clients/replies.ts";
import { ofUser } from "../../../harness/check/concerns.ts";
import { checkInvariants } from "../../../harness/check/invariants.ts";
import { checkerOf } from "../../../harness/check/registry.ts";
import { checkApplication } from "../../../harness/check/services/stability.ts";
import { countOperations } from "../../../harness/check/shared/operations.ts";
import { runGuarded } from "../../../harness/check/verdict.ts";
import type { CheckResult, RunEvent } from "../../../harness/record/types.ts";
import type { Plan } from "../../plan/plan.ts";
import { checkEachFailover, checkExpectations } from "./expectations.ts";
import type { Facts } from "./facts.ts";
import { checkOwnCalls } from "./gates.ts";
import { checkProcesses } from "./processes.ts";
import { checkConvergence, checkFaults, checkUnfinishedWrites } from "./steps.ts";
import { violationIn } from "./stopped.ts";
import { checkIds, checkWorkload, isUndeclined } from "./workload.ts";

const REGISTRY: readonly RunChecker<Facts>[] = [
  { name: "selected", isSafety: true, check: checkSelected },
  { name: "violation", check: checkUnselectedViolation },
  { name: "system", isSafety: true, check: ({ ofSystem }) => ofSystem.checks },
  { name: "application", check: ({ events }) => checkApplication(events) },
  { name: "request-file", isSafety: true, check: checkIds },
  { name: "workload", isSafety: true, check: checkWorkload },
  { name: "custom", check: ({ plan, events }) => customChecksIn(plan, events) },
  {
    name: "divergence-at-end",
    check: ({ plan, auditAtEnd }) =>
      auditAtEnd !== null && plan.checks.includes("divergence") ? auditAtEnd.check : [],
  },
  {
    name: "expectations",
    check: ({ plan: { bed, expect, failovers }, events, injected, figures: { recovery }, all }) => {
      const operations = countOperations(all.filter(isUndeclined));
      const check = failovers === undefined ? checkExpectations : checkEachFailover;
      return check({ bed, expect, events, faults: injected, recovery, operations });
    },
  },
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
export function checkersFor({ own, isUnfinished }: Facts): readonly RunChecker<Facts>[] {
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

/** Runs the selectable checkers that the plan names. */
function checkSelected(facts: Facts): readonly CheckResult[] {
  const { plan, own, isUnfinished } = facts;
  return plan.checks
    .flatMap((name) => checkerOf(name) ?? [])
    .filter(({ isSafety }) => !isUnfinished || isSafety === true)
    .flatMap(({ name, check: shared }) => {
      const missing = { name, verdict: "unknown", why: "the system has no such checker" } as const;
      const check = own?.selectable[name] ?? (() => shared?.(facts) ?? missing);
      return runGuarded(name, check).map((result) => ({ ...result, name }));
    });
}

/** A broken invariant stops the simulator, so it counts even if the plan does not select them. */
function checkUnselectedViolation({ plan, events }: Facts): readonly CheckResult[] {
  const isBroken = violationIn({ events }) !== undefined;
  return isBroken && !plan.checks.includes("invariants") ? [checkInvariants(events)] : [];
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
