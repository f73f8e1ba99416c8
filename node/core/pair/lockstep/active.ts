/**
 * The active host's side of lockstep, in which both hosts execute the same log of input entries on
 * their own machine (instance of the VM). guest/run.ts calls these functions around each batch of
 * input.
 *
 * The log goes to the standby before the machine executes it, and replies wait until the standby
 * has their input. So a takeover never contradicts what a client has seen. Rule numbers refer to
 * docs/internals/protocol.
 */

import type { Entry, EntryPayload, MachineResult } from "../../machine/entry.ts";
import { markCoverage } from "../../vm/host.ts";
import { acknowledge } from "../../vm/output.ts";
import type { BodyOf } from "../contract/frames.ts";
import { leaveLockstep } from "../session/end-lockstep.ts";
import { sendStream } from "../session/send.ts";
import { type ActiveLockstep, receivedByStandby } from "../state/active-lockstep.ts";
import { isLockstepWanted } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { bytesOf } from "../state/input-log.ts";
import type { OpenSession } from "../state/session.ts";
import type { RunningVm } from "../state/vm.ts";
import { checkTrap, machinesDiffer } from "./mismatch.ts";

/**
 * Most entries that the standby may have acknowledged and not executed. This bounds its memory and
 * the time of a takeover (rule LS4).
 */
const BEHIND_MAX = 4_096;
/** Milliseconds that input may wait for the standby's machine before lockstep is dropped. */
const SLOW_MAX = 500;
/** Most entries and client bytes in one frame. */
const FRAME_ENTRIES = 256;
const FRAME_BYTES = 64 * 1024;

/**
 * How long the standby's machine may lag. A replica of checkpoints has no thread of its own, so it
 * stalls with its host and its link, for which the failure timeout allows.
 */
export function standbyLimit({ traits, config }: HostState, least: number): number {
  return traits.readsDisk ? Math.max(least, 2 * config.timing.silence) : least;
}

/** Whether input must wait for the standby. */
export function mustWaitForStandby(host: HostState, vm: RunningVm): boolean {
  const { lockstep } = vm;
  if (lockstep === null || lockstep.phase === "freezing" || lockstep.phase === "copying")
    return false;
  if (lockstep.phase === "barrier" || lockstep.phase === "leaving") return true;
  // Lockstep ends only with nothing in flight, which never happens under load.
  if (lockstep.phase === "on" && !isLockstepWanted(host)) return true;
  // Clients do not wait for a standby that is still catching up.
  if (lockstep.phase === "following") return false;
  const isBehind = isFarBehind(vm, lockstep);
  if (isBehind) markCoverage(host, "standby-behind");
  if (lockstep.behindFor(isBehind, host.now) >= standbyLimit(host, SLOW_MAX))
    leaveLockstep(host, "the standby's machine cannot keep up");
  return isBehind || lockstep.log.isFull;
}

/** Whether the standby lags too far. A machine that is still being restored does not count. */
function isFarBehind(vm: RunningVm, lockstep: Readonly<ActiveLockstep>): boolean {
  return lockstep.exec > 0 && vm.exec - lockstep.exec > BEHIND_MAX;
}

/** The next slice of memory to checksum, if one is due. */
export function digestIfDue(
  host: HostState,
  { lockstep, last }: RunningVm,
): readonly EntryPayload[] {
  return lockstep?.takeDigest(host.config.machine.memoryPages, last, host.now) ?? [];
}

/**
 * Logs the entries and sends them to the standby. Call it before they are executed, so that
 * replication does not wait for execution (rule LS2).
 */
export function logEntries(host: HostState, vm: RunningVm, entries: readonly Entry[]): void {
  const { lockstep } = vm;
  if (lockstep === null) return;
  lockstep.log.append(entries, lockstep.exec === 0 || isFarBehind(vm, lockstep));
  if (lockstep.phase !== "freezing" && host.session.kind === "open")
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
  const lockstep = vm.kind === "running" ? vm.lockstep : null;
  if (vm.kind !== "running" || lockstep === null) {
    markCoverage(host, "logged-ignored");
    return;
  }
  lockstep.logged(body.received, body.exec);
  const where = lockstep.comparison.add("peer", body);
  if (where !== null) machinesDiffer(host, vm, where);
}

/** Compares this machine's checksums. Acknowledgements wait for the standby, as output does. */
export function noteResult(host: HostState, vm: RunningVm, result: MachineResult): void {
  const { lockstep } = vm;
  if (result.loggedCopy?.pagesLeft !== vm.loggedCopy?.pagesLeft) lockstep?.pagesLogged(host.now);
  vm.loggedCopy = result.loggedCopy;
  if (lockstep !== null) {
    const where = lockstep.comparison.add("own", result);
    if (where !== null) machinesDiffer(host, vm, where);
    checkTrap(host, vm, lockstep);
  }
  if (result.receives.length === 0) return;
  for (const { session, position } of result.receives) vm.received.set(session, position);
  if (result.exec <= receivedByStandby(vm)) acknowledge(host, vm, result.receives);
  else vm.lockstep?.holdReceipts(result.exec, result.receives);
}

export function acknowledgeReplicated(host: HostState, vm: RunningVm): void {
  const { lockstep } = vm;
  if (lockstep === null || !lockstep.hasHeldReceipts) return;
  for (const { marks } of lockstep.takeReceipts(receivedByStandby(vm)))
    acknowledge(host, vm, marks);
}
