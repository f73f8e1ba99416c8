/** Tells the measurement of redundancy when each fault of a plan stopped something. */
import { type FaultInstant, healedAt } from "../../../harness/check/events.ts";
import type { Failure, FaultEffect } from "../../../harness/check/recovery/redundancy.ts";
import { failoverMsOf, systemOf } from "../../../harness/systems/registry.ts";
import { onlySlows } from "../../faults/registry.ts";
import { isFaultStep } from "../../plan/steps.ts";
import type { Evidence } from "./evidence.ts";

const LINK_CUTS = ["refuse-link", "blackhole-link", "jam-link"];

export function effectOf(fault: FaultInstant, evidence: Evidence): FaultEffect {
  const { plan, events, watchedTo } = evidence;
  const { at } = fault;
  const step = plan.steps[(fault.stepNumber ?? 0) - 1];
  const spec = step !== undefined && isFaultStep(step) ? step : undefined;
  if (spec !== undefined && onlySlows(spec)) return { failures: [], isRecurring: true };
  const failoverUs = 1_000 * failoverMsOf(plan.topology);
  const healed = healedAt(fault, events);
  if (spec?.fault === "flap-link") {
    const failures: Failure[] = [];
    const cycleUs = 1_000 * (spec.downMs + spec.upMs);
    for (let down = at; down < Math.min(healed, watchedTo ?? at); down += cycleUs)
      failures.push({ at: down, dueBy: down, possibleUntil: down + 1_000 * spec.downMs });
    return { failures, isRecurring: true };
  }
  const { services } = systemOf(plan.topology).topology(plan.topology);
  const isCut = LINK_CUTS.includes(fault.fault);
  // A frozen or restarted process shows its failure only once it runs again.
  const possibleUntil = isCut ? healed : healed + failoverUs;
  // Without the only quorum service a host cannot take over, however late it notices that.
  const channels: readonly string[] = (spec && "channels" in spec && spec.channels) || [];
  const hitsQuorum = isCut ? channels.includes("quorum") : services.includes(fault.target);
  const dueBy = Math.max(at + failoverUs, hitsQuorum && services.length === 1 ? possibleUntil : at);
  return { failures: [{ at, dueBy, possibleUntil }], isRecurring: isCut };
}
