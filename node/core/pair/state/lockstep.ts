/** The active host's lockstep state. */

import type { EntryPayload, ReceiveMark } from "../../machine/entry.ts";
import type { Instant, Milliseconds } from "../../units.ts";
import { Comparison } from "./comparison.ts";
import { InputLog } from "./input-log.ts";
import { MachineCopy } from "./machine-copy.ts";
import { JOIN_WAIT } from "./protection.ts";

/** How long input may wait for all writes to complete. */
const BARRIER_MAX: Milliseconds = 100;
/** The wait grows by that much after each miss, this many times. */
const BARRIER_EXTENSIONS = 4;

/** Memory is checksummed in slices, one per `DIGEST_EVERY` with input: all of it each second. */
const DIGEST_TURNS = 20;
const DIGEST_EVERY: Milliseconds = 50;
/** Memory up to this many pages is checksummed whole, and also every `SMALL_ENTRIES` entries. */
const SMALL_MEMORY = 16;
const SMALL_ENTRIES = 32;

/** Receive marks that wait until the standby has acknowledged entry `cause`. */
interface HeldMarks {
  readonly cause: number;
  readonly marks: readonly ReceiveMark[];
}

export class ActiveLockstep {
  /**
   * `freezing`: the machine is being copied. `copying`: the copy is in flight. `following`: the
   * standby executes the log. `meeting`: input waits until every write is complete. `on`: each host
   * writes its own copy. `leaving`: the standby was told to drop its machine.
   */
  phase: "freezing" | "copying" | "following" | "meeting" | "on" | "leaving" = "freezing";
  /** When the join last made progress, or when lockstep began. */
  since: Instant;
  /**
   * While `following`, the earliest time for the barrier that starts lockstep. While `meeting`, its
   * deadline.
   */
  barrierAt: Instant;
  /** The last entry that the copy of the machine holds. */
  readonly copiedAt: number;
  /** The highest entry that the standby's machine has executed; 0 before it exists. */
  exec = 0;
  readonly copy: Readonly<MachineCopy> = new MachineCopy();
  readonly log: Readonly<InputLog> = new InputLog();
  readonly comparison: Readonly<Comparison> = new Comparison();
  readonly #held: HeldMarks[] = [];
  #missedBarriers = 0;
  #behindSince: Instant | null = null;
  #stalledSince: Instant | null = null;
  /** The entry that writes are waiting for the standby to execute, and the time so far. */
  #lag: { readonly entry: number; for: Milliseconds } | null = null;
  #digest: { readonly turn: number; readonly dueAt: Instant; readonly entry: number };

  /** Begins a join with a copy of the machine after entry `last`. */
  constructor(last: number, now: Instant) {
    this.since = now;
    this.barrierAt = now;
    this.copiedAt = last;
    this.#digest = { turn: 0, dueAt: now, entry: last };
  }

  /** The hosts swapped roles, and the standby's machine has executed up to `last`. */
  static established(last: number, now: Instant): ActiveLockstep {
    const lock = new ActiveLockstep(last, now);
    lock.exec = last;
    lock.begin(last, now);
    return lock;
  }

  get hasHeldMarks(): boolean {
    return this.#held.length > 0;
  }

  frozen(): void {
    this.phase = "copying";
  }

  copySent(): void {
    this.phase = "following";
  }

  partAcknowledged(now: Instant): void {
    if (this.copy.acknowledged(now)) this.since = now;
  }

