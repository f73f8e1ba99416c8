/**
 * The lease that keeps two hosts from serving at once. Rules P4 to P6 specify it.
 *
 * The active host may accept input until `lease` ms after it sent a heartbeat that the peer
 * acknowledged. With each acknowledgement, the peer promises not to boot the VM for slightly
 * longer. A host has both sides here, and session/heartbeats.ts updates them.
 */

import type { Timing } from "../../timing.ts";
import type { Instant } from "../../units.ts";

/** Far more than fit into a lease, so an older acknowledgement could not extend it. */
const HEARTBEATS_KEPT = 64;

export class Lease {
  until: Instant | null = null;
  /** This host neither boots nor accepts input before this. */
  promiseUntil: Instant = 0;
  heartbeatAt: Instant = 0;
  /** Since when acknowledgements have been too late for one lease to last until the next. */
  acksLateSince: Instant | null = null;
  readonly #timing: Timing;
  readonly #sent = new Map<number, Instant>();
  #seq = 0;

  constructor(timing: Timing) {
    this.#timing = timing;
  }

  /** Returns the sequence number of a heartbeat sent now. */
  beat(now: Instant): number {
    this.heartbeatAt = now + this.#timing.beat;
    this.#seq += 1;
    this.#sent.set(this.#seq, now);
    this.#sent.delete(this.#seq - HEARTBEATS_KEPT);
    return this.#seq;
  }

  /** Returns when the answered heartbeat was sent, unless it no longer counts. */
  answered(seq: number, now: Instant): Instant | undefined {
    const sentAt = this.#sent.get(seq);
    if (sentAt === undefined) return undefined;
    const isLate = now - sentAt + this.#timing.beat >= this.#timing.lease;
    this.acksLateSince = isLate ? (this.acksLateSince ?? now) : null;
    return sentAt;
  }

  /** A lease counts from the sending of its heartbeat, which precedes the peer's promise. */
  extend(sentAt: Instant): void {
    const until = sentAt + this.#timing.lease;
    if (this.until === null || until > this.until) this.until = until;
  }

  isHeld(now: Instant): boolean {
    return this.until !== null && now < this.until;
  }

  /** The VM moves to the peer. Acknowledgements still in flight must not renew the lease. */
  surrender(): void {
    this.until = null;
    this.acksLateSince = null;
    this.#sent.clear();
  }

  promise(now: Instant): void {
    this.promiseUntil = now + this.#timing.claimWait;
  }

  /** The peer has surrendered its lease. */
  endPromise(now: Instant): void {
    this.promiseUntil = now;
  }

  /** The peer stopped its VM so that this host can boot it. */
  acceptHandover(now: Instant): void {
    this.endPromise(now);
    this.heartbeatAt = now;
    this.acksLateSince = null;
  }

  sessionOpened(now: Instant): void {
    this.heartbeatAt = now;
    this.#sent.clear();
  }

  sessionClosed(): void {
    this.#sent.clear();
  }
}
