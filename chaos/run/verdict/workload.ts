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
import { concerns, linesOfVm } from "../../../harness/record/by-vm.ts";
import { isEvent } from "../../../harness/record/events.ts";
import {
  ABORTED,
  type CheckResult,
  type HistoryLine,
  type RunEvent,
} from "../../../harness/record/types.ts";
import { isModulePath } from "../../../harness/support/user-module.ts";
import { operationsOfSystem, systemOf } from "../../../harness/systems/registry.ts";
import { findWorkload } from "../../../harness/workload/registry.ts";
import { traitsOf } from "../../../harness/workload/traits.ts";
import type { Plan } from "../../plan/plan.ts";
import { isRandomOnServer } from "./promises.ts";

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

/**
 * Runs the checkers of a user's workload, for each VM, and returns their results as events. A
 * stored run can then be checked again without their code.
 */
export function runWorkloadCheckers(
  plan: Plan,
  {
    lines,
    events,
  }: { readonly lines: readonly HistoryLine[]; readonly events: readonly RunEvent[] },
): readonly RunEvent[] {
  const { workload = "" } = plan.workload.spec;
  const checkers = isModulePath(workload) ? (findWorkload(workload)?.checkers ?? []) : [];
  const head = { at: events.at(-1)?.at ?? 0, source: "harness", what: "workload-check" } as const;
  const { vms = [undefined] } = systemOf(plan.topology).topology(plan.topology);
  return vms.flatMap((vm) =>
    checkers.map((checker): RunEvent => {
      // Each gets a copy, so that it cannot change what the other checkers read.
      const seen = structuredClone({
        operations: allOperationsOf(vm === undefined ? lines : [...linesOfVm(lines, vm)]),
        events: events.filter((event) => vm === undefined || concerns(event, vm)),
      });
      const { name, verdict, why } = resultOf(checker, plan, seen);
      return { ...head, name, verdict, why, ...(vm === undefined ? {} : { vm }) };
    }),
  );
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
export function checkWorkload(plan: Plan, seen: Seen, hasSplit: boolean): readonly CheckResult[] {
  const { workload = "reference" } = plan.workload.spec;
  if (traitsOf(workload).data === "ids")
    return checkRequestFile(seen.operations.filter(isKeyValue), seen.events);
  const results: readonly CheckResult[] = isModulePath(workload)
    ? seen.events
        .filter((event) => isEvent(event, "workload-check"))
        .map(({ name, verdict, why }) => ofUser({ name, verdict, why }))
    : (findWorkload(workload)?.checkers ?? []).map((checker) => resultOf(checker, plan, seen));
  if (hasSplit) return results.map(({ name }) => notJudged(name, "the run had a split brain"));
  if (results.length > 0 || seen.operations.every((operation) => operation.workload === undefined))
    return results;
  return [{ name: "workload", verdict: "unknown", why: `no checker of ${workload} has run` }];
}

function resultOf(checker: Checker, { workload }: Plan, seen: Seen): CheckResult {
  // The probe's keys are also read back and deleted, in other roles.
  const probed = new Set(seen.operations.flatMap(({ role, key }) => (role === "probe" ? key : [])));
  const operations = seen.operations.filter(
    ({ f, key, workload: owner }) => owner !== undefined || (f !== "ping" && !probed.has(key)),
  );
  const result = runChecker(checker, { ...seen, operations, options: workload.spec.options ?? {} });
  if (result.verdict !== "pass" || operations.some(({ end }) => end.kind === "ok")) return result;
  return { ...result, verdict: "unknown", why: "none of the workload's operations succeeded" };
}

/** Whether the probe writes keys. If not, it only sends requests, and leaves no data to check. */
function hasData({ workload, topology }: Plan): boolean {
  return (
    traitsOf(workload.name).data !== "none" &&
    (operationsOfSystem(topology)?.includes("write") ?? true)
  );
}

/** Withdraws a check of data that did not see the workload's data. */
export function unlessWithoutData(plan: Plan, seen: Seen, check: CheckResult): CheckResult {
  const { data } = traitsOf(plan.workload.name);
  if (data === "ids") return ofIds(seen, check);
  if (check.name === "durability" && check.verdict === "pass" && hasData(plan))
    return besideOwnCheckers(plan, seen, check);
  if (hasData(plan)) return check;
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
function besideOwnCheckers(plan: Plan, seen: Seen, check: CheckResult): CheckResult {
  const hasOwnData = seen.operations.some(({ workload }) => workload !== undefined);
  if (!hasOwnData || !isModulePath(plan.workload.name)) return check;
  const failed = checkWorkload(plan, seen, false).find(({ verdict }) => verdict === "fail");
  if (failed === undefined) return check;
  return notJudged(check.name, `it sees only the probe's writes; see the check ${failed.name}`);
}

/**
 * The writes that the durability check must account for. That check requires half of them to be
 * checkable by the final reads, which the default workloads ensure. A user-chosen or random load
 * may overwrite keys as often as it likes: linearizability covers those writes.
 */
export function accountedWrites(
  plan: Plan,
  writes: readonly AcknowledgedWrite[],
): readonly AcknowledgedWrite[] {
  const { spec } = plan.workload;
  if ((spec.workload ?? spec.rate) === undefined && !isRandomOnServer(plan)) return writes;
  return writes.filter(
    ({ operation, outcome }) => operation.role === "probe" || outcome.kind !== "unchecked",
  );
}

/** False for an operation that was served but declined, which is no sign of an outage. */
export function isUndeclined({ end }: AnyOperation): boolean {
  return end.kind !== "fail" || !end.error.startsWith(ABORTED);
}