  beginBarrier(roundTrip: Milliseconds, now: Instant): void {
    this.phase = "meeting";
    const pause = BARRIER_MAX * (1 + Math.min(this.#missedBarriers, BARRIER_EXTENSIONS));
    // The standby's acknowledgement of the last entry takes a round trip, behind any queue.
    this.barrierAt = now + pause + Math.max(3 * roundTrip, this.copy.delay);
  }

  barrierMissed(now: Instant): void {
    this.#missedBarriers += 1;
    this.phase = "following";
    this.barrierAt = now + JOIN_WAIT;
  }

  /** Both machines have executed up to `last`, and every write is complete. */
  begin(last: number, now: Instant): void {
    this.phase = "on";
    this.since = now;
    this.log.startAfter(last);
    this.comparison.startAfter(last);
  }

  leave(): void {
    this.phase = "leaving";
  }

  /** The standby reported its progress. */
  logged(received: number, exec: number): void {
    // Until the standby has the whole copy, its reports describe its previous machine.
    const hasCopy = this.phase !== "freezing" && this.phase !== "copying";
    if (hasCopy && this.copy.isAcknowledged && exec > this.exec) {
      this.exec = exec;
      this.#stalledSince = null;
    }
    if (received > this.log.received) this.log.acknowledged(received);
  }

  /** A new session continues the log after entry `received`. */
  resume(received: number): void {
    this.log.acknowledged(received);
    this.#stalledSince = null;
  }

  holdMarks(cause: number, marks: readonly ReceiveMark[]): void {
    this.#held.push({ cause, marks });
  }

  takeMarks(upTo: number): readonly HeldMarks[] {
    const rest = this.#held.findIndex(({ cause }) => cause > upTo);
    return this.#held.splice(0, rest === -1 ? this.#held.length : rest);
  }

  /** How long input has been waiting for a standby that is far behind. */
  behindFor(isBehind: boolean, now: Instant): Milliseconds {
    this.#behindSince = isBehind ? (this.#behindSince ?? now) : null;
    return now - (this.#behindSince ?? now);
  }

  /** How long the standby's machine has stalled behind entry `exec`. A restoring one is exempt. */
  stalledFor(exec: number, now: Instant): Milliseconds {
    const isBehind = this.exec > 0 && this.exec < exec;
    this.#stalledSince = isBehind ? (this.#stalledSince ?? now) : null;
    return now - (this.#stalledSince ?? now);
  }

  /** How long the standby has taken so far to reach an awaited entry. Null awaits nothing. */
  countLag(awaited: number | null, counted: Milliseconds): Milliseconds {
    if (awaited === null || this.exec >= awaited) this.#lag = null;
    else if (this.#lag === null || this.exec >= this.#lag.entry)
      this.#lag = { entry: awaited, for: 0 };
    else this.#lag.for += counted;
    return this.#lag?.for ?? 0;
  }

  /** The next slice of memory to checksum, if one is due after entry `last`. */
  takeDigest(pages: number, last: number, now: Instant): readonly EntryPayload[] {
    const isSmall = pages <= SMALL_MEMORY;
    const isDue = isSmall && last - this.#digest.entry >= SMALL_ENTRIES;
    if (this.phase !== "on" || (now < this.#digest.dueAt && !isDue)) return [];
    const turns = isSmall ? 1 : DIGEST_TURNS;
    const turn = this.#digest.turn % turns;
    this.#digest = { turn: turn + 1, dueAt: now + DIGEST_EVERY, entry: last };
    const first = Math.floor((turn * pages) / turns);
    return [{ kind: "digest", first, count: Math.floor(((turn + 1) * pages) / turns) - first }];
  }
}

interface Locked {
  readonly lock: Readonly<ActiveLockstep> | null;
}

/** Each host writes its own copy, and outputs wait for the standby to have their cause. */
export function isLockstepOn({ lock }: Locked): boolean {
  return lock !== null && (lock.phase === "on" || lock.phase === "leaving");
}

/** Output caused by entries up to this one may be released (LS6). */
export function releasableTo(vm: Locked, release: "received" | "compared"): number {
  const known = knownToStandby(vm);
  if (vm.lock === null || !isLockstepOn(vm) || release === "received") return known;
  return Math.min(known, vm.lock.comparison.compared);
}

/** The standby has every entry up to here, or needs none (LS6). */
export function knownToStandby(vm: Locked): number {
  return vm.lock !== null && isLockstepOn(vm) ? vm.lock.log.received : Number.MAX_SAFE_INTEGER;
}
