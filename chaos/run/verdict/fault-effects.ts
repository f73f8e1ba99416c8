/** Tells the measurement of redundancy when each fault of a plan stopped something. */

import type { Failure, FaultEffect } from "../../../harness/check/recovery/redundancy.ts";
import { type FaultInstant, faultsOf, healedAt } from "../../../harness/check/shared/events.ts";
import type { Micros } from "../../../harness/record/types.ts";
import { onlySlows } from "../../faults/registry.ts";
import { isFaultStep } from "../../plan/steps.ts";
import type { Evidence } from "./evidence.ts";

const LINK_CUTS = ["refuse-link", "blackhole-link", "jam-link"];
/** If a cut of these costs the pair its session, it does so within a failover's time. */
const PROMPT_CHANNELS = ["alink", "alink0", "alink1", "mgmt", "lan", "trunk", "wan"];

export function effectOf(fault: FaultInstant, evidence: Evidence): FaultEffect {
  const { setup, faultEvents, watchedTo } = evidence;
  const { at } = fault;
  const spec = specOf(fault, evidence);
  if (spec !== undefined && onlySlows(spec)) return { failures: [], isRecurring: true };
  const failoverUs = 1_000 * setup.failoverMs;
  const healed = healedAt(fault, faultEvents);
  const channels = channelsOf(fault, evidence);
  const hitsClients = channels.includes("lan");
  if (spec?.fault === "flap-link") {
    const failures: Failure[] = [];
    const cycleUs = 1_000 * (spec.downMs + spec.upMs);
    for (let down = at; down < Math.min(healed, watchedTo ?? at); down += cycleUs)
      failures.push({ at: down, dueBy: down, possibleUntil: down + 1_000 * spec.downMs });
    const clientCuts = failures.map((down) => ({
      from: down.at,
      to: Math.min(down.possibleUntil, healed),
    }));
    return { failures, isRecurring: true, ...(hitsClients && { clientCuts }) };
  }
  const { services } = setup.topology;
  const isCut = LINK_CUTS.includes(fault.fault);
  const isPrompt = channels.length > 0 && channels.every((name) => PROMPT_CHANNELS.includes(name));
  // Once the pair has ridden out such a cut, a slow link is the better explanation of a loss.
  const cutUntil = isPrompt ? Math.min(healed, slowedFrom(at, evidence)) : healed;
  // A frozen or restarted process shows its failure only once it runs again.
  const possibleUntil = isCut ? cutUntil : healed + failoverUs;
  // Without the only quorum service a host cannot take over, however late it notices that.
  const hitsQuorum = isCut ? channels.includes("quorum") : services.includes(fault.target);
  const dueBy = Math.max(at + failoverUs, hitsQuorum && services.length === 1 ? possibleUntil : at);
  return {
    failures: [{ at, dueBy, possibleUntil }],
    isRecurring: isCut,
    ...(isCut && hitsClients && { clientCuts: [{ from: at, to: healed }] }),
  };
}

function specOf({ stepNumber }: FaultInstant, { plan }: Evidence) {
  const step = plan.steps[(stepNumber ?? 0) - 1];
  return step !== undefined && isFaultStep(step) ? step : undefined;
}

/** The channels that the step names, in its field or as one link such as `a>b/mgmt`. */
function channelsOf(fault: FaultInstant, evidence: Evidence): readonly string[] {
  const spec = specOf(fault, evidence);
  if (spec === undefined) return [];
  return ("channels" in spec && spec.channels) || String(spec.on).split("/").slice(1);
}

/** The start of the first fault that only slows something, and is not healed by `at`. */
function slowedFrom(at: Micros, evidence: Evidence): Micros {
  const slowing = faultsOf(evidence.faultEvents).find((other) => {
    const spec = specOf(other, evidence);
    return spec !== undefined && onlySlows(spec) && healedAt(other, evidence.faultEvents) > at;
  });
  return slowing?.at ?? Infinity;
}
