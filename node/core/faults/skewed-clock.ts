import { type ClockError, type ClockFault, HEALTHY } from "./hardware.ts";

/** A period with one rate. Times are milliseconds. */
interface Period {
  /** Its start on the true clock. */
  readonly from: number;
  /** The error accumulated before it. */
  readonly drift: number;
  readonly rate: number;
}

const CORRECT: Period = { from: 0, drift: 0, rate: 1 };

/**
 * Turns true clock readings into those of a faulty clock. The monotonic clock stays continuous: it
 * keeps its accumulated drift when the rate changes. Without a fault, readings are unchanged.
 */
export class SkewedClock {
  readonly #periods: Period[] = [];
  #current = CORRECT;
  #jumpMs = HEALTHY.clock.jumpMs;
  #seenDriftMs = 0;
  #seenJumpMs = 0;

  set({ jumpMs, rate }: ClockFault, now: number): void {
    this.#jumpMs = jumpMs;
    if (rate === this.#current.rate) return;
    this.#current = { from: now, drift: this.#driftAt(now), rate };
    this.#periods.push(this.#current);
  }

  monotonic(now: number): number {
    return now + this.#driftAt(now);
  }

  /** The time of day in whole milliseconds, never before 1970. Updates `lastError`. */
  wall(now: number, wallMs: number): number {
    this.#seenDriftMs = this.#driftAt(now);
    const drifted = wallMs + Math.round(this.#seenDriftMs);
    const reading = Math.max(0, drifted + this.#jumpMs);
    this.#seenJumpMs = reading - drifted;
    return reading;
  }

  /** The true time at which the monotonic clock showed `reading`, or will at its present rate. */
  trueTimeOf(reading: number): number {
    if (this.#current === CORRECT) return reading;
    const { from, drift, rate } =
      this.#periods.findLast((period) => period.from + period.drift <= reading) ?? CORRECT;
    return from + (reading - from - drift) / rate;
  }

  get lastError(): ClockError {
    return { driftMs: this.#seenDriftMs, jumpMs: this.#seenJumpMs };
  }

  #driftAt(now: number): number {
    const { from, drift, rate } = this.#current;
    return drift + (now - from) * (rate - 1);
  }
}
