/**
 * What faults hold a link or a host, which may overlap: it is as the newest one says, and when that is healed, as those before it said. So healing one fault never mends
 * what another one still holds.
 */

import type { Rig } from "../../harness/rig/rig.ts";
import { wholeRig } from "../../harness/rig/vm-view.ts";

/** @returns what holds a link or host of a run, the newest one last; it may be changed */
export function createOverlaps<Hold>(): (held: string, rig: Rig) => Hold[] {
  const runs = new WeakMap<Rig, Map<string, Hold[]>>();
  return (held, rig) => {
    const all = runs.get(wholeRig(rig)) ?? new Map<string, Hold[]>();
    runs.set(wholeRig(rig), all);
    const holds = all.get(held) ?? [];
    all.set(held, holds);
    return holds;
  };
}

/** False: it was let go already. */
export function letGo<Hold>(holds: Hold[], hold: Hold): boolean {
  const index = holds.indexOf(hold);
  if (index !== -1) holds.splice(index, 1);
  return index !== -1;
}
