/**
 * The standby's side of lockstep. It restores a snapshot of the active host's machine (its instance
 * of the VM), acknowledges the input log as it arrives, and executes it on that shadow VM
 * (state/shadow.ts). It reports checksums for comparison, and keeps the output in case it must take
 * over. The `on...` functions handle the active host's frames, and `executeIfDue` runs after every
 * event. Rule numbers refer to docs/internals/protocol.
 */

import { sameBoot, type VmBoot } from "../../identity.ts";
import {
  LAST_POSITION,
  type MachineOutput,
  type MachineResult,
  type ReceiveMark,
  type RestoredMachine,
} from "../../machine/entry.ts";
import { markCoverage } from "../../vm/host.ts";
import { freeDeliveredOutput, noteEnded } from "../../vm/sessions.ts";
import type { BodyOf, EndedSession } from "../contract/frames.ts";
import { reopenSession } from "../session/close.ts";
import { dropShadow } from "../session/end-lockstep.ts";
import { sendStream } from "../session/send.ts";
import type { MachineSums } from "../state/comparison.ts";
import { emit, isHalted, lockstepSession } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import type { OpenSession } from "../state/session.ts";
import { Shadow } from "../state/shadow.ts";
import { RunningVm } from "../state/vm.ts";
import { completeWrites } from "../storage/complete.ts";
import { enqueue } from "../storage/writer.ts";

export function onJoin(host: HostState, session: OpenSession, body: BodyOf<"join">): void {
  const { verdict } = session;
  const isCurrent =
    verdict.kind === "in-sync" ? verdict.resyncSource === null : verdict.kind === "redirect";
  if (host.shadow !== null) dropShadow(host, "the runner sends another copy");
  if (
    !isCurrent ||
    host.vm.kind !== "none" ||
    !host.disk.isGood ||
    host.eligibility.barred !== null
  ) {
    markCoverage(host, "join-refused");
    sendStream(host, session, { kind: "left-lockstep", why: "the standby cannot follow now" });
    return;
  }
  host.protection.follow(body.level);
  const vm = new RunningVm(host, body.vmBoot);
  vm.last = body.last;
  vm.lastT = body.time;
  vm.term = body.term;
  for (const ended of body.ended) rememberEnded(vm, ended);
  host.shadow = new Shadow(vm, host.now);
}

export function onPart(
  host: HostState,
  session: OpenSession,
  { bytes, isLast }: BodyOf<"machine-part">,
): void {
  const { shadow } = host;
  if (shadow?.phase !== "receiving") {
    markCoverage(host, "machine-part-late");
    return;
  }
  const parts = shadow.addPart(bytes, isLast);
  sendStream(host, session, { kind: "machine-next" });
  if (parts !== null) emit(host, { kind: "machine-restore", vmBoot: shadow.vm.vmBoot, parts });
}

export function machineRestored(host: HostState, vmBoot: VmBoot, state: RestoredMachine): void {
  const { shadow } = host;
  if (shadow === null || !sameBoot(shadow.vm.vmBoot, vmBoot)) return;
  const { vm } = shadow;
  shadow.restored();
  vm.exec = state.exec;
  vm.timerAt = state.timerAt;
  vm.lastT = Math.max(vm.lastT, state.time);
  host.mirror.follow(state);
  keepOutputs(shadow, state.outputs);
  noteReceived(vm, state.receives);
  vm.isBusy = false;
  const session = lockstepSession(host);
  if (session !== null) sendLogged(host, session, shadow);
}

/** Appends and acknowledges log entries. A gap means a damaged stream, and ends lockstep. */
export function onLog(host: HostState, session: OpenSession, { entries }: BodyOf<"log">): void {
  const { shadow } = host;
  if (shadow === null) {
    markCoverage(host, "log-without-a-machine");
    return;
  }
  if (!shadow.append(entries, host.now)) {
    markCoverage(host, "log-gap");
    fallBackToMirror(host, "the log has a gap");
    return;
  }
  sendLogged(host, session, shadow);
}

function sendLogged(
  host: HostState,
  session: OpenSession,
  { vm }: Readonly<Shadow>,
  { chains, pages }: MachineSums = { chains: [], pages: [] },
): void {
  sendStream(host, session, { kind: "logged", received: vm.last, exec: vm.exec, chains, pages });
}

