/** The workload's part of a verdict. */

import { type CheckerInput, runChecker } from "../../../harness/check/checker.ts";
import { ofUser } from "../../../harness/check/concerns.ts";
import { checkRequestFile } from "../../../harness/check/durability/request-file.ts";
import { type AnyOperation, isKeyValue } from "../../../harness/check/shared/operations.ts";
import { notJudged } from "../../../harness/check/verdict.ts";
import { eventsNamed } from "../../../harness/record/events.ts";
import { ABORTED, type CheckResult, type RunEvent } from "../../../harness/record/types.ts";
import { isModulePath } from "../../../harness/support/user-module.ts";
import type { Plan } from "../../plan/plan.ts";
import type { Facts } from "./facts.ts";

/** Drops a workload's own operations that a disaster undid. The probe's stay, to identify its keys. */
function withoutGivenUp({ all, own }: Facts): readonly AnyOperation[] {
  if (own?.surviving === undefined) return all;
  return [...all.filter(isKeyValue), ...own.surviving.filter((it) => !isKeyValue(it))];
}

/** For a request file, a `.http` workload that writes unique ids and may read them back. */
export function checkIds({ setup, surviving, events }: Facts): readonly CheckResult[] {
  return setup.data === "ids" ? checkRequestFile(surviving, events) : [];
}

export function checkWorkload(facts: Facts): readonly CheckResult[] {
  const { plan, setup, checkers, events, own } = facts;
  const { workload = "reference" } = plan.workload.spec;
  if (setup.data === "ids") return [];
  const operations = withoutGivenUp(facts);
  const results: readonly CheckResult[] = isModulePath(workload)
    ? eventsNamed(events, "workload-check").map(({ name = "", verdict = "unknown", why = "" }) =>
        ofUser({ name, verdict, why }),
      )
    : checkers.workload.map((checker) => runChecker(checker, inputOf(plan, operations, events)));
  // After a split brain that the plan allows, each side had its own data.
  if (own?.durabilityBySide !== undefined)
    return results.map(({ name }) => notJudged(name, "the run had a split brain"));
  if (results.length > 0 || operations.every((operation) => operation.workload === undefined))
    return results;
  return [{ name: "workload", verdict: "unknown", why: `no checker of ${workload} has run` }];
}

/** What a workload's checker gets. */
export function inputOf(
  { workload }: Plan,
  all: readonly AnyOperation[],
  events: readonly RunEvent[],
): CheckerInput {
  return { operations: ownOperationsIn(all), events, options: workload.spec.options ?? {} };
}

/** Leaves out the probe's keys, which are also read back and deleted in other roles. */
export function ownOperationsIn(all: readonly AnyOperation[]): readonly AnyOperation[] {
  const probed = new Set(all.flatMap(({ role, key }) => (role === "probe" ? key : [])));
  return all.filter(
    ({ f, key, workload }) => workload !== undefined || (f !== "ping" && !probed.has(key)),
  );
}

/** False for an operation that was served but declined, which is no sign of an outage. */
export function isUndeclined({ end }: AnyOperation): boolean {
  return end.kind !== "fail" || !end.error.startsWith(ABORTED);
}
