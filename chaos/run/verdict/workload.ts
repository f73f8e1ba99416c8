/**
 * The workload's part of a verdict. Runs the workload's own checkers, and skips the built-in data
 * checks that cannot see its data. The probe is the client that writes its own keys at a fixed
 * rate, beside the workload, to measure downtime.
 */

import { type Checker, runChecker } from "../../../harness/check/checker.ts";
import { ofUser } from "../../../harness/check/concerns.ts";
import type { AcknowledgedWrite } from "../../../harness/check/durability/read-back.ts";
import { checkRequestFile } from "../../../harness/check/durability/request-file.ts";
import {
  type AnyOperation,
  allOperationsOf,
  isKeyValue,
} from "../../../harness/check/operations.ts";
import { guardChecker, notJudged } from "../../../harness/check/verdict.ts";
import { isEvent } from "../../../harness/record/events.ts";
import {
  ABORTED,
  type CheckResult,
  type HistoryLine,
  type RunEvent,
} from "../../../harness/record/types.ts";
import { isModulePath } from "../../../harness/support/user-module.ts";
import type { Plan } from "../../plan/plan.ts";
import type { Evidence } from "./evidence.ts";
import type { OwnCheckers } from "./setup.ts";

type Run = Pick<Evidence, "plan" | "setup"> & { readonly checkers: OwnCheckers };

interface Seen {
  readonly operations: readonly AnyOperation[];
  readonly events: readonly RunEvent[];
}

/** A history that cannot be read has no operations, and a check that says why. */
export function readOperations(lines: readonly HistoryLine[]): {
  readonly all: readonly AnyOperation[];
  readonly problems: readonly CheckResult[];
} {
  const { figures, check } = guardChecker("history", () => {
    return {
      all: allOperationsOf(lines),
      check: { name: "history", verdict: "pass", why: "" } as const,
    };
  });
  return figures === null ? { all: [], problems: [check] } : { all: figures.all, problems: [] };
}

/** Drops a workload's own operations that a disaster undid. The probe's stay, to identify its keys. */
export function withoutGivenUp(
  all: readonly AnyOperation[],
  surviving: readonly AnyOperation[] | undefined,
): readonly AnyOperation[] {
  if (surviving === undefined) return all;
  return [...all.filter(isKeyValue), ...surviving.filter((operation) => !isKeyValue(operation))];
}

/** @param hasSplit a split brain occurred that the plan allows, so each side had its own data */
export function checkWorkload(
  { plan, setup, checkers }: Run,
  seen: Seen,
  hasSplit: boolean,
): readonly CheckResult[] {
  const { workload = "reference" } = plan.workload.spec;
  if (setup.data === "ids")
    return checkRequestFile(seen.operations.filter(isKeyValue), seen.events);
  const results: readonly CheckResult[] = isModulePath(workload)
    ? seen.events
        .filter((event) => isEvent(event, "workload-check"))
        .map(({ name, verdict, why }) => ofUser({ name, verdict, why }))
    : checkers.workload.map((checker) => resultOf(checker, plan, seen));
  if (hasSplit) return results.map(({ name }) => notJudged(name, "the run had a split brain"));
  if (results.length > 0 || seen.operations.every((operation) => operation.workload === undefined))
    return results;
  return [{ name: "workload", verdict: "unknown", why: `no checker of ${workload} has run` }];
}

export function resultOf(checker: Checker, { workload }: Plan, seen: Seen): CheckResult {
  // The probe's keys are also read back and deleted, in other roles.
  const probed = new Set(seen.operations.flatMap(({ role, key }) => (role === "probe" ? key : [])));
  const operations = seen.operations.filter(
    ({ f, key, workload: owner }) => owner !== undefined || (f !== "ping" && !probed.has(key)),
  );
  const result = runChecker(checker, { ...seen, operations, options: workload.spec.options ?? {} });
  if (result.verdict !== "pass" || operations.some(({ end }) => end.kind === "ok")) return result;
  return { ...result, verdict: "unknown", why: "none of the workload's operations succeeded" };
}

/** Withdraws a check of data that did not see the workload's data. */
export function unlessWithoutData(run: Run, seen: Seen, check: CheckResult): CheckResult {
  const { data, canWrite } = run.setup;
  const hasData = data !== "none" && canWrite;
  if (data === "ids") return ofIds(seen, check);
  if (check.name === "durability" && check.verdict === "pass" && hasData)
    return besideOwnCheckers(run, seen, check);
  if (hasData) return check;
  const why =
    data === "none"
      ? "an HTTP workload checks no data"
      : "only the workload's own checkers saw its data";
  if (check.name === "linearizability" || check.name === "durability")
    return notJudged(check.name, why);
  return check;
}

/** For a request file, a `.http` workload that writes unique ids and may read them back. */
function ofIds({ operations }: Seen, check: CheckResult): CheckResult {
  const { name } = check;
  if (name === "linearizability") return notJudged(name, "a request file reads only at the end");
  if (name !== "durability" || operations.every(({ f }) => f !== "ping")) return check;
  return notJudged(name, "the file has no request named read");
}

/** Withdraws a durability pass, which covers only the probe's keys, if a workload check failed. */
function besideOwnCheckers(run: Run, seen: Seen, check: CheckResult): CheckResult {
  const hasOwnData = seen.operations.some(({ workload }) => workload !== undefined);
  if (!hasOwnData || !isModulePath(run.plan.workload.name)) return check;
  const failed = checkWorkload(run, seen, false).find(({ verdict }) => verdict === "fail");
  if (failed === undefined) return check;
  return notJudged(check.name, `it sees only the probe's writes; see the check ${failed.name}`);
}

/**
 * The writes that the durability check must account for. That check requires half of them to be
 * checkable by the final reads, which the default workloads ensure. A user-chosen or random load
 * may overwrite keys as often as it likes: linearizability covers those writes.
 */
export function accountedWrites(
  { plan, setup }: Evidence,
  writes: readonly AcknowledgedWrite[],
): readonly AcknowledgedWrite[] {
  const { spec } = plan.workload;
  if ((spec.workload ?? spec.rate) === undefined && !setup.isRandomOnServer) return writes;
  return writes.filter(
    ({ operation, outcome }) => operation.role === "probe" || outcome.kind !== "unchecked",
  );
}

/** False for an operation that was served but declined, which is no sign of an outage. */
export function isUndeclined({ end }: AnyOperation): boolean {
  return end.kind !== "fail" || !end.error.startsWith(ABORTED);
}
