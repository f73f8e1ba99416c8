/**
 * What a host knows after the two machines (each host's instance of the VM) in lockstep have
 * diverged: where it happened, whether the standby's disk can be trusted, and which machine an
 * operator chose. lockstep/mismatch.ts acts on it.
 */

import type { HostId } from "../../identity.ts";

export class Mismatch {
  /** The machine that an operator chose, until that choice takes effect. */
  choice: "own" | "peer" | null = null;
  /** The only host that restarted while both were halted. Its copy may be corrupt. */
  firstRestarted: HostId | null = null;
  /** Where the active host found that this standby's machine diverged. */
  divergedAt: string | null = null;
  /** The copy that the standby's machine wrote. It is `doubted` until the disks are compared. */
  peerCopy: "trusted" | "doubted" | "wrong" = "trusted";

  choose(choice: "own" | "peer"): void {
    this.choice = choice;
  }

  choiceEnded(): void {
    this.choice = null;
  }

  setFirstRestarted(host: HostId | null): void {
    this.firstRestarted = host;
  }

  diverged(where: string): void {
    this.divergedAt = where;
  }

  machineReplaced(): void {
    this.divergedAt = null;
  }

  markCopyUnverified(): void {
    if (this.peerCopy === "trusted") this.peerCopy = "doubted";
  }

  setPeerCopy(state: "trusted" | "wrong"): void {
    this.peerCopy = state;
  }
}
