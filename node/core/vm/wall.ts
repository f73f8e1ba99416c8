/** The host's wall clock, which may jump. The machine keeps the guest's from going back (LS25). */
import type { Instant, Milliseconds } from "../units.ts";

/** Two readings in whole milliseconds can differ by this much without a clock change. */
const RESOLUTION: Milliseconds = 1;

export class WallClock {
  #ahead = 0;

  read(wallMs: number, now: Instant): void {
    const ahead = wallMs - now;
    if (Math.abs(ahead - this.#ahead) > RESOLUTION) this.#ahead = ahead;
  }

  /** Microseconds since 1970. Never negative, though an unset clock can be younger than the VM. */
  microsAt(at: Instant): number {
    return Math.max(0, Math.round((this.#ahead + at) * 1_000));
  }
}
