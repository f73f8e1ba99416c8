/** Counts the times that a cluster gave up its protection. */
import type { Micros } from "../../../harness/record/types.ts";
import { has, type Rig } from "../../../harness/rig/rig.ts";

/** A pair that changes its mirror link or quorum service passes these with both copies in sync. */
const PASSING_STATES = new Set<unknown>(["suspended", "blocked", "pre-elected"]);

/** How often a pair has dropped a host or left lockstep, or another system promoted a node. */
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
