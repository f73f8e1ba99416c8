/**
 * Starts a plan's system on a test bed: the simulator, local processes or containers. `bedStarter`
 * derives from the plan's steps what the bed must provide: block devices for disk faults, clocks
 * that can jump, or a proxy that models packet loss.
 */
import { preferringEmbedded } from "../../harness/bed/proxy/find-proxy.ts";
import type { DeviceNeeds, StartContext } from "../../harness/rig/definition.ts";
import { startSystem, systemOf } from "../../harness/systems/registry.ts";
import { faultOf } from "../faults/registry.ts";
import type { BedName } from "../plan/choices.ts";
import type { Plan } from "../plan/plan.ts";
import { nameOfStep } from "../plan/steps.ts";
import type { StartBed } from "./run.ts";

export function bedStarter(
  bed: BedName,
  given: Pick<
    StartContext,
    "env" | "hostCommand" | "ssh" | "mayBreakDisks" | "spare" | "startApplication" | "loadOfGuest"
  >,
): StartBed {
  return (spec, { plan, ...run }) => {
    const { probePeriodMs } = plan.workload;
    // For packet loss, a written plan gets the proxy that models TCP. A random plan (`swarm`) only
    // needs stalls.
    const isLossy = plan.steps.some((step) => "lossPercent" in step && (step.lossPercent ?? 0) > 0);
    const env =
      (bed === "local" || bed === "ssh") && isLossy && !plan.swarm
        ? preferringEmbedded(given.env)
        : given.env;
    const hasJumps = plan.steps.some((step) => nameOfStep(step) === "jump-clock");
    const clockJumps = hasJumps ? (plan.swarm ? "wanted" : "needed") : undefined;
    const needs = { ...diskNeedsOf(plan), clockJumps } as const;
    return startSystem(bed, spec, { ...run, ...given, env, ...needs, probePeriodMs });
  };
}

/** @throws HarnessError if the plan needs block devices that it cannot have on this machine */
export function requireDevices(plan: Plan, env: StartContext["env"]): void {
  const { diskFaults = [] } = diskNeedsOf(plan);
  systemOf(plan.topology).servers?.requireDevices?.(plan.topology, { env, diskFaults });
}

function diskNeedsOf({ steps, swarm }: Plan): Omit<DeviceNeeds, "env"> {
  const diskSteps = steps
    .map((step) => ({ fault: nameOfStep(step), on: ("on" in step && step.on) || "all" }))
    .filter(({ fault }) => faultOf(fault)?.usesDevice);
  const diskFaults = diskSteps.map(({ fault }) => fault);
  // A random plan skips the steps that this machine cannot take.
  return swarm ? { mayBreakDisks: diskFaults.length > 0 } : { diskFaults, diskSteps };
}
