/**
 * The state of a planned move of the VM to the peer, and of the drain that may follow it, in which
 * this host leaves the pair. An operator's command begins a move, and guest/handover.ts carries it
 * out.
 */

import type { VmBoot } from "../../identity.ts";
import type { Instant } from "../../units.ts";

/** A requested move of the running VM. */
export interface HandoverState {
  /** Null for the automatic move after losing the LAN. */
  readonly op: "switch-over" | "migrate" | "drain" | null;
  /** The VM keeps running and is passed on in lockstep. */
  readonly isLive: boolean;
  readonly since: Instant;
}

export class Move {
  handover: HandoverState | null = null;
  /** The VM has left, and this host waits to be released from the pair. */
  isDraining = false;
  /** The VM that was passed to the peer, until this host withdraws it from the switches. */
  passedOn: { readonly vmBoot: VmBoot; readonly at: Instant } | null = null;

  begin(handover: HandoverState): void {
    this.handover = handover;
  }

  endHandover(): void {
    this.handover = null;
  }

  beginDrain(): void {
    this.isDraining = true;
  }

  endDrain(): void {
    this.isDraining = false;
  }

  passed(vmBoot: VmBoot, at: Instant): void {
    this.passedOn = { vmBoot, at };
  }

  withdrawn(): void {
    this.passedOn = null;
  }
}
