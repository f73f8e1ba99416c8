/**
 * Starts and stops lockstep on the active host, while the VM runs. In lockstep (Level 3) the
 * standby executes the same log of input entries on its own machine (instance of the VM). Bringing
 * it there is called a join. Without lockstep (Level 2) only the disk is mirrored.
 *
 * `joinIfDue` runs after every event. When Level 3 or a live migration needs it, it sends the
 * standby a snapshot of the machine and waits for it to catch up. state/active-lockstep.ts
 * describes the phases. A join that fails is retried with back-off.
 */

import type { VmBoot } from "../../identity.ts";
import { markCoverage } from "../../vm/host.ts";
import { guestTime } from "../../vm/input.ts";
import type { EventOf } from "../contract/contract.ts";
import type { BodyOf, EndedSession } from "../contract/frames.ts";
import { resend } from "../mirror/mirror.ts";
import { endLockstep, leaveLockstep } from "../session/end-lockstep.ts";
import { sendStream } from "../session/send.ts";
import { ActiveLockstep, isLockstepOn } from "../state/active-lockstep.ts";
import {
  alert,
  emit,
  isDetached,
  isHalted,
  isLockstepWanted,
  isRedirected,
  lockstepSession,
  note,
  noteOperator,
} from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { JOIN_WAIT, JOIN_WAIT_MAX } from "../state/protection.ts";
import type { OpenSession } from "../state/session.ts";
import type { RunningVm } from "../state/vm.ts";
import { isQuiescent } from "../storage/complete.ts";
import { sendLog, standbyLimit } from "./active.ts";
import { passRedirected } from "./end-redirect.ts";
import { isCopyUnverified, markUncompared } from "./mismatch.ts";

/**
 * Entries that the standby may lag when lockstep begins. On a long link it always lags by a round
 * trip of input.
 */
const CAUGHT_UP_ENTRIES = 1_024;
/** Milliseconds after the last acknowledged part at which a join times out. */
const JOIN_MAX = 60_000;
/** Bytes of input that the standby may buffer before the join restarts with a newer copy. */
const BUFFERED_MAX = 64 * 1024 * 1024;
/** Milliseconds without progress after which the standby's machine counts as hung. */
const STALL_MAX = 1_000;

export function joinIfDue(host: HostState): void {
  const { vm } = host;
  const session = lockstepSession(host);
  if (isHalted(host)) return;
  // Entries of a former active host that are not executed yet would be missing in the copy.
  if (vm.kind !== "running" || session === null || vm.last === 0 || vm.backlog.length > 0) return;
  const { lockstep } = vm;
  if (lockstep !== null) {
    continueJoin(host, { session, vm, lockstep });
    return;
  }
  if (!isJoinWanted(host, session) || isJoinPostponed(host)) return;
  if (session.incompatibility !== null) {
    alertIncompatible(host, session, session.incompatibility);
    return;
  }
  vm.lockstep = new ActiveLockstep(vm.last, host.now);
  emit(host, { kind: "machine-freeze", vmBoot: vm.vmBoot });
}

function isJoinWanted(host: HostState, { verdict, isLeaving }: OpenSession): boolean {
  if (isDetached(host)) return false;
  if (!host.disk.isGood) return isRedirected(host) && host.disk.probation.passedAt !== null;
  if (verdict.kind !== "in-sync" || verdict.resyncSource !== null || isCopyUnverified(host))
    return false;
  return isLockstepWanted(host) && !isLeaving;
}

/** A migration ignores the back-off from earlier joins. */
function isJoinPostponed(host: HostState): boolean {
  const { now } = host;
  const { joinAt, postponedAt } = host.protection;
  const { handover } = host.move;
  if (handover === null) return now < joinAt;
  return postponedAt >= handover.since && now < postponedAt + JOIN_WAIT;
}

