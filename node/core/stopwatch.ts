/**
 * Measures how long a condition has held without a break. The core has no timers, so callers pass
 * the condition and the time to `hasHeld` on every step.
 */

import type { Instant, Milliseconds } from "./units.ts";

export class Stopwatch {
  #since: Instant | null = null;

  /** Records whether the condition holds now, and returns whether it has held for `duration`. */
  hasHeld(holds: boolean, now: Instant, duration: Milliseconds): boolean {
    this.#since = holds ? (this.#since ?? now) : null;
    return this.#since !== null && now - this.#since >= duration;
  }

  reset(): void {
    this.#since = null;
  }
}