/**
 * Repeats what the last session may have lost: a trap, and the latest checksum, for which output
 * may be waiting.
 */
export function resendExecuted(
  host: HostState,
  session: OpenSession,
  shadow: Readonly<Shadow>,
): void {
  const { sum, trappedAt } = shadow;
  sendLogged(host, session, shadow, { chains: sum === null ? [] : [sum], pages: [] });
  if (trappedAt !== null) sendStream(host, session, { kind: "trapped", at: trappedAt });
}

/**
 * Lockstep begins, with no mirrored write in flight (rule LS27). From the next entry this host
 * writes its own disk, and only from now on may it take over from memory (rule LS28).
 */
export function beginOwnWrites(host: HostState): void {
  const { shadow } = host;
  if (shadow?.phase !== "following" || shadow.vm.exec < shadow.vm.last) {
    markCoverage(host, "lockstep-ignored");
    fallBackToMirror(host, "lockstep began without this host's machine");
    return;
  }
  shadow.beginLockstep();
  host.mismatch.machineReplaced();
  host.mirror.beginLockstep();
  host.writer.startFrom(host.mirror.lastWrite);
  completeWrites(host);
}

export function executeIfDue(host: HostState): void {
  const { shadow } = host;
  if (shadow === null || !shadow.hasWork || host.isMoreDue || isHalted(host)) return;
  const entries = shadow.beginBatch(host.now);
  emit(host, { kind: "machine-run", vmBoot: shadow.vm.vmBoot, entries });
}

/** A reset discards unread output, as in TCP. */
function rememberEnded(vm: RunningVm, { session, received, isReset }: EndedSession): void {
  vm.ended.add(session);
  noteReceived(vm, [{ session, position: received }]);
  if (!isReset) return;
  const reset = { what: "reset", bytes: new Uint8Array(0), cause: 0, barrier: 0 } as const;
  vm.sent.set(session, [{ session, position: LAST_POSITION, ...reset }]);
}

/** Only the active host acknowledges. The standby keeps the positions for a takeover. */
function noteReceived(vm: RunningVm, marks: readonly ReceiveMark[]): void {
  for (const { session, position } of marks) {
    vm.ackedInput.set(session, position);
    vm.received.set(session, position);
  }
}

export function shadowResult(
  host: HostState,
  shadow: Readonly<Shadow>,
  result: MachineResult,
): void {
  const { vm } = shadow;
  const entries = shadow.endBatch(result, host.now);
  keepOutputs(shadow, result.outputs);
  noteReceived(vm, result.receives);
  // This comes after `keepOutputs`, since the client may already have that output.
  for (const entry of entries) {
    if (entry.kind === "sent-through") freeDeliveredOutput(vm, entry.session, entry.position);
    if (entry.kind === "session" && entry.what === "reset") vm.sent.delete(entry.session);
  }
  noteEnded(vm, result.ended);
  host.mirror.executed(result);
  if (shadow.phase === "on" && result.writes.length > 0) {
    host.mirror.awaitPeer(result.writes);
    enqueue(host, result.writes);
  }
  completeWrites(host);
  const session = lockstepSession(host);
  if (session === null) return;
  sendLogged(host, session, shadow, result);
  if (result.trap !== null) sendStream(host, session, { kind: "trapped", at: result.trap.at });
}

/** After a takeover these are resent from each client's position. */
function keepOutputs({ vm }: Readonly<Shadow>, outputs: readonly MachineOutput[]): void {
  for (const output of outputs) {
    const kept = vm.sent.get(output.session);
    if (kept === undefined) vm.sent.set(output.session, [output]);
    else kept.push(output);
  }
}

export function onLeave(
  host: HostState,
  session: OpenSession,
  { level, why }: BodyOf<"leave-lockstep">,
): void {
  host.protection.follow(level);
  const { shadow } = host;
  const wasOn = shadow?.phase === "on";
  if (shadow !== null) dropShadow(host, why);
  if (!wasOn) return;
  if (host.writer.isIdle) sendStream(host, session, { kind: "left-lockstep", why });
  else reopenSession(host, why);
}

/**
 * Falls back to mirroring the disk only (Level 2). The new handshake waits for an idle disk,
 * because the peer resends writes from the position that it reports (rule P17).
 */
export function fallBackToMirror(host: HostState, why: string): void {
  dropShadow(host, why);
  reopenSession(host, why);
}
