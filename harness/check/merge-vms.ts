import type { CheckResult } from "../record/types.ts";
import { composeVerdict } from "./verdict.ts";

export interface VmCheck extends CheckResult {
  readonly vm: string;
}

/** Checks of the run as a whole. They normally read the same for every VM. */
const SHARED = ["faults", "convergence", "processes"];

/** Combines the results of one check for several VMs. The worst decides and gives the reason. */
export function mergeVmChecks(all: readonly VmCheck[]): CheckResult {
  const verdict = composeVerdict(all);
  const [first, ...others] = all.filter((check) => check.verdict === verdict);
  if (first === undefined) throw new TypeError("there is no check to merge");
  const { name, vm, why } = first;
  if (SHARED.includes(name) && all.every((check) => check.why === why))
    return { name, verdict, why };
  if (others.length === 0) return { name, verdict, why: `${vm}: ${why}` };
  if (verdict === "pass") return { name, verdict, why: `all ${all.length} VMs; ${vm}: ${why}` };
  return { name, verdict, why: `${vm}: ${why} (also ${others.map((it) => it.vm).join(", ")})` };
}