/** The VM stays at Level 2, which needs no machine at the peer. */
function alertIncompatible(host: HostState, session: OpenSession, why: string): void {
  if (session.isIncompatibilityReported) return;
  session.isIncompatibilityReported = true;
  alert(host, "hosts-unlike", why);
}

interface Joining {
  readonly session: OpenSession;
  readonly vm: RunningVm;
  readonly lockstep: Readonly<ActiveLockstep>;
}

function continueJoin(host: HostState, joining: Joining): void {
  const { vm, lockstep } = joining;
  if (lockstep.phase === "leaving") return;
  // Checked after every event, since input and output may be waiting.
  if (lockstep.stalledFor(vm.exec, host.now) >= standbyLimit(host, STALL_MAX)) {
    leaveLockstep(host, "the standby's machine hangs");
    return;
  }
  if (lockstep.phase === "on") {
    if (host.now - lockstep.since >= JOIN_WAIT_MAX) host.protection.provedStable();
    if (!isLockstepWanted(host) && isQuiescent(host, vm)) leaveLockstep(host, "Level 2 is wanted");
    return;
  }
  if (host.now - lockstep.since > standbyLimit(host, JOIN_MAX)) {
    leaveLockstep(host, "the standby did not catch up");
    return;
  }
  if (lockstep.log.bufferedBytes > BUFFERED_MAX) {
    markCoverage(host, "log-outgrew-copy");
    leaveLockstep(host, "input exceeded the standby's buffer");
    return;
  }
  if (lockstep.phase === "copying") sendParts(host, joining);
  else barrierIfDue(host, joining);
}

/** Pauses input until both hosts have finished everything, then starts lockstep. */
function barrierIfDue(host: HostState, { session, vm, lockstep }: Joining): void {
  if (lockstep.phase === "following") {
    if (!lockstep.isCopyWhole(vm.loggedCopy)) return;
    if (
      lockstep.exec === 0 ||
      vm.last - lockstep.exec > CAUGHT_UP_ENTRIES ||
      host.now < lockstep.barrierAt
    )
      return;
    lockstep.beginBarrier(host.handshake.roundTrip, host.mirror, host.now);
  }
  if (lockstep.phase !== "barrier") return;
  if (!isQuiescent(host, vm) || lockstep.exec < vm.last) {
    lockstep.writesCompleted(host.mirror.completed, host.now);
    if (host.now < lockstep.barrierAt) return;
    markCoverage(host, "meeting-in-vain");
    lockstep.barrierMissed(host.now);
    return;
  }
  sendStream(host, session, { kind: "lockstep" });
  if (isRedirected(host)) {
    passRedirected(host, vm);
    return;
  }
  lockstep.begin(vm.last, host.now);
  note(host, { what: "lockstep", state: "on", entry: vm.last, why: "the standby follows" });
}

/** Sends a level change to a peer outside lockstep, which would not learn of it otherwise. */
export function sendLevelIfDue(host: HostState): void {
  const { session, vm } = host;
  const { level } = host.protection;
  if (session.kind !== "open" || session.levelSent === level) return;
  if (vm.kind !== "running" || vm.lockstep !== null) return;
  session.levelSent = level;
  sendStream(host, session, {
    kind: "leave-lockstep",
    level,
    why: "this is the requested level",
  });
}

/** Reports the result of an operator's `level` command. */
export function reportLevelChangeIfDue(host: HostState): void {
  const { vm } = host;
  const { level } = host.protection;
  if (!host.protection.isLevelChangePending) return;
  const isActive = vm.kind === "running";
  const isDone = isActive && (level === 3 ? vm.lockstep?.phase === "on" : vm.lockstep === null);
  const incompatibility = level === 3 ? peerIncompatibility(host) : null;
  if (isActive && !isDone && incompatibility === null) return;
  if (isDone && host.disk.isGood && !host.protection.isStoredIn(host.page)) return;
  host.protection.requestAnswered();
  const why = isDone
    ? `the VM is protected at Level ${level}`
    : (incompatibility ?? "the VM does not run here any more");
  noteOperator(host, "level", isDone ? "done" : "refused", why);
}

