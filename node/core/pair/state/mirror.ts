/**
 * Tracks how far the writes of the VM's current boot have got on the two disks. Writes and flushes
 * are numbered from 1 in each boot.
 *
 * mirror/mirror.ts reports each write and each acknowledgement of the peer. A write is complete
 * when it is durable on every copy that counts: both disks, or this one while the host is
 * standalone (rule P2). guest/run.ts releases a reply to a client once `completedFlush` covers it.
 *
 * In lockstep each host makes the writes itself, on its own instance of the VM (its machine). Rule
 * numbers refer to docs/internals/protocol.
 */

import type { GuestWrite, MachineResult, RestoredMachine } from "../../machine/entry.ts";
import type { Instant, Milliseconds } from "../../units.ts";
import type { BodyOf } from "../contract/frames.ts";

type Wrote = BodyOf<"wrote">;

/** How often idle intent bits are cleared. Each time may cost a flush. */
const INTENT_SWEEP_EVERY: Milliseconds = 250;

export class Mirror {
  lastWrite = 0;
  flushes = 0;
  completed = 0;
  completedFlush = 0;
  /** When the VM last wrote; 0 if never. */
  wroteAt: Instant = 0;
  /** Active host: every write up to this number is durable on the peer. */
  peerDurable = 0;
  /** Standby: writes up to this number are durable on both hosts. */
  cleanTo = 0;
  #unacked: GuestWrite[] = [];
  /** The first write that the peer may have stored differently, until it is stored again. */
  #differsFrom = Number.POSITIVE_INFINITY;
  /** Checksums of writes that only one of the hosts has reported so far. */
  readonly #sums = new Map<number, number>();
  /** The last write before each incomplete flush. */
  #flushEnds: { readonly flush: number; readonly upTo: number }[] = [];
  #cleanSent = 0;
  #sweptAt: Instant = 0;

  /** Writes not known to be durable on the peer, in order. */
  get unacked(): readonly GuestWrite[] {
    return this.#unacked;
  }

  /** Numbers the writes and flushes of a batch. */
  executed({ writes, flushes }: MachineResult): void {
    const before = this.lastWrite;
    this.lastWrite = writes.at(-1)?.number ?? before;
    for (let flush = this.flushes + 1; flush <= flushes; flush += 1) {
      const lastOfEpoch = writes.findLast(({ epoch }) => epoch <= flush);
      this.#flushEnds.push({ flush, upTo: lastOfEpoch?.number ?? before });
    }
    this.flushes = flushes;
  }

  guestWrote(now: Instant): void {
    this.wroteAt = now;
  }

  awaitPeer(writes: readonly GuestWrite[]): void {
    this.#unacked.push(...writes);
  }

  sent({ number, sum }: GuestWrite): void {
    this.#sums.set(number, sum);
  }

