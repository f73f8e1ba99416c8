/**
 * Checkers that an adapter, a suite or a workload adds. They run once, when the run ends, and their
 * results become events. A stored run can therefore be checked again without their code.
 */

import { type Checker, findingOf, runChecker } from "../../harness/check/checker.ts";
import { allOperationsOf } from "../../harness/check/shared/operations.ts";
import { concerns, linesOfVm } from "../../harness/record/by-vm.ts";
import type { HistoryLine, RunEvent } from "../../harness/record/types.ts";
import { isModulePath } from "../../harness/support/user-module.ts";
import { systemOf } from "../../harness/systems/registry.ts";
import { findWorkload } from "../../harness/workload/registry.ts";
import type { Plan } from "../plan/plan.ts";
import { inputOf } from "./verdict/workload.ts";

/** Runs those of `checkers` that the plan names, and returns their results as events. */
export function runCustomCheckers(
  checkers: readonly Checker[],
  { checks, topology }: Plan,
  record: { readonly lines: readonly HistoryLine[]; readonly events: readonly RunEvent[] },
): readonly RunEvent[] {
  const { lines, events } = record;
  const at = events.at(-1)?.at ?? 0;
  return checkers
    .filter(({ name }) => checks.includes(name))
    .map((checker) => {
      // Each gets a copy, so that it cannot change what the other checkers read.
      const input = () =>
        structuredClone({
          operations: allOperationsOf(lines),
          events,
          options: topology.options ?? {},
        });
      const { name, verdict, why } = runChecker(
        { name: checker.name, check: () => findingOf(checker, input()) },
        null,
      );
      return { at, source: "harness", what: "check", name, verdict, why };
    });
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
      const { name, verdict, why } = runChecker(
        checker,
        inputOf(plan, seen.operations, seen.events),
      );
      return { ...head, name, verdict, why, ...(vm === undefined ? {} : { vm }) };
    }),
  );
}
