/**
 * The active host's state in lockstep (Level 3), where the standby runs its own instance of the VM
 * (its machine) from the same input log.
 *
 * A standby joins while the VM keeps running:
 *
 * 1. The active host takes a snapshot of its machine and sends it.
 * 2. The standby restores the snapshot and executes the log until it has nearly caught up.
 * 3. The active host pauses input until both machines and disks are level. This is the barrier.
 *
 * lockstep/join.ts creates an `ActiveLockstep` and drives those steps. lockstep/active.ts then uses
 * it to hold output back until the standby has the input that caused it. Rule numbers refer to
 * docs/internals/protocol.
 */

import type { EntryPayload, LoggedCopy, ReceiveMark } from "../../machine/entry.ts";
import type { Instant, Milliseconds } from "../../units.ts";
import { Comparison } from "./comparison.ts";
import { InputLog } from "./input-log.ts";
import { MachineCopy } from "./machine-copy.ts";
import { JOIN_WAIT } from "./protection.ts";

/** How long a barrier may pause input without progress before it is abandoned. */
const BARRIER_MAX: Milliseconds = 100;
/** After each abandoned barrier the limit grows by `BARRIER_MAX`, at most this many times. */
const BARRIER_EXTENSIONS = 4;

/**
 * The machines compare checksums of their memory, one slice at a time and all of it each second.
 */
const DIGEST_SLICES = 20;
const DIGEST_EVERY: Milliseconds = 50;
/**
 * Memory up to this many pages is checksummed whole, and also every `SMALL_MEMORY_ENTRIES` entries.
 */
const SMALL_MEMORY_PAGES = 16;
const SMALL_MEMORY_ENTRIES = 32;

/**
 * Acknowledgements of client input. They wait until the standby has log entry `cause`, because a
 * switch frees the bytes that are acknowledged.
 */
interface HeldReceipts {
  readonly cause: number;
  readonly marks: readonly ReceiveMark[];
}

/** The numbers of the VM's last complete write, and of its last write. */
interface Writes {
  readonly completed: number;
  readonly lastWrite: number;
}

interface Barrier extends Writes {
  readonly limit: Milliseconds;
}

export class ActiveLockstep {
  /**
   * - `freezing`: the machine is taking its snapshot.
   * - `copying`: the snapshot is being sent.
   * - `following`: the standby executes the log to catch up.
   * - `barrier`: input waits until every write is complete.
   * - `on`: each machine writes its own disk, and the standby can take over from memory.
   * - `leaving`: the standby was told to drop its machine, and has not confirmed that.
   */
  phase: "freezing" | "copying" | "following" | "barrier" | "on" | "leaving" = "freezing";
  /** When the join last made progress, or when lockstep began. */
  since: Instant;
  /**
   * While `following`, the earliest time for the barrier that starts lockstep. While `barrier`, its
   * deadline.
   */
  barrierAt: Instant;
  /** The last log entry that the snapshot includes. */
  readonly copiedAfterEntry: number;
  /** The highest entry that the standby's machine has executed; 0 before it exists. */
  exec = 0;
  readonly copy: Readonly<MachineCopy> = new MachineCopy();
  readonly log: Readonly<InputLog> = new InputLog();
  readonly comparison: Readonly<Comparison> = new Comparison();
  readonly #held: HeldReceipts[] = [];
  #missedBarriers = 0;
  /** The barrier's time limit, and the writes that it found in flight and still waits for. */
  #barrier: Barrier = { limit: 0, completed: 0, lastWrite: 0 };
  #behindSince: Instant | null = null;
  #stalledSince: Instant | null = null;
  /** The entry that writes are waiting for the standby to execute, and the time so far. */
  #lag: { readonly entry: number; duration: Milliseconds } | null = null;
  /** The next slice of memory to compare, when it is due, and the entry of the last comparison. */
  #digest: { readonly slice: number; readonly dueAt: Instant; readonly entry: number };

  /** Begins a join with a snapshot of the machine after log entry `last`. */
  constructor(last: number, now: Instant) {
    this.since = now;
    this.barrierAt = now;
    this.copiedAfterEntry = last;
    this.#digest = { slice: 0, dueAt: now, entry: last };
  }

  /** For the new active host after a migration. Both machines have executed up to `last`. */
  static established(last: number, now: Instant): ActiveLockstep {
    const lockstep = new ActiveLockstep(last, now);
    lockstep.exec = last;
    lockstep.begin(last, now);
    return lockstep;
  }

