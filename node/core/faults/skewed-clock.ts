/**
 * A clock that runs at the wrong rate or jumps. A host's driver passes every true reading through
 * `monotonic` and `wall`, and a clock fault calls `set`. Without a fault, readings are unchanged.
 */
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

/** The monotonic clock stays continuous: it keeps its accumulated drift when the rate changes. */
export class SkewedClock {
  readonly #periods: Period[] = [];
  #current = CORRECT;
  #jumpMs = HEALTHY.clock.jumpMs;
  #lastDriftMs = 0;
  #lastJumpMs = 0;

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
    this.#lastDriftMs = this.#driftAt(now);
    const drifted = wallMs + Math.round(this.#lastDriftMs);
    const reading = Math.max(0, drifted + this.#jumpMs);
    this.#lastJumpMs = reading - drifted;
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
    return { driftMs: this.#lastDriftMs, jumpMs: this.#lastJumpMs };
  }

  #driftAt(now: number): number {
    const { from, drift, rate } = this.#current;
    return drift + (now - from) * (rate - 1);
  }
}
