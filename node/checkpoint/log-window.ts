/**
 * Limits the checkpoint bytes that the standby has not acknowledged, so that they do not delay the
 * heartbeats on the same link. An emulator waits for its checkpoint to pass, so this slows a guest
 * that writes faster than the link carries (rule CP7 in docs/internals/protocol/checkpoints.md).
 *
 * As in a resync, the window grows until a queue builds up. Unlike a resync, this traffic is uneven
 * and outlasts changes of the link. So the window grows only while it is used, the round trip is
 * measured anew whenever the link is empty, and nothing is added to a queue that is too long.
 */
import type { FollowerPeek } from "../core/pair/host/peek.ts";
import type { Instant, Milliseconds } from "../core/units.ts";

/** The most is half of what the log may hold, which leaves room for the clients' input. */
const WINDOW_BYTES = { min: 16 * 1_024, first: 64 * 1_024, max: 2 * 1_024 * 1_024 } as const;
/** A batch is encoded and executed in one turn of the host's event loop. */
const BATCHES_PER_WINDOW = 8;
/** The delay that checkpoints may add to the link. */
const QUEUE_MAX: Milliseconds = 75;
/** A late batch empties the link if the round trip was last measured this many round trips ago. */
const REMEASURE_AFTER = 10;
/** Unused time that the copy's rate limit carries over. It covers the gaps between ticks. */
const BURST: Milliseconds = 20;

interface Batch {
  readonly entry: number;
  readonly bytes: number;
  readonly sentAt: Instant;
  /** The bytes that were in flight before it. */
  readonly ahead: number;
}

export class LogWindow {
  #inFlight: Batch[] = [];
  #bytes: number = WINDOW_BYTES.first;
  #roundTrip: Milliseconds = 0;
  #measuredAt: Instant = 0;
  #isDraining = false;
  #copyDueAt: Instant = 0;

  /** The log up to `entry` has grown by a batch of this size. */
  logged(entry: number, bytes: number, now: Instant): void {
    this.#inFlight.push({ entry, bytes, sentAt: now, ahead: this.#unacknowledged });
  }

  /** The size of the next batch. 0 means wait. */
  room(follower: FollowerPeek | null, now: Instant): number {
    if (follower === null) {
      this.#inFlight = [];
      this.#bytes = WINDOW_BYTES.first;
      return WINDOW_BYTES.max / BATCHES_PER_WINDOW;
    }
    for (const batch of this.#inFlight)
      if (batch.entry <= follower.received) this.#adapt(batch, now - batch.sentAt);
    this.#inFlight = this.#inFlight.filter(({ entry }) => entry > follower.received);
    if (this.#inFlight.length === 0) this.#isDraining = false;
    const isQueueing = this.#isDraining || this.#isLate(now - (this.#inFlight[0]?.sentAt ?? now));
    if (isQueueing || this.#unacknowledged >= this.#bytes) return 0;
    return this.#bytes / BATCHES_PER_WINDOW;
  }

  mayCopy(now: Instant): boolean {
    return now >= this.#copyDueAt;
  }

  /** @param rateKBps the operator's limit on a join's copy; 0 for none */
  copied(bytes: number, rateKBps: number, now: Instant): void {
    if (rateKBps > 0) this.#copyDueAt = Math.max(this.#copyDueAt, now - BURST) + bytes / rateKBps;
  }

  get #unacknowledged(): number {
    return this.#inFlight.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  #isLate(delay: Milliseconds): boolean {
    return delay > this.#roundTrip + QUEUE_MAX;
  }

  #adapt({ bytes, ahead, sentAt }: Batch, delay: Milliseconds): void {
    if (ahead === 0 || delay < this.#roundTrip) this.#roundTrip = delay;
    if (ahead === 0) this.#measuredAt = sentAt;
    const isStale = sentAt - this.#measuredAt > REMEASURE_AFTER * this.#roundTrip;
    if (isStale && this.#isLate(delay)) this.#isDraining = true;
    const used = ahead + bytes;
    // The link carried `used` bytes in `delay`, which gives the window that would be on time.
    const wanted = this.#isLate(delay)
      ? Math.min(this.#bytes, (used * (this.#roundTrip + QUEUE_MAX)) / delay)
      : Math.max(this.#bytes, Math.min(this.#bytes + bytes, 2 * used));
    this.#bytes = Math.max(WINDOW_BYTES.min, Math.min(WINDOW_BYTES.max, wanted));
  }
}
