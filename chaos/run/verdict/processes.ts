/** Checks that no process ended by itself. */
import { INVARIANT_STATUS } from "../../../harness/check/invariants.ts";
import type { CheckResult } from "../../../harness/record/types.ts";
import type { ProcessExit } from "../../../harness/rig/rig.ts";
import { faultOf } from "../../faults/registry.ts";
import { namesIn } from "../../faults/target.ts";
import { nameOfStep } from "../../plan/steps.ts";
import type { Evidence } from "./evidence.ts";

/** Whether a fault explains the exit, as when a host starts on a disk that the fault broke. */
function isDueToFault({ status, process }: ProcessExit, { injected }: Evidence): boolean {
  return injected.some(
    ({ step, target }) =>
      namesIn(target).includes(process) && faultOf(nameOfStep(step))?.exitStatus === status,
  );
}

/**
 * Fails on any unrequested exit, even a clean one.
 * @param by with `areRulesChecked`, exits on a violation are left to the `invariants` check
 */
export function checkProcesses(
  evidence: Evidence,
  by: { readonly areRulesChecked: boolean },
): CheckResult {
  const name = "processes";
  const exits = evidence.exits.filter((exit) => !isDueToFault(exit, evidence));
  const unexpected = exits.filter(
    ({ expected, status }) => !expected && !(by.areRulesChecked && status === INVARIANT_STATUS),
  );
  const reasons = unexpected.map(({ process, status, signal }) => {
    return `${process} ended with ${signal ?? `status ${status}`}`;
  });
  if (reasons.length > 0)
    return { name, verdict: "fail", why: `unexpected exit: ${reasons.join("; ")}` };
  return { name, verdict: "pass", why: `${exits.length} exited, all as expected` };
}
