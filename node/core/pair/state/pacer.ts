/**
 * Paces a bulk copy that shares its connection with heartbeats and the guest's writes, so that it
 * does not delay them (rule P31). As in LEDBAT, the window grows while acknowledgements are prompt
 * and shrinks when a queue builds up.
 *
 * The sender asks for an `allowance` before each frame, and reports what it `sent` and what was
 * `acknowledged`. Rule numbers refer to docs/internals/protocol.
 */

import { BLOCK_SIZE, type Instant, type Milliseconds } from "../../units.ts";

const WINDOW_MIN = 2 * BLOCK_SIZE;
const WINDOW_FIRST = 8 * BLOCK_SIZE;
/** A link looks silent while it carries one frame, so each is a small part of the window. */
const FRAMES_PER_WINDOW = 8;
/** Delay that the copy may add to the shortest round trip it has seen. */
const QUEUE_TARGET: Milliseconds = 75;
/** Unused time that a rate limit carries over. It covers the gaps between ticks. */
const BURST: Milliseconds = 20;

export class Pacer {
  /** The delay of the last acknowledgement. */
  delay: Milliseconds = 0;
  /** Bytes that may be in flight. */
  #window = WINDOW_FIRST;
  #shortest: Milliseconds = Number.POSITIVE_INFINITY;
  #dueAt: Instant = 0;

  /**
   * The size of the next frame in bytes, a multiple of the block size. 0 means wait.
   *
   * @param windowMax the caller's own limit on bytes in flight
   */
  allowance(inFlight: number, windowMax: number, now: Instant): number {
    this.#window = Math.min(this.#window, 2 * windowMax);
    if (now < this.#dueAt || inFlight >= Math.min(this.#window, windowMax)) return 0;
    return BLOCK_SIZE * Math.ceil(this.#window / FRAMES_PER_WINDOW / BLOCK_SIZE);
  }

  /** @param rateKBps the configured limit; 0 for none */
  sent(bytes: number, rateKBps: number, now: Instant): void {
    if (rateKBps === 0) return;
    this.#dueAt = Math.max(this.#dueAt, now - BURST) + bytes / rateKBps;
    // A limited copy builds no queue, so nothing else would keep its frames small.
    const enough = 2 * rateKBps * (this.delay + QUEUE_TARGET);
    this.#window = Math.max(WINDOW_MIN, Math.min(this.#window, enough));
  }

  /** Doubles or halves the window in the course of one round trip. */
  acknowledged(bytes: number, delay: Milliseconds): void {
    this.delay = delay;
    this.#shortest = Math.min(this.#shortest, delay);
    const isQueueing = delay > this.#shortest + QUEUE_TARGET;
    this.#window = Math.max(WINDOW_MIN, this.#window + (isQueueing ? -bytes / 2 : bytes));
  }
}
