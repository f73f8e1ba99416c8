/**
 * The host's wall clock, kept as an offset from its monotonic clock because it may jump. The host
 * calls `read` at every step, and input.ts logs the time for the guest. The VM keeps the guest's
 * own wall clock from going back (rule LS25). Rule numbers refer to docs/internals/protocol.
 */
import type { Instant, Milliseconds } from "../units.ts";

/** Two readings in whole milliseconds can differ by this much without a clock change. */
const RESOLUTION: Milliseconds = 1;

export class WallClock {
  #offsetMs = 0;

  read(wallMs: number, now: Instant): void {
    const offsetMs = wallMs - now;
    if (Math.abs(offsetMs - this.#offsetMs) > RESOLUTION) this.#offsetMs = offsetMs;
  }

  /** Microseconds since 1970. Never negative, though an unset clock can be younger than the VM. */
  microsAt(at: Instant): number {
    return Math.max(0, Math.round((this.#offsetMs + at) * 1_000));
  }
}
