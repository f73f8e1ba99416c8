/** The active host's lockstep state. */

import type { Entry, ReceiveMark } from "../../machine/entry.ts";
import type { Instant } from "../../units.ts";
import { Pacer } from "./pacer.ts";

export interface ActiveLockstep {
  /**
   * `freezing`: the machine is being copied. `copying`: the copy is in flight. `following`: the
   * standby executes the log. `meeting`: input waits until every write is complete. `on`: each host
   * writes its own copy. `leaving`: the standby was told to drop its machine. /
   */
  phase: "freezing" | "copying" | "following" | "meeting" | "on" | "leaving";
  /** When the join began, or when lockstep did. */
  since: Instant;
  /** `following`: not to meet before. `meeting`: given up at. */
  meetAt: Instant;
  /** Last entry that the copy of the machine holds. */
  readonly copiedAt: number;
  /** Highest entry that the standby holds. */
  received: number;
  /** Highest entry that the standby's machine executed; 0 before there is one. */
  exec: number;
  /** Entries that it has not acknowledged. */
  log: Entry[];
  /** Client bytes in `log`. */
  logBytes: number;
  /** Client bytes that the standby keeps because its machine has not begun. */
  keptBytes: number;
  /** Parts of the copy sent and not answered. */
  readonly partsOut: { readonly bytes: number; readonly sentAt: Instant }[];
  /** The rest of what was last read from the machine. */
  unsent: { readonly bytes: Uint8Array; readonly isLast: boolean } | null;
  readonly pacer: Pacer;
  /** Pauses of the input that were too short for both hosts to finish. */
  missedMeetings: number;
  isReading: boolean;
  /** Own checksums, or the standby's, that wait for the other's. */
  readonly sums: SumsToCompare;
  /** Both machines' results match up to this entry. */
  compared: number;
  /** Where the machines diverged. Comparison stops there. */
  differsAt: string | null;
  /** Entry at which the standby's guest trapped; null: it did not. */
  trappedAt: number | null;
  /** Receive marks that wait for the standby's acknowledgement of `cause`. */
  receives: { readonly cause: number; readonly marks: readonly ReceiveMark[] }[];
  /** Since when input waits for a standby that executes too slowly; null: it does not. */
  slowSince: Instant | null;
  /** The entry that writes are waiting for the standby to execute, and the milliseconds so far. */
  lag: { readonly entry: number; for: number } | null;
  /**
   * Since when the standby's machine has not moved, although this one is ahead; null: it does, or
   * is not behind.
   */
  stillSince: Instant | null;
  /** The next slice of memory to checksum. */
  digestTurn: number;
  digestAt: Instant;
  /** Last entry before the last turn. */
  digestedAt: number;
}

export interface SumsToCompare {
  readonly own: Map<number, number>;
  readonly peer: Map<number, number>;
}

/** @param last entry that the copy, or the standby's machine, holds */
export function newLockstep(phase: "freezing" | "on", now: Instant, last: number): ActiveLockstep {
  const held = phase === "on" ? last : 0;
  return {
    phase,
    since: now,
    meetAt: now,
    copiedAt: last,
    received: held,
    exec: held,
    log: [],
    logBytes: 0,
    keptBytes: 0,
    partsOut: [],
    unsent: null,
    pacer: new Pacer(),
    missedMeetings: 0,
    isReading: false,
    sums: { own: new Map(), peer: new Map() },
    compared: held,
    differsAt: null,
    trappedAt: null,
    receives: [],
    slowSince: null,
    lag: null,
    stillSince: null,
    digestTurn: 0,
    digestAt: now,
    digestedAt: last,
  };
}

interface Locked {
  readonly lock: ActiveLockstep | null;
}

/** Each host writes its own copy, and outputs wait for the standby to have their cause. */
export function isLockstepOn({ lock }: Locked): boolean {
  return lock !== null && (lock.phase === "on" || lock.phase === "leaving");
}

/** Output caused by entries up to this one may be released (LS6). */
export function releasableTo(vm: Locked, release: "received" | "compared"): number {
  const known = knownToStandby(vm);
  if (vm.lock === null || !isLockstepOn(vm) || release === "received") return known;
  return Math.min(known, vm.lock.compared);
}

/** The standby has every entry up to here, or needs none (LS6). */
export function knownToStandby(vm: Locked): number {
  return vm.lock !== null && isLockstepOn(vm) ? vm.lock.received : Number.MAX_SAFE_INTEGER;
}
