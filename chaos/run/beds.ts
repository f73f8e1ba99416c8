import type { StartContext } from "../../harness/rig/definition.ts";
import { startSystem } from "../../harness/systems/registry.ts";
import { faultOf } from "../faults/registry.ts";
import type { BedName } from "../plan/choices.ts";
import { nameOfStep } from "../plan/steps.ts";
import type { StartBed } from "./run.ts";

export function bedStarter(
  bed: BedName,
  given: Pick<StartContext, "env" | "hostCommand" | "mayBreakDisks">,
): StartBed {
  return (spec, { plan, ...run }) => {
    const { probePeriodMs } = plan.workload;
    const diskFaults = plan.steps.map(nameOfStep).filter((name) => faultOf(name)?.usesDevice);
    // A random plan skips the steps that this machine cannot take.
    const disks = plan.swarm ? { mayBreakDisks: diskFaults.length > 0 } : { diskFaults };
    return startSystem(bed, spec, { ...run, ...given, ...disks, probePeriodMs });
  };
}
