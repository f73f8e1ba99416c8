/** The probes that a failed disk must pass before it is used again. */
import type { Instant, Milliseconds } from "../../units.ts";

const PROBES_MIN = 3;
const PROBES_MAX = 24;
/** A disk that fails again within this time must pass twice as many probes. */
const RELAPSE_WINDOW: Milliseconds = 30_000;

export class Probation {
  /** When the probe or reload in flight began. */
  busySince: Instant | null = null;
  /** Since when the disk has been fit for use. */
  passedAt: Instant | null = null;
  #passed = 0;
  #required = PROBES_MIN;
  #reloadedAt: Instant = Number.NEGATIVE_INFINITY;

  begin(now: Instant): void {
    const isRelapse = now - this.#reloadedAt < RELAPSE_WINDOW;
    this.#required = isRelapse ? Math.min(2 * this.#required, PROBES_MAX) : PROBES_MIN;
    this.probed(false, now);
  }

  probing(now: Instant): void {
    this.busySince = now;
  }

  probed(isGood: boolean, now: Instant): void {
    this.busySince = null;
    this.#passed = isGood ? this.#passed + 1 : 0;
    this.passedAt = this.#passed >= this.#required ? (this.passedAt ?? now) : null;
  }

  reloading(now: Instant): void {
    this.busySince = now;
    this.#reloadedAt = now;
  }
}