  /** In lockstep the standby may have stored a write before this host's machine makes it. */
  compareWithStandby({ number, sum }: GuestWrite): "differs" | "stored" | "awaited" {
    if ((this.#sums.get(number) ?? sum) !== sum) return "differs";
    if (number > this.peerDurable) this.#sums.set(number, sum);
    else this.#sums.delete(number);
    return number > this.peerDurable ? "awaited" : "stored";
  }

  /** The first write whose checksum on the peer is not the expected one. */
  firstDifference({ sums }: Wrote): number | undefined {
    return sums.find(([number, sum]) => (this.#sums.get(number) ?? sum) !== sum)?.[0];
  }

  /** Returns whether the acknowledgement covers new writes. */
  acknowledged({ sums, upTo }: Wrote): boolean {
    for (const [number, sum] of sums) {
      if (number > this.lastWrite) this.#sums.set(number, sum);
      else this.#sums.delete(number);
    }
    if (upTo >= this.#differsFrom) this.trustPeer();
    if (upTo <= this.peerDurable) return false;
    this.peerDurable = upTo;
    this.#dropUnacked(upTo);
    return true;
  }

  storedDifferently(number: number): void {
    this.#differsFrom = Math.min(this.#differsFrom, number);
    // A standby in lockstep may have answered before this host's machine made the write.
    this.peerDurable = Math.min(this.peerDurable, number - 1);
  }

  /** Lockstep ends. The standby's writes count only as far as their checksums were compared. */
  distrustPeer(): void {
    this.peerDurable = Math.min(this.peerDurable, this.lastWrite);
    this.#differsFrom = Math.min(this.#differsFrom, this.peerDurable + 1);
  }

  trustPeer(): void {
    this.#differsFrom = Number.POSITIVE_INFINITY;
  }

  /** A new session begins, in which the peer reports writes up to `reported` as durable. */
  resume(reported: number): void {
    // Writes that the standby's machine made ahead of this one will be sent again.
    const trusted = Math.min(reported, this.#differsFrom - 1);
    this.peerDurable = Math.min(Math.max(this.peerDurable, trusted), this.lastWrite);
    this.#dropUnacked(this.peerDurable);
    this.#sums.clear();
    this.#cleanSent = 0;
  }

  /**
   * Completes the writes up to `localDurable`, this host's last durable one, that the peer has too.
   */
  settle(localDurable: number): void {
    const [first] = this.#unacked;
    const completed = Math.min(localDurable, first === undefined ? localDurable : first.number - 1);
    if (completed > this.completed) this.completed = completed;
    for (let end = this.#flushEnds[0]; end !== undefined; end = this.#flushEnds[0]) {
      if (end.upTo > this.completed) return;
      this.completedFlush = end.flush;
      this.#flushEnds.shift();
    }
  }

  /** Stops waiting for the peer, once the dirty map covers these writes. */
  forgetUnacked(upTo: number): void {
    this.#dropUnacked(upTo);
    if (this.#unacked.length === 0) this.trustPeer();
    this.#sums.clear();
  }

  /** The number to announce with `clean-to`, or null if the standby knows it already. */
  takeClean(): number | null {
    if (this.completed <= this.#cleanSent) return null;
    this.#cleanSent = this.completed;
    return this.completed;
  }

  /** Standby: writes up to `upTo` are durable on both hosts, so a takeover does not need them. */
  cleanedTo(upTo: number, isInLockstep: boolean): void {
    this.cleanTo = Math.max(this.cleanTo, upTo);
    if (isInLockstep) this.#dropUnacked(this.cleanTo);
  }

  /** True once per interval at which idle write-intent bits are cleared. */
  takeIntentSweep(now: Instant): boolean {
    if (now - this.#sweptAt < INTENT_SWEEP_EVERY) return false;
    this.#sweptAt = now;
    return true;
  }

  /** The standby numbers its writes and flushes from where the copied machine stood. */
  follow({ lastWrite, flushes }: RestoredMachine): void {
    this.lastWrite = lastWrite;
    this.flushes = flushes;
    this.#flushEnds = [];
  }

  /** Lockstep begins on the standby, with every earlier write durable on both hosts. */
  beginLockstep(): void {
    this.abandon();
    this.completedFlush = this.flushes;
  }

  /** The peer passed the VM on with no write in flight. */
  inherit(): void {
    this.#unacked = [];
    this.#sums.clear();
    this.peerDurable = this.lastWrite;
    this.#cleanSent = 0;
  }

  /** The machine that made the incomplete writes is gone. */
  abandon(): void {
    this.#unacked = [];
    this.#flushEnds = [];
  }

  vmStopped(): void {
    this.abandon();
    this.#sums.clear();
  }

  newBoot(): void {
    this.vmStopped();
    this.trustPeer();
    this.peerDurable = 0;
    this.lastWrite = 0;
    this.flushes = 0;
    this.completed = 0;
    this.completedFlush = 0;
    this.cleanTo = 0;
    this.#cleanSent = 0;
  }

  #dropUnacked(upTo: number): void {
    const firstLater = this.#unacked.findIndex(({ number }) => number > upTo);
    this.#unacked = firstLater === -1 ? [] : this.#unacked.slice(firstLater);
  }
}
