/** Decides whether a fault can be aimed: it must take the guest from the host that holds a flush. */
import type { Rig } from "../../../../harness/rig/rig.ts";
import { vmsInTopology } from "../../../../harness/vm/vm-view.ts";
import { faultOf } from "../../../faults/registry.ts";
import { namesIn } from "../../../faults/target.ts";
import { isFaultStep, type PlanStep } from "../../../plan/steps.ts";

/** The active host. Null if the step is to come at a random instant. */
export function hostToAimAt(step: PlanStep, rig: Rig): string | null {
  if (!isFaultStep(step) || step.isAimed !== true) return null;
  if (faultOf(step.fault)?.takesOut === undefined) return null;
  if (rig.watchFlushes === undefined || vmsInTopology(rig.topology).length > 1) return null;
  const active = rig.hosts().find(({ runs }) => runs)?.host;
  if (active === undefined || !rig.isRedundant()) return null;
  const isActive = (word: string): boolean => {
    if (word === "random" || rig.topology.others?.includes(word) === true) return false;
    return word === "all" || rig.resolve(word) === active;
  };
  return namesIn(step.on ?? "all").some(isActive) ? active : null;
}
