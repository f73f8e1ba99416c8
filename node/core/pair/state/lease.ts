/** The lease that confirmed heartbeats give this host, and its promise to the peer (P4 to P6). */

import type { Timing } from "../../timing.ts";
import type { Instant } from "../../units.ts";

const HEARTBEATS_KEPT = 64;

export class Lease {
  until: Instant | null = null;
  /** This host neither boots nor accepts input before this. */
  promiseUntil: Instant = 0;
  heartbeatAt: Instant = 0;
  /** Since when confirmations have been too late for one lease to last until the next. */
  tooFarSince: Instant | null = null;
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
    const isTooFar = now - sentAt + this.#timing.beat >= this.#timing.lease;
    this.tooFarSince = isTooFar ? (this.tooFarSince ?? now) : null;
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

  /** The VM moves to the peer. Confirmations still in flight must not renew the lease. */
  surrender(): void {
    this.until = null;
    this.tooFarSince = null;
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
  takeTurn(now: Instant): void {
    this.endPromise(now);
    this.heartbeatAt = now;
    this.tooFarSince = null;
  }

  sessionOpened(now: Instant): void {
    this.heartbeatAt = now;
    this.#sent.clear();
  }

  sessionClosed(): void {
    this.#sent.clear();
  }
}
