/**
 * The active host's side of lockstep: the log goes to the standby before the machine executes it,
 * and outputs wait for the standby to have it.
 */

import type { Entry, EntryPayload, MachineResult } from "../../machine/entry.ts";
import { BLOCK_SIZE } from "../../units.ts";
import { mark } from "../../vm/host.ts";
import { acknowledge } from "../../vm/output.ts";
import type { PeerBody } from "../contract/frames.ts";
import { leaveLockstep } from "../session/end-lockstep.ts";
import { sendStream } from "../session/send.ts";
import { isLockstepWanted } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { type ActiveLockstep, knownToStandby } from "../state/lockstep.ts";
import type { OpenSession } from "../state/session.ts";
import type { RunningVm } from "../state/vm.ts";
import { compareSums } from "./checksums.ts";
import { checkTrap } from "./mismatch.ts";

/**
 * Bounds of the log (LS4): entries and client bytes not acknowledged, entries acknowledged and not
 * executed.
 */
const UNACKED_MAX = 1_024;
const UNACKED_BYTES_MAX = 4 * 1024 * 1024;
const BEHIND_MAX = 4_096;
/** Milliseconds that input may wait for the standby's machine before lockstep is dropped. */
const SLOW_MAX = 500;
/** Most entries and client bytes in one frame. */
const FRAME_ENTRIES = 256;
const FRAME_BYTES = 64 * 1024;

/** Memory is checksummed in slices, one per `DIGEST_EVERY` ms with input: all of it each second. */
const DIGEST_TURNS = 20;
const DIGEST_EVERY = 50;
/** Memory up to this many pages is checksummed whole, and also every `SMALL_ENTRIES` entries. */
const SMALL_MEMORY = 16;
const SMALL_ENTRIES = 32;

/** Whether input must wait for the standby. */
export function isLogHeld(host: HostState, vm: RunningVm): boolean {
  const { lock } = vm;
  if (lock === null || lock.phase === "freezing" || lock.phase === "copying") return false;
  if (lock.phase === "meeting" || lock.phase === "leaving") return true;
  // Lockstep ends only with nothing in flight, which never happens under load.
  if (lock.phase === "on" && !isLockstepWanted(host)) return true;
  // Clients do not wait for a standby that is still catching up.
  if (lock.phase === "following") return false;
  const isBehind = isFarBehind(vm, lock);
  noteSlow(host, lock, isBehind);
  return isBehind || lock.log.length >= UNACKED_MAX || lock.logBytes >= UNACKED_BYTES_MAX;
}

/** A machine that is being restored has not begun to follow. */
function isFarBehind(vm: RunningVm, lock: ActiveLockstep): boolean {
  return lock.exec > 0 && vm.exec - lock.exec > BEHIND_MAX;
}

function noteSlow(host: HostState, lock: ActiveLockstep, isBehind: boolean): void {
  if (!isBehind) {
    lock.slowSince = null;
    return;
  }
  mark(host, "standby-behind");
  lock.slowSince ??= host.now;
  if (host.now - lock.slowSince < SLOW_MAX) return;
  leaveLockstep(host, "the standby's machine cannot keep up");
}

/** The next slice of memory to checksum, if one is due. */
export function digestIfDue(host: HostState, { lock, last }: RunningVm): readonly EntryPayload[] {
  if (lock?.phase !== "on") return [];
  const pages = host.config.machine.memoryPages;
  const isSmall = pages <= SMALL_MEMORY;
  const isDue = isSmall && last - lock.digestedAt >= SMALL_ENTRIES;
  if (host.now < lock.digestAt && !isDue) return [];
  const turns = isSmall ? 1 : DIGEST_TURNS;
  const turn = lock.digestTurn % turns;
  lock.digestTurn = turn + 1;
  lock.digestedAt = last;
  lock.digestAt = host.now + DIGEST_EVERY;
  const first = Math.floor((turn * pages) / turns);
  const count = Math.floor(((turn + 1) * pages) / turns) - first;
  return [{ kind: "digest", first, count }];
}

