import type { CheckResult } from "../record/types.ts";
import { composeVerdict, notJudged } from "./verdict.ts";

export interface VmCheck extends CheckResult {
  readonly vm: string;
}

/** Checks of the run as a whole. They normally read the same for every VM. */
const SHARED = ["faults", "convergence", "processes"];

/** Combines the results of one check for several VMs. The worst decides and gives the reason. */
export function mergeVmChecks(results: readonly VmCheck[]): CheckResult {
  const all = results.filter(({ isSkipped }) => isSkipped !== true);
  const [skipped] = results;
  if (all.length === 0 && skipped !== undefined) return notJudged(skipped.name, skipped.why);
  const verdict = composeVerdict(all);
  const [first, ...others] = all.filter((check) => check.verdict === verdict);
  if (first === undefined) throw new TypeError("there is no check to merge");
  const { name, vm, why } = first;
  if (SHARED.includes(name) && all.every((check) => check.why === why))
    return { name, verdict, why };
  if (others.length === 0) return { name, verdict, why: `${vm}: ${why}` };
  const judged = all.length === results.length ? "all" : `${all.length} of`;
  if (verdict === "pass")
    return { name, verdict, why: `${judged} ${results.length} VMs; ${vm}: ${why}` };
  return { name, verdict, why: `${vm}: ${why} (also ${others.map((it) => it.vm).join(", ")})` };
}
