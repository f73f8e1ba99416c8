/** What a host knows after the two machines in lockstep have diverged. */
import type { HostId } from "../../identity.ts";

export class Mismatch {
  /** The machine that an operator chose, until that choice takes effect. */
  choice: "own" | "peer" | null = null;
  /** The only host that restarted while both were halted. Its copy may be corrupt. */
  worn: HostId | null = null;
  /** Where the active host found that this standby's machine diverged. */
  differedAt: string | null = null;
  /** The copy that the standby's machine wrote. It is `doubted` until the disks are compared. */
  peerCopy: "trusted" | "doubted" | "wrong" = "trusted";

  choose(choice: "own" | "peer"): void {
    this.choice = choice;
  }

  choiceEnded(): void {
    this.choice = null;
  }

  blameRestart(host: HostId | null): void {
    this.worn = host;
  }

  diverged(where: string): void {
    this.differedAt = where;
  }

  machineReplaced(): void {
    this.differedAt = null;
  }

  markCopyUnverified(): void {
    if (this.peerCopy === "trusted") this.peerCopy = "doubted";
  }

  rateCopy(rating: "trusted" | "wrong"): void {
    this.peerCopy = rating;
  }
}
