/** A run with several VMs is checked once for each VM. This merges those results into one. */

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
  const deciding = all.filter((check) => check.verdict === verdict);
  // A pass with a code, such as an expected violation, must not vanish behind a plain one.
  const coded = verdict === "pass" ? deciding.find(({ code }) => code !== undefined) : undefined;
  const first = coded ?? deciding[0];
  if (first === undefined) throw new TypeError("there is no check to merge");
  const others = deciding.filter((check) => check !== first);
  const { vm, cycle: _cycle, ...merged } = first;
  const { name, why } = merged;
  if (SHARED.includes(name) && all.every((check) => check.why === why)) return merged;
  if (others.length === 0) return { ...merged, why: `${vm}: ${why}` };
  const judged = all.length === results.length ? "all" : `${all.length} of`;
  if (verdict === "pass")
    return { ...merged, why: `${judged} ${results.length} VMs; ${vm}: ${why}` };
  return { ...merged, why: `${vm}: ${why} (also ${others.map((other) => other.vm).join(", ")})` };
}