  get hasHeldReceipts(): boolean {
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

  /** More of the memory has entered the log, so the join is making progress. */
  pagesLogged(now: Instant): void {
    if (this.phase === "following") this.since = now;
  }

  /** Whether the snapshot and the log since then hold all of the machine's memory (rule CP5). */
  isCopyWhole(copy: LoggedCopy | undefined): boolean {
    return copy === undefined || (copy.after === this.copiedAfterEntry && copy.pagesLeft === 0);
  }

  beginBarrier(roundTrip: Milliseconds, { completed, lastWrite }: Writes, now: Instant): void {
    this.phase = "barrier";
    const pause = BARRIER_MAX * (1 + Math.min(this.#missedBarriers, BARRIER_EXTENSIONS));
    // The standby's acknowledgement of the last entry takes a round trip, behind any queue.
    const limit = pause + Math.max(3 * roundTrip, this.copy.delay);
    this.#barrier = { limit, completed, lastWrite };
    this.barrierAt = now + limit;
  }

  /**
   * Restarts the barrier's time limit when one of its writes completes. New input would have waited
   * behind those writes too, and on slow disks no fixed time suffices for them.
   */
  writesCompleted(upTo: number, now: Instant): void {
    const completed = Math.min(upTo, this.#barrier.lastWrite);
    if (completed <= this.#barrier.completed) return;
    this.#barrier = { ...this.#barrier, completed };
    this.barrierAt = now + this.#barrier.limit;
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

  /** The standby has received the log up to entry `received`, and executed it up to `exec`. */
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

  holdReceipts(cause: number, marks: readonly ReceiveMark[]): void {
    this.#held.push({ cause, marks });
  }

  /** Removes and returns the acknowledgements that waited for entries up to `upTo`. */
  takeReceipts(upTo: number): readonly HeldReceipts[] {
    const firstLater = this.#held.findIndex(({ cause }) => cause > upTo);
    return this.#held.splice(0, firstLater === -1 ? this.#held.length : firstLater);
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
  countLag(awaited: number | null, elapsed: Milliseconds): Milliseconds {
    if (awaited === null || this.exec >= awaited) this.#lag = null;
    else if (this.#lag === null || this.exec >= this.#lag.entry)
      this.#lag = { entry: awaited, duration: 0 };
    else this.#lag.duration += elapsed;
    return this.#lag?.duration ?? 0;
  }

  /** The log entry that makes both machines checksum a slice of memory, if one is due. */
  takeDigest(pages: number, last: number, now: Instant): readonly EntryPayload[] {
    const isSmall = pages <= SMALL_MEMORY_PAGES;
    const isDue = isSmall && last - this.#digest.entry >= SMALL_MEMORY_ENTRIES;
    if (this.phase !== "on" || (now < this.#digest.dueAt && !isDue)) return [];
    const slices = isSmall ? 1 : DIGEST_SLICES;
    const slice = this.#digest.slice % slices;
    this.#digest = { slice: slice + 1, dueAt: now + DIGEST_EVERY, entry: last };
    const first = Math.floor((slice * pages) / slices);
    return [{ kind: "digest", first, count: Math.floor(((slice + 1) * pages) / slices) - first }];
  }
}

interface LockstepVm {
  readonly lockstep: Readonly<ActiveLockstep> | null;
}

/** Whether the standby could take over from memory, so that output must wait for it. */
export function isLockstepOn({ lockstep }: LockstepVm): boolean {
  return lockstep !== null && (lockstep.phase === "on" || lockstep.phase === "leaving");
}

/**
 * Output caused by log entries up to this one may be released, because the standby has them
 * (rule LS6).
 */
export function releasableTo(vm: LockstepVm, release: "received" | "compared"): number {
  const known = receivedByStandby(vm);
  if (vm.lockstep === null || !isLockstepOn(vm) || release === "received") return known;
  return Math.min(known, vm.lockstep.comparison.compared);
}

/**
 * The last entry that the standby has received, which limits output (rule LS6). Without lockstep
 * there is no limit.
 */
export function receivedByStandby(vm: LockstepVm): number {
  return vm.lockstep !== null && isLockstepOn(vm)
    ? vm.lockstep.log.received
    : Number.MAX_SAFE_INTEGER;
}
