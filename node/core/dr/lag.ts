/**
 * Measures the replication lag: the age of the oldest guest write that the replica has not
 * confirmed. A disaster would lose that much. The site calls `onWrite` for each write. The sender
 * (shipper.ts) takes a `checkpoint` when it sends a commit, and passes it to `confirm` when the
 * replica acknowledges that commit.
 */
import type { Instant } from "../units.ts";
import type { LagReport } from "./contract/messages.ts";

/** A point in the guest's writes that was sent as a commit. */
export interface Checkpoint {
  firstWriteAfter: Instant | null;
}

/** One meter outlasts the sessions, so the lag keeps growing while the WAN is down. */
export class LagMeter {
  #oldestUnconfirmed: Instant | null;
  #lastCheckpoint: Checkpoint | null = null;
  #worst = 0;
  #isKnown = false;

  constructor(now: Instant) {
    this.#oldestUnconfirmed = now;
  }

  get oldestUnconfirmed(): Instant | null {
    return this.#oldestUnconfirmed;
  }

  onWrite(now: Instant): void {
    this.#oldestUnconfirmed ??= now;
    if (this.#lastCheckpoint !== null) this.#lastCheckpoint.firstWriteAfter ??= now;
  }

  /** Reuses the last checkpoint if the guest has not written since. */
  checkpoint(): Checkpoint {
    if (this.#lastCheckpoint?.firstWriteAfter !== null)
      this.#lastCheckpoint = { firstWriteAfter: null };
    return this.#lastCheckpoint;
  }

  confirm(checkpoint: Checkpoint, now: Instant): void {
    this.#worst = Math.max(this.#worst, now - (this.#oldestUnconfirmed ?? now));
    this.#oldestUnconfirmed = checkpoint.firstWriteAfter;
    this.#isKnown = true;
  }

  report(now: Instant): LagReport {
    const lagMs = Math.ceil(now - (this.#oldestUnconfirmed ?? now));
    const worstMs = Math.max(lagMs, Math.ceil(this.#worst));
    this.#worst = 0;
    return { lagMs, worstMs, isKnown: this.#isKnown, clockMs: Math.round(now * 1_000) / 1_000 };
  }
}
