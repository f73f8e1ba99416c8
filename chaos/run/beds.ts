import type { StartContext } from "../../harness/rig/definition.ts";
import { startSystem } from "../../harness/systems/registry.ts";
import type { BedName } from "../plan/choices.ts";
import type { StartBed } from "./run.ts";

export function bedStarter(
  bed: BedName,
  { env, hostCommand }: Pick<StartContext, "env" | "hostCommand">,
): StartBed {
  return (spec, { plan, ...run }) => {
    const { probePeriodMs } = plan.workload;
    return startSystem(bed, spec, { ...run, env, hostCommand, probePeriodMs });
  };
}
