/** The requested protection level, and when the standby may next try to join in lockstep. */

import type { Instant, Milliseconds } from "../../units.ts";
import type { Level } from "../contract/frames.ts";

/** Back-off between joins, in milliseconds. It doubles after each failure. */
export const JOIN_WAIT = 1_000;

export const JOIN_WAIT_MAX = 60_000;

export class Protection {
  level: Level;
  /** An operator's `level` command awaits its result. */
  isLevelChangePending = false;
  joinAt: Instant = 0;
  postponedAt: Instant = Number.NEGATIVE_INFINITY;
  #joinWait: Milliseconds = JOIN_WAIT;

  constructor(level: Level) {
    this.level = level;
  }

  request(level: Level, now: Instant): void {
    this.level = level;
    this.isLevelChangePending = true;
    this.joinAt = now;
  }

  requestAnswered(): void {
    this.isLevelChangePending = false;
  }

  /** The standby takes its level from the active host. */
  follow(level: Level): void {
    this.level = level;
  }

  postponeJoin(now: Instant): void {
    this.joinAt = now + this.#joinWait;
    this.postponedAt = now;
  }

  /** The long back-off is for a slow standby. After a link failure a shorter one applies. */
  joinBy(at: Instant): void {
    this.joinAt = Math.min(this.joinAt, at);
  }

  joinFailed(now: Instant): void {
    this.postponeJoin(now);
    this.#joinWait = Math.min(2 * this.#joinWait, JOIN_WAIT_MAX);
  }

  /** Lockstep has lasted long enough that earlier failed joins no longer count. */
  provedStable(): void {
    this.#joinWait = JOIN_WAIT;
  }
}
