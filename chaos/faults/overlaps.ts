/**
 * Tracks overlapping faults on a link or host. Faults that set different things add up. Of those
 * that set the same thing the newest applies, and replaces the others until it is healed. A hold is
 * one active fault's entry in the list. Each rig, the harness's handle on one running cluster, has
 * its own lists.
 */

import type { Rig } from "../../harness/rig/rig.ts";
import { wholeRig } from "../../harness/vm/vm-view.ts";

/** @returns a lookup of the mutable list of faults on a link or host in a run, newest last */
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

/** Removes a hold. Returns false if it was already removed. */
export function letGo<Hold>(holds: Hold[], hold: Hold): boolean {
  const index = holds.indexOf(hold);
  if (index !== -1) holds.splice(index, 1);
  return index !== -1;
}

const randomRuns = new WeakSet<Rig>();

/**
 * In a random plan nothing adds up: the newest fault or heal on a target decides alone. No step of
 * such a plan has to take effect, and its seed must go on naming the same run.
 */
export function markRandomRun(rig: Rig): void {
  randomRuns.add(wholeRig(rig));
}

export function isRandomRun(rig: Rig): boolean {
  return randomRuns.has(wholeRig(rig));
}

/** The holds that add up, newest last. */
export function addedUp<Hold>(holds: readonly Hold[], rig: Rig): readonly Hold[] {
  return isRandomRun(rig) ? holds.slice(-1) : holds;
}
