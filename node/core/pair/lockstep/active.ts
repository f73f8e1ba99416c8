/**
 * The active host's side of lockstep: the log goes to the standby before the machine executes it,
 * and outputs wait for the standby to have it.
 */

import type { Entry, EntryPayload, MachineResult } from "../../machine/entry.ts";
import { mark } from "../../vm/host.ts";
import { acknowledge } from "../../vm/output.ts";
import type { BodyOf } from "../contract/frames.ts";
import { leaveLockstep } from "../session/end-lockstep.ts";
import { sendStream } from "../session/send.ts";
import { isLockstepWanted } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { bytesOf } from "../state/input-log.ts";
import { type ActiveLockstep, knownToStandby } from "../state/lockstep.ts";
import type { OpenSession } from "../state/session.ts";
import type { RunningVm } from "../state/vm.ts";
import { checkTrap, machinesDiffer } from "./mismatch.ts";

/** Most entries that the standby may have acknowledged and not executed (LS4). */
const BEHIND_MAX = 4_096;
/** Milliseconds that input may wait for the standby's machine before lockstep is dropped. */
const SLOW_MAX = 500;
/** Most entries and client bytes in one frame. */
const FRAME_ENTRIES = 256;
const FRAME_BYTES = 64 * 1024;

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
  if (isBehind) mark(host, "standby-behind");
  if (lock.behindFor(isBehind, host.now) >= SLOW_MAX)
    leaveLockstep(host, "the standby's machine cannot keep up");
  return isBehind || lock.log.isFull;
}

/** A machine that is being restored has not begun to follow. */
function isFarBehind(vm: RunningVm, lock: Readonly<ActiveLockstep>): boolean {
  return lock.exec > 0 && vm.exec - lock.exec > BEHIND_MAX;
}

/** The next slice of memory to checksum, if one is due. */
export function digestIfDue(host: HostState, { lock, last }: RunningVm): readonly EntryPayload[] {
  return lock?.takeDigest(host.config.machine.memoryPages, last, host.now) ?? [];
}

/** LS2: before the machine has them. */
export function logEntries(host: HostState, vm: RunningVm, entries: readonly Entry[]): void {
  const { lock } = vm;
  if (lock === null) return;
  lock.log.append(entries, lock.exec === 0 || isFarBehind(vm, lock));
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

export function onLogged(host: HostState, body: BodyOf<"logged">): void {
  const { vm } = host;
  const lock = vm.kind === "running" ? vm.lock : null;
  if (vm.kind !== "running" || lock === null) {
    mark(host, "logged-ignored");
    return;
  }
  lock.logged(body.received, body.exec);
  const where = lock.comparison.add("peer", body);
  if (where !== null) machinesDiffer(host, vm, where);
}

/** Compares this machine's checksums. Acknowledgements wait for the standby, as output does. */
export function noteResult(host: HostState, vm: RunningVm, result: MachineResult): void {
  const { lock } = vm;
  if (lock !== null) {
    const where = lock.comparison.add("own", result);
    if (where !== null) machinesDiffer(host, vm, where);
    checkTrap(host, vm, lock);
  }
  if (result.receives.length === 0) return;
  for (const { session, position } of result.receives) vm.received.set(session, position);
  if (result.exec <= knownToStandby(vm)) acknowledge(host, vm, result.receives);
  else vm.lock?.holdMarks(result.exec, result.receives);
}

export function acknowledgeKnown(host: HostState, vm: RunningVm): void {
  const { lock } = vm;
  if (lock === null || !lock.hasHeldMarks) return;
  for (const { marks } of lock.takeMarks(knownToStandby(vm))) acknowledge(host, vm, marks);
}
