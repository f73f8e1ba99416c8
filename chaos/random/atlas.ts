/**
 * Guards that keep a random plan from destroying the last good copy. No guarantee holds after that,
 * so the run would prove nothing.
 */
import type { Micros } from "../../harness/record/types.ts";
import type { Rig } from "../../harness/rig/rig.ts";
import { isSilentOnDisk } from "../faults/registry.ts";
import { isFaultStep, type PlanStep } from "../plan/steps.ts";

/**
 * Time for the pair to return to duplex once all faults are healed. If it does not, the step is
 * skipped.
 */
export const EXCHANGE_WAIT_US: Micros = 10_000_000;

/** How long a pair must have been duplex before one of its copies is destroyed. */
export const SETTLED_US: Micros = 1_000_000;

const EXCHANGED: ReadonlySet<string> = new Set(["blank-disk", "old-disk", "damage-disk"]);

/**
 * Whether the step damages a copy, leaving the peer's as the only good one until it is repaired.
 */
export function costsCopy(step: PlanStep): boolean {
  return isFaultStep(step) && damagesData(step.fault);
}

export function damagesData(fault: string): boolean {
  return EXCHANGED.has(fault) || isSilentOnDisk(fault);
}

/** Both copies are good, and a quorum service would let either host continue. */
export function isDuplex(rig: Pick<Rig, "hosts">): boolean {
  return rig.hosts().every(({ alive, derived }) => alive && derived === "duplex");
}

/**
 * Whether the host's metadata page records it as standalone, or such a page write may be in flight.
 * The host may be dead.
 */
export function isPageSole(rig: Pick<Rig, "events">, host: string): boolean {
  const own = rig.events().filter(({ source }) => source === `host ${host}`);
  const saidAt = own.findLastIndex(({ what }) => what === "page");
  const right = own[saidAt]?.["right"];
  const isOnItsWay = own.slice(saidAt + 1).some(({ what, state }) => {
    return (what === "claim" && state === "granted") || (what === "suspect" && right === "elected");
  });
  return right === "sole" || isOnItsWay;
}

/**
 * Whether the peer has seen the state that the host restarted with. Before that, losing the peer
 * would lose both copies.
 */
export function hasMet(rig: Pick<Rig, "hosts">, host: string): boolean {
  return isDuplex(rig) || rig.hosts().some((view) => view.host === host && view.right === "none");
}
