/**
 * Limits the bytes of a resync in flight, so that it does not delay the guest's writes (rule P31).
 *
 * A resync shares its connection and the target's disk with the guest's mirrored writes, so a queue
 * that delays the resync delays the guest by as much. As in FAST TCP, the window is the achieved
 * rate times the allowed delay. That fills the link, and keeps the queue at half a round trip.
 *
 * The sender reads `bytes` before it sends more, and reports each acknowledgement. Rule numbers
 * refer to docs/internals/protocol.
 */

import type { Milliseconds } from "../../units.ts";

const KIB = 1024;
/** Bounds the memory of a resync on both hosts. It fills 1 Gbit/s up to a round trip of 130 ms. */
export const WINDOW_MAX = 16 * 1024 * KIB;
/** The resync progresses however busy the link is. */
const WINDOW_MIN = 16 * KIB;
/** The pacer's second round, so that measuring the base delay costs no time. */
const WINDOW_FIRST = 64 * KIB;
/** The queue that the resync may build, as a share of the delay without a queue. */
const QUEUE_SHARE = 0.5;
/**
 * On a LAN, scheduling noise exceeds that share. Only a clear queue shrinks a window this small.
 */
const SMALL_WINDOW = 128 * KIB;
const SMALL_WINDOW_QUEUE: Milliseconds = 10;
/** A probe idles the link for about two rounds, so this keeps its cost near a tenth. */
const ROUNDS_BEFORE_PROBE = 16;

/** One acknowledgement. */
export interface DeliverySample {
  readonly bytes: number;
  /** Since the sender began with those bytes: the round trip, the disks and any queue. */
  readonly delay: Milliseconds;
  /** Bytes in flight at that time, including these. All of them arrived within `delay`. */
  readonly inFlight: number;
}

export class ResyncWindow {
  bytes = WINDOW_FIRST;
  /** The delay without a queue: the lowest mean of a round. Null while it is being measured. */
  #baseDelay: Milliseconds | null = null;
  /** A round ends when as many bytes were acknowledged as were in flight. */
  #round = { bytes: 0, samples: 0, totalDelay: 0 };
  /** Rounds in a row that were slow although the window was small. */
  #slowRounds = 0;

  /** At most doubles or halves the window in one round trip. */
  acknowledged(sample: DeliverySample): void {
    const { bytes, delay, inFlight } = sample;
    // A probe ignores what was sent under the earlier, larger window.
    if (this.#baseDelay === null && inFlight > 2 * this.bytes) return;
    this.#countInRound(sample);
    if (this.#baseDelay === null) return;
    const leastQueue = inFlight < SMALL_WINDOW ? SMALL_WINDOW_QUEUE : 0;
    const allowedDelay = this.#baseDelay + Math.max(QUEUE_SHARE * this.#baseDelay, leastQueue);
    const target = delay > 0 ? (inFlight / delay) * allowedDelay : WINDOW_MAX;
    // A prompt acknowledgement never shrinks the window: little may have been left to send.
    if (delay <= allowedDelay && target > this.bytes)
      this.bytes = Math.min(target, this.bytes + bytes, WINDOW_MAX);
    if (delay > allowedDelay && target < this.bytes)
      this.bytes = Math.max(target, this.bytes - bytes / 2, WINDOW_MIN);
  }

  #countInRound({ bytes, delay, inFlight }: DeliverySample): void {
    const round = this.#round;
    round.bytes += bytes;
    round.samples += 1;
    round.totalDelay += delay;
    if (round.bytes < Math.max(inFlight, WINDOW_MIN)) return;
    this.#round = { bytes: 0, samples: 0, totalDelay: 0 };
    const meanDelay = round.totalDelay / round.samples;
    this.#baseDelay = Math.min(this.#baseDelay ?? meanDelay, meanDelay);
    const isSlow = meanDelay > (1 + QUEUE_SHARE) * this.#baseDelay;
    this.#slowRounds = isSlow && this.bytes <= 2 * SMALL_WINDOW ? this.#slowRounds + 1 : 0;
    if (this.#slowRounds === ROUNDS_BEFORE_PROBE) this.#probe();
  }

  /**
   * The link may be thin, or the route or a disk may have become slower. As in BBR, the queue is
   * drained and the base delay measured again.
   */
  #probe(): void {
    this.bytes = WINDOW_MIN;
    this.#baseDelay = null;
    this.#slowRounds = 0;
  }
}
