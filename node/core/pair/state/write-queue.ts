/**
 * Guest writes that are queued for this host's disk. storage/writer.ts commits them in rounds, one
 * round at a time.
 *
 * An epoch is the writes between two flushes of the guest. A round is the longest run of queued
 * writes of one epoch that has no block twice. So an epoch reaches the disk only after the previous
 * one is durable (rule P15), and writes to one block keep their order (rule P14). Rule numbers
 * refer to docs/internals/protocol.
 */

import type { RandomId } from "../../identity.ts";
import { invariant } from "../../invariant.ts";
import type { GuestWrite } from "../../machine/entry.ts";
import type { Instant, Milliseconds } from "../../units.ts";
import { type BlockKey, blockKey } from "./keys.ts";

/** Most writes in a round: 1 MiB, so that a round takes a few milliseconds. */
export const ROUND_MAX = 256;

/** A round first persists its write-intent bits, and only then its data (rule P1). */
export interface Round {
  readonly phase: "intents" | "data";
  readonly token: number;
  readonly writes: readonly GuestWrite[];
}

export class WriteQueue {
  round: Round | null = null;
  /** Every write up to this number of the copy's boot is durable here. */
  durable = 0;
  /** A resync target writes nothing until its copy is marked `inconsistent`. */
  isHeld = false;
  readonly #queued: GuestWrite[] = [];
  /** The number of writes queued or in flight for each block. */
  readonly #pending = new Map<BlockKey, number>();
  /** Numbers of writes, not yet durable here, that a resync mirrors. They need no dirty bit. */
  readonly #mirrored = new Set<number>();
  /** The session in which the rest of the last epoch is still arriving. */
  #moreDueFrom: RandomId | null = null;
  #partSince: Instant = 0;

  get queued(): readonly GuestWrite[] {
    return this.#queued;
  }

  get isIdle(): boolean {
    return this.round === null && this.#queued.length === 0;
  }

  isPending(key: BlockKey): boolean {
    return this.#pending.has(key);
  }

  /** Writes whose data has not been submitted yet. */
  notBegun(): readonly GuestWrite[] {
    const { round, queued } = this;
    return round?.phase === "intents" ? [...round.writes, ...queued] : queued;
  }

  unmirrored(writes: readonly GuestWrite[]): readonly GuestWrite[] {
    const mirrored = this.#mirrored;
    return mirrored.size === 0 ? writes : writes.filter(({ number }) => !mirrored.has(number));
  }

  /** Whether only a part of one epoch is queued, and has been for less than `patience`. */
  isEpochPartial(session: RandomId, patience: Milliseconds, now: Instant): boolean {
    if (session !== this.#moreDueFrom || now - this.#partSince >= patience) return false;
    return this.#queued[0]?.epoch === this.#queued.at(-1)?.epoch;
  }

  add(writes: readonly GuestWrite[]): void {
    for (const write of writes) {
      this.#queued.push(write);
      const key = blockKey(write.volume, write.lba);
      this.#pending.set(key, (this.#pending.get(key) ?? 0) + 1);
    }
  }

  /** Precedes `add` for a write from the peer. `moreDueFrom` is null if it ends its epoch. */
  expectMirrored({ number }: GuestWrite, moreDueFrom: RandomId | null, now: Instant): void {
    if (this.#queued.length === 0) this.#partSince = now;
    this.#moreDueFrom = moreDueFrom;
    // A write that this host's machine already made counts only once it is stored again.
    this.durable = Math.min(this.durable, number - 1);
  }

  markMirrored({ number }: GuestWrite): void {
    this.#mirrored.add(number);
  }

  /** The resync that mirrored them has ended, so these writes need dirty bits after all. */
  forgetMirrored(): void {
    this.#mirrored.clear();
  }

  hold(isHeld: boolean): void {
    this.isHeld = isHeld;
  }

  /** A round in flight ends by itself. */
  dropQueued(): void {
    for (const write of this.#queued.splice(0)) this.#release(write);
  }

  takeRound(): readonly GuestWrite[] {
    const epoch = this.#queued[0]?.epoch;
    const seen = new Set<BlockKey>();
    let taken = 0;
    for (const write of this.#queued) {
      const block = blockKey(write.volume, write.lba);
      if (write.epoch !== epoch || seen.has(block) || taken === ROUND_MAX) break;
      seen.add(block);
      taken += 1;
    }
    return this.#queued.splice(0, taken);
  }

  submitted(round: Round): void {
    this.round = round;
  }

  /** The commit of the round in flight is durable. */
  committed(token: number): Round {
    const { round } = this;
    invariant(round?.token === token, "rounds end in the order they began");
    this.round = null;
    if (round.phase === "intents") return round;
    const last = round.writes.at(-1);
    invariant(last !== undefined, "a round holds a write");
    this.durable = Math.max(this.durable, last.number);
    for (const write of round.writes) this.#release(write);
    return round;
  }

  /** The copy holds every write of its boot up to this number. */
  startFrom(durable: number): void {
    this.durable = durable;
  }

  #release({ volume, lba, number }: GuestWrite): void {
    const key = blockKey(volume, lba);
    const left = (this.#pending.get(key) ?? 0) - 1;
    if (left > 0) this.#pending.set(key, left);
    else this.#pending.delete(key);
    this.#mirrored.delete(number);
  }
}
