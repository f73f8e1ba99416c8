/**
 * Limits the checkpoint bytes that the standby has not acknowledged, so that they do not delay the
 * heartbeats on the same link. An emulator waits for its checkpoint to pass, so this slows a guest
 * that writes faster than the link carries (rule CP7 in docs/internals/protocol/checkpoints.md).
 */
import type { FollowerPeek } from "../core/pair/host/peek.ts";
import { Pacer } from "../core/pair/state/pacer.ts";
import type { Instant, Milliseconds } from "../core/units.ts";

/** Half of what the log may hold, which leaves room for the clients' input. */
const WINDOW_BYTES = 2 * 1_024 * 1_024;
/** A batch is encoded and executed in one turn of the host's event loop. */
const BATCH_BYTES = 256 * 1_024;
/** Unused time that the copy's rate limit carries over. It covers the gaps between ticks. */
const BURST: Milliseconds = 20;

export class LogWindow {
  readonly #pacer = new Pacer();
  #inFlight: { readonly entry: number; readonly bytes: number; readonly sentAt: Instant }[] = [];
  #copyDueAt: Instant = 0;

  /** The log up to `entry` has grown by a batch of this size. */
  logged(entry: number, bytes: number, now: Instant): void {
    this.#inFlight.push({ entry, bytes, sentAt: now });
  }

  /** The size of the next batch. 0 means wait. */
  room(follower: FollowerPeek | null, now: Instant): number {
    if (follower === null) {
      this.#inFlight = [];
      return BATCH_BYTES;
    }
    let unacknowledged = 0;
    for (const { entry, bytes, sentAt } of this.#inFlight) {
      if (entry <= follower.received) this.#pacer.acknowledged(bytes, now - sentAt);
      else unacknowledged += bytes;
    }
    this.#inFlight = this.#inFlight.filter(({ entry }) => entry > follower.received);
    return Math.min(BATCH_BYTES, this.#pacer.allowance(unacknowledged, WINDOW_BYTES, now));
  }

  mayCopy(now: Instant): boolean {
    return now >= this.#copyDueAt;
  }

  /** @param rateKBps the operator's limit on a join's copy; 0 for none */
  copied(bytes: number, rateKBps: number, now: Instant): void {
    if (rateKBps > 0) this.#copyDueAt = Math.max(this.#copyDueAt, now - BURST) + bytes / rateKBps;
  }
}