/**
 * Why the connected peer's machine could not follow this host's. Null if it could, or without a
 * session.
 */
export function peerIncompatibility(host: HostState): string | null {
  return host.session.kind === "open" ? host.session.incompatibility : null;
}

export function machineFrozen(host: HostState, vmBoot: VmBoot): void {
  const joining = joiningOf(host, vmBoot);
  if (joining === null || joining.lockstep.phase !== "freezing") return;
  const { session, vm, lockstep } = joining;
  lockstep.frozen();
  const { term } = vm;
  const { copiedAfterEntry: last } = lockstep;
  const time = guestTime(host, vm);
  const ended = endedOf(vm);
  sendStream(host, session, {
    kind: "join",
    vmBoot,
    last,
    time,
    term,
    level: host.protection.level,
    ended,
  });
  sendLog(host, session, lockstep.log.entries);
  note(host, { what: "lockstep", state: "joining", entry: last, why: "the machine was copied" });
}

/** Sessions that the machine has forgotten. The copy would treat their retransmissions as new. */
function endedOf({ ended, received, sent, held }: RunningVm): readonly EndedSession[] {
  return [...ended].map((session) => {
    const last = held.findLast((output) => output.session === session) ?? sent.get(session)?.at(-1);
    return { session, received: received.get(session) ?? 0, isReset: last?.what === "reset" };
  });
}

function joiningOf(host: HostState, vmBoot: VmBoot): Joining | null {
  const { vm } = host;
  const session = lockstepSession(host);
  if (vm.kind !== "running" || vm.vmBoot.id !== vmBoot.id || vm.lockstep === null) return null;
  return session === null ? null : { session, vm, lockstep: vm.lockstep };
}

/** The limit on a join's copy in kB/s; 0 for none. */
export function copyRateKBps(host: HostState): number {
  // A migration ignores the resync rate: clients may be waiting, and a redirected VM would reboot.
  const isMigration = host.move.handover !== null || isRedirected(host);
  return isMigration ? 0 : host.policy.resyncKBps;
}

/** Sends as much of the copy as the pacer allows, and reads more when all is sent. */
function sendParts(host: HostState, { session, vm, lockstep }: Joining): void {
  const rateKBps = copyRateKBps(host);
  for (;;) {
    const part = lockstep.copy.take(rateKBps, host.now);
    if (part === null) break;
    sendStream(host, session, { kind: "machine-part", ...part });
    if (part.isLast) lockstep.copySent();
  }
  if (lockstep.phase !== "copying" || !lockstep.copy.beginRead()) return;
  emit(host, { kind: "machine-read", vmBoot: vm.vmBoot });
}

export function machinePart(host: HostState, part: EventOf<"machine-part">): void {
  const joining = joiningOf(host, part.vmBoot);
  if (
    joining === null ||
    joining.lockstep.phase !== "copying" ||
    !joining.lockstep.copy.isReading
  ) {
    markCoverage(host, "machine-part-late");
    return;
  }
  joining.lockstep.copy.read(part);
}

export function onNextPart(host: HostState): void {
  const { vm } = host;
  if (vm.kind === "running") vm.lockstep?.partAcknowledged(host.now);
}

/** The standby has left lockstep. The writes that its machine did not make are now mirrored. */
export function onStandbyLeft(
  host: HostState,
  session: OpenSession,
  { why }: BodyOf<"left-lockstep">,
): void {
  const { vm } = host;
  if (vm.kind !== "running" || vm.lockstep === null) return;
  const wasOn = isLockstepOn(vm);
  if (wasOn) markUncompared(host, vm.lockstep, vm.lockstep.exec);
  if (vm.lockstep.phase !== "leaving") host.protection.postponeJoin(host.now);
  endLockstep(host, why);
  if (wasOn) resend(host, session, host.mirror.peerDurable);
}
