/**
 * Counts failovers and other losses of redundancy in a cluster's event log. A sweep reports those
 * that happen without an injected fault as false failovers.
 */
import type { Micros } from "../../../../harness/record/types.ts";
import { has, type Rig } from "../../../../harness/rig/rig.ts";

/** Transient states, with both copies in sync, while a pair changes its link or quorum service. */
const PASSING_STATES = new Set<unknown>(["suspended", "blocked", "pre-elected"]);

/** Whether a host has taken its disk out of service. */
export function hasDroppedDisk(rig: Rig, since: Micros): boolean {
  return rig
    .events()
    .some(({ what, code, at }) => what === "alert" && code === "disk-dead" && at >= since);
}

/**
 * How often the pair has left `duplex` (fully redundant), by dropping a host or leaving lockstep.
 * For another system, how often it has promoted a node.
 */
export function countFailovers(rig: Rig, since: Micros): number {
  if (!has(rig, "pair"))
    return rig.events().filter(({ what, at }) => what === "promoted" && at > since).length;
  const states = rig
    .events()
    .filter(({ source, what }) => source === "host a" && what === "state")
    .filter(({ derived }) => !PASSING_STATES.has(derived));
  return states.filter(
    ({ derived, at }, index) =>
      at >= since && derived !== "duplex" && states[index - 1]?.derived === "duplex",
  ).length;
}
