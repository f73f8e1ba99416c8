/**
 * Decides when a connection repeats a segment: after a timeout (RFC 6298), or after duplicate
 * acknowledgements (RFC 5681 and 6582). All times count only while the guest runs.
 */
import type { Position } from "../../core/machine/entry.ts";
import type { Milliseconds } from "../../core/units.ts";

/** How often the timers are checked. It is thus the shortest timeout, which is also Linux's. */
export const TICK_MS = 200;
const FIRST_TIMEOUT_MS = 1_000;
const TIMEOUT_MAX_MS = 60_000;
export const DUPLICATES_FOR_LOSS = 3;

/** The link's time and round trip. Its connections share one queue, and so one estimate. */
export class LinkClock {
  now: Milliseconds = 0;
  #smoothed: Milliseconds | null = null;
  #variation: Milliseconds = 0;

  get timeout(): Milliseconds {
    if (this.#smoothed === null) return FIRST_TIMEOUT_MS;
    return this.#smoothed + Math.max(TICK_MS, 4 * this.#variation);
  }

  measured(roundTrip: Milliseconds): void {
    if (this.#smoothed === null) {
      this.#smoothed = roundTrip;
      this.#variation = roundTrip / 2;
      return;
    }
    this.#variation += (Math.abs(this.#smoothed - roundTrip) - this.#variation) / 4;
    this.#smoothed += (roundTrip - this.#smoothed) / 8;
  }
}

/**
 * A timeout usually means a slow guest. So, as in RFC 5682, the second acknowledgement after it
 * decides whether more was lost.
 *
 * | Phase        | Meaning                                                                |
 * |--------------|------------------------------------------------------------------------|
 * | `open`       | Nothing suggests a loss                                                |
 * | `timed-out`  | The oldest segment was repeated                                        |
 * | `verifying`  | It is acknowledged. The next one follows by itself, unless it was lost |
 * | `recovering` | Segments were lost, and each partial acknowledgement names the next    |
 */
type Phase = "open" | "timed-out" | "verifying" | "recovering";

export class Retransmission {
  readonly #clock: LinkClock;
  #phase: Phase = "open";
  /** What had been sent when the phase last left `open`. */
  #recoverTo: Position = 0;
  /** Null while the timer is stopped. */
  #startedAt: Milliseconds | null = null;
  #backOff = 1;
  #duplicates = 0;
  #isDue = false;
  /** The segment whose round trip is being measured. Never a repeated one (Karn's algorithm). */
  #timed: { readonly end: Position; readonly sentAt: Milliseconds } | null = null;

  constructor(clock: LinkClock) {
    this.#clock = clock;
  }

  /** Does nothing if the timer runs. */
  startTimer(): void {
    this.#startedAt ??= this.#clock.now;
  }

  /** The guest has room again, so the back-off of the window probes ends. */
  windowOpened(): void {
    this.#startedAt = null;
    this.#backOff = 1;
    this.#timed = null;
    this.#phase = "open";
  }

  sent(end: Position): void {
    this.#timed ??= { end, sentAt: this.#clock.now };
    this.startTimer();
  }

  advanced(acknowledged: Position, sent: Position): void {
    const { now } = this.#clock;
    if (this.#timed !== null && acknowledged >= this.#timed.end) {
      this.#clock.measured(now - this.#timed.sentAt);
      this.#timed = null;
      this.#backOff = 1;
    }
    if (acknowledged >= this.#recoverTo || this.#phase === "verifying") this.#phase = "open";
    else if (this.#phase === "timed-out") this.#phase = "verifying";
    this.#isDue = this.#phase === "recovering";
    this.#duplicates = 0;
    this.#startedAt = acknowledged < sent ? now : null;
  }

  duplicated(acknowledged: Position, sent: Position): void {
    this.#duplicates += 1;
    // Up to `recoverTo`, duplicates may be the replies to needless repeats.
    const isNewLoss = this.#duplicates === DUPLICATES_FOR_LOSS && acknowledged > this.#recoverTo;
    if (!isNewLoss && this.#phase !== "verifying") return;
    this.#phase = "recovering";
    this.#recoverTo = sent;
    this.#isDue = true;
  }

  /** Asks for a repeat that neither waits for the timer nor backs it off. */
  hasten(): void {
    this.#isDue = true;
  }

  /** Whether to repeat the oldest unacknowledged segment now. */
  takeDue(sent: Position): boolean {
    const { now, timeout } = this.#clock;
    const waited = now - (this.#startedAt ?? now);
    if (waited >= Math.min(TIMEOUT_MAX_MS, timeout * this.#backOff)) this.#timeOut(sent);
    else if (!this.#isDue) return false;
    this.#isDue = false;
    this.#timed = null;
    this.#startedAt = now;
    return true;
  }

  #timeOut(sent: Position): void {
    this.#backOff *= 2;
    this.#recoverTo = sent;
    if (this.#phase === "verifying" || this.#duplicates > 0) this.#phase = "recovering";
    else if (this.#phase === "open") this.#phase = "timed-out";
  }
}
