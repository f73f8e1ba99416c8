/** Which processes and links each injected fault impaired, and for how long. */

import { healedAt } from "../../../harness/check/events.ts";
import { eventsNamed } from "../../../harness/record/events.ts";
import type { Micros } from "../../../harness/record/types.ts";
import type { Impairment } from "../../../harness/rig/definition.ts";
import { systemOf } from "../../../harness/systems/registry.ts";
import { impairedByCustom } from "../../faults/custom.ts";
import { faultOf } from "../../faults/registry.ts";
import type { Places } from "../../faults/target.ts";
import { scopeOfCommand } from "../../faults/vm-target.ts";
import { nameOfStep } from "../../plan/steps.ts";
import type { Evidence } from "./evidence.ts";

/** With slower flushes, a boot or a write can outlast the limits of `liveness`. */
const TOLERABLE_FLUSH_MS = 200;

export function impairmentsOf({ plan, injected, events, vm }: Evidence): readonly Impairment[] {
  const topology = systemOf(plan.topology).topology(plan.topology);
  const places: Places = {
    topology: { ...topology, quorumSite: plan.topology.quorumSite },
    resolve: (name) => name,
  };
  return injected.flatMap(({ step, target, at }) => {
    const fault = nameOfStep(step);
    const definition = faultOf(fault);
    // A fault inside another VM excuses no outage of this one.
    const isInsideVm = (definition ?? scopeOfCommand(fault)).vm === "one";
    if (vm !== undefined && step.vm !== vm && isInsideVm) return [];
    // A target reads like "a" or "a (alink, mgmt)".
    const [on = target] = target.split(" (");
    const parts =
      definition?.impairs({ ...step, on }, places) ?? impairedByCustom({ ...step, on }, places);
    const { damage, isPowerLoss = false, unnoticedMs = 0 } = definition ?? {};
    const healed = healedAt({ fault, target, at }, events);
    const to = damage === undefined ? healed : redundantAfter(healed, events);
    const isTolerable =
      "slowMs" in step && step.how === "slow" && Number(step.slowMs) <= TOLERABLE_FLUSH_MS;
    return { fault, parts, isTolerable, from: at, to, isPowerLoss, unnoticedMs };
  });
}

function redundantAfter(from: Micros, events: Evidence["events"]): Micros {
  const duplex = eventsNamed(events, "state").find(
    (event) => event.at > from && event.derived === "duplex",
  );
  return duplex?.at ?? Number.POSITIVE_INFINITY;
}