/** LS2: before the machine has them. */
export function logEntries(host: HostState, vm: RunningVm, entries: readonly Entry[]): void {
  const { lock } = vm;
  if (lock === null) return;
  lock.log.push(...entries);
  let size = 0;
  for (const entry of entries) size += bytesOf(entry);
  lock.logBytes += size;
  if (lock.exec === 0 || isFarBehind(vm, lock)) lock.keptBytes += size;
  if (lock.phase !== "freezing" && host.session.kind === "open")
    sendLog(host, host.session, entries);
}

export function sendLog(host: HostState, session: OpenSession, entries: readonly Entry[]): void {
  let from = 0;
  let size = 0;
  for (const [index, entry] of entries.entries()) {
    const isFull = index - from === FRAME_ENTRIES || size >= FRAME_BYTES;
    if (isFull) {
      sendStream(host, session, { kind: "log", entries: entries.slice(from, index) });
      from = index;
      size = 0;
    }
    size += bytesOf(entry);
  }
  if (from < entries.length)
    sendStream(host, session, { kind: "log", entries: entries.slice(from) });
}

/** Bytes of overhead per segment, which dominate when many clients send little. */
const SEGMENT_HEADER = 20;

function bytesOf(entry: Entry): number {
  if (entry.kind === "dr" && entry.request.kind === "stage")
    return entry.request.blocks.length * BLOCK_SIZE;
  if (entry.kind !== "input") return 0;
  let size = 0;
  for (const { bytes } of entry.segments) size += bytes.length + SEGMENT_HEADER;
  return size;
}

/** The standby has the whole copy. Earlier reports describe its previous machine. */
function isCopyThere({ phase, partsOut }: ActiveLockstep): boolean {
  return phase !== "freezing" && phase !== "copying" && partsOut.length === 0;
}

export function takeLogged(host: HostState, body: PeerBody & { kind: "logged" }): void {
  const { vm } = host;
  const lock = vm.kind === "running" ? vm.lock : null;
  if (vm.kind !== "running" || lock === null) {
    mark(host, "logged-ignored");
    return;
  }
  const exec = isCopyThere(lock) ? body.exec : 0;
  if (exec > lock.exec) lock.stillSince = null;
  lock.exec = Math.max(lock.exec, exec);
  if (body.received > lock.received) {
    lock.received = body.received;
    forgetLog(lock, body.received);
  }
  compareSums(host, vm, lock, { whose: "peer", ...body });
}

/** Drops entries up to `to`, which the standby holds. */
export function forgetLog(lock: ActiveLockstep, to: number): void {
  const first = lock.log[0];
  if (first === undefined || first.i > to) return;
  const known = Math.min(to - first.i + 1, lock.log.length);
  for (const entry of lock.log.slice(0, known)) lock.logBytes -= bytesOf(entry);
  lock.log = lock.log.slice(known);
}

/** Compares this machine's checksums. Acknowledgements wait for the standby, as output does. */
export function noteResult(host: HostState, vm: RunningVm, result: MachineResult): void {
  const { lock } = vm;
  if (lock !== null) {
    compareSums(host, vm, lock, { whose: "own", ...result });
    checkTrap(host, vm, lock);
  }
  if (result.receives.length === 0) return;
  for (const { session, position } of result.receives) vm.received.set(session, position);
  if (result.exec <= knownToStandby(vm)) acknowledge(host, vm, result.receives);
  else vm.lock?.receives.push({ cause: result.exec, marks: result.receives });
}

export function acknowledgeKnown(host: HostState, vm: RunningVm): void {
  const { lock } = vm;
  if (lock === null || lock.receives.length === 0) return;
  const known = knownToStandby(vm);
  const due = lock.receives.filter(({ cause }) => cause <= known);
  if (due.length === 0) return;
  lock.receives = lock.receives.slice(due.length);
  for (const { marks } of due) acknowledge(host, vm, marks);
}
