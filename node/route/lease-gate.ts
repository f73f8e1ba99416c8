/**
 * Fences a native guest (an unmodified program) from its clients. forwarder.ts passes every packet
 * through the gate. Packets pass in either direction only while the guest's host has a valid route
 * lease, its time-limited permission to send it clients. Otherwise they wait. The gate enforces the
 * host's own decision and compares no hosts: in a split brain both hosts' gates are open.
 *
 * The clock is read for every packet, so no timer has to fire for a lease to expire, and a host
 * that hangs needs to do nothing to stop serving.
 */
import type { RouteLease } from "../wire/route-lease.ts";

/** Sends a packet on. It gets the lease that let it pass, and the time of that check. */
export type Passage = (lease: RouteLease, nowUs: number) => void;

export class LeaseGate {
  readonly #nowUs: () => number;
  readonly #nextTurn: (act: () => void) => void;
  #lease: RouteLease | null = null;
  /** Packets that wait for a valid lease, oldest first. */
  #waiting: Passage[] = [];
  /** Replies that were read in this turn of the event loop, and in the turn before. */
  #justRead: Passage[] = [];
  #readBefore: Passage[] = [];
  #isTurnScheduled = false;

  /** @param nextTurn calls back in the next turn of the event loop */
  constructor(nowUs: () => number, nextTurn: (act: () => void) => void = setImmediate) {
    this.#nextTurn = nextTurn;
    this.#nowUs = nowUs;
  }

  /** @param lease null if the host has revoked the route, or is gone */
  setLease(lease: RouteLease | null): void {
    this.#lease = lease;
    this.#passWaiting();
  }

  admit(pass: Passage): void {
    this.#waiting.push(pass);
    this.#passWaiting();
  }

  /**
   * A reply waits until the event loop has polled its sockets once more. A revocation that the host
   * sent before the guest wrote this reply has then been read, however late this process runs.
   */
  admitReply(pass: Passage): void {
    this.#justRead.push(pass);
    this.#scheduleTurn();
  }

  /** Drops every waiting packet. */
  clear(): void {
    this.#waiting = [];
    this.#justRead = [];
    this.#readBefore = [];
  }

  #scheduleTurn(): void {
    if (this.#isTurnScheduled) return;
    this.#isTurnScheduled = true;
    this.#nextTurn(() => this.#endTurn());
  }

  #endTurn(): void {
    this.#isTurnScheduled = false;
    for (const pass of this.#readBefore) this.#waiting.push(pass);
    this.#readBefore = this.#justRead;
    this.#justRead = [];
    if (this.#readBefore.length > 0) this.#scheduleTurn();
    this.#passWaiting();
  }

  #passWaiting(): void {
    const lease = this.#lease;
    while (lease !== null && this.#waiting.length > 0) {
      const nowUs = this.#nowUs();
      if (nowUs >= lease.untilUs) return;
      this.#waiting.shift()?.(lease, nowUs);
    }
  }
}
