/**
 * Keeps the segments of all connections within the receive ring of the guest's network card. QEMU
 * queues the frames that do not fit, and discards that queue whenever it stops for a checkpoint.
 *
 * Segments are numbered as they are sent. The ring is a queue, so a reply to one segment shows that
 * the guest has taken all earlier ones, whatever their connection.
 */
import { invariant } from "../../core/invariant.ts";
import type { Milliseconds } from "../../core/units.ts";
import type { LinkClock } from "./retransmission.ts";

/**
 * Half of virtio-net's 256 buffers. The rest is for buffers that the driver has not yet replaced,
 * and for bare acknowledgements, which get no reply.
 */
export const RING_SEGMENTS = 128;

export class ReceiveRing {
  readonly #clock: LinkClock;
  #sent = 0;
  #taken = 0;
  #filledAt: Milliseconds = 0;

  constructor(clock: LinkClock) {
    this.#clock = clock;
  }

  get hasRoom(): boolean {
    return this.#sent - this.#taken < RING_SEGMENTS;
  }

  /** Full for a whole timeout. The guest may have dropped the segments without a reply. */
  get isStalled(): boolean {
    return !this.hasRoom && this.#clock.now - this.#filledAt >= this.#clock.timeout;
  }

  /** Returns the number of a new segment. */
  add(): number {
    if (this.hasRoom) this.#filledAt = this.#clock.now;
    this.#sent += 1;
    return this.#sent;
  }

  answered(number: number): void {
    invariant(number <= this.#sent, "the guest answers only segments that were sent");
    this.#taken = Math.max(this.#taken, number);
  }
}
