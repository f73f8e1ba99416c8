/** From Level 2 to lockstep and back, at the runner, while the VM runs. */
import { emit, isStopped, mark, note, parSession } from "../host/context.ts";
import type { HostState, OpenSession } from "../host/state.ts";
import { guestTime } from "../host/vm.ts";
import type { RunningVm } from "../host/vm-state.ts";
import type { VmBoot } from "../identity.ts";
import { isAllComplete } from "../mirror/complete.ts";
import { resend } from "../mirror/mirror.ts";
import type { EndedSession, PeerBody } from "../pair/frames.ts";
import { sendStream } from "../pair/send.ts";
import { endLockstep, JOIN_WAIT, JOIN_WAIT_MAX, leaveLockstep } from "./end.ts";
import { doubtUncompared, isCopyDoubted } from "./mismatch.ts";
import { sendLog } from "./runner.ts";
import { isLockstepOn, isLockstepWanted, newLockstep, type RunnerLockstep } from "./state.ts";

/** Parts of the copy on their way at most: 1 MiB, so that beats and entries find room between them. */
const PARTS_OUT_MAX = 4;
/** The standby is so near that the rest is executed within a moment. Over a long link one that keeps up is behind by what comes in within a round trip. */
const NEAR = 1_024;
/** A join that takes longer is begun anew. Unit: milliseconds. */
const JOIN_MAX = 60_000;
/** A standby that would have to keep more than that before its machine can begin gets a newer copy. Unit: bytes. */
const KEPT_MAX = 64 * 1024 * 1024;
/** Input waits for so long at most until every write is complete. Unit: milliseconds. */
const MEET_MAX = 100;

export function joinIfDue(host: HostState): void {
  const { vm } = host;
  const session = parSession(host);
  if (isStopped(host)) return;
  // Entries of a former runner that are not executed yet would be missing in the copy.
  if (vm.kind !== "running" || session === null || vm.last === 0 || vm.backlog.length > 0) return;
  const { lock } = vm;
  if (lock !== null) {
    goOn(host, session, vm, lock);
    return;
  }
  const { verdict } = session;
  if (verdict.kind !== "par" || verdict.equalise !== null) return;
  if (isCopyDoubted(host)) return;
  if (!isLockstepWanted(host) || session.isLeaving || !host.isDiskGood || isPutOff(host)) return;
  if (session.unlike !== null) {
    sayUnlike(host, session, session.unlike);
    return;
  }
  vm.lock = newLockstep("freezing", host.now, vm.last);
  emit(host, { kind: "machine-freeze", vmBoot: vm.vmBoot });
}

/** A VM that is to move, perhaps because nobody reaches it here, does not wait for what joins before came to. */
function isPutOff({ now, joinAt, handover }: HostState): boolean {
  return now < joinAt && (handover === null || now < handover.since + JOIN_WAIT);
}

/** The VM stays at Level 2, which needs no machine at the peer. */
function sayUnlike(host: HostState, session: OpenSession, why: string): void {
  if (session.isUnlikeSaid) return;
  session.isUnlikeSaid = true;
  note(host, { what: "alert", code: "hosts-unlike", detail: why });
}

function goOn(host: HostState, session: OpenSession, vm: RunningVm, lock: RunnerLockstep): void {
  if (lock.phase === "leaving") return;
  if (isStandingStill(host, vm, lock)) {
    leaveLockstep(host, "the standby's machine hangs");
    return;
  }
  if (lock.phase === "on") {
    if (host.now - lock.since >= JOIN_WAIT_MAX) host.joinWait = JOIN_WAIT;
    if (!isLockstepWanted(host) && isSettled(host, vm)) leaveLockstep(host, "Level 2 is wanted");
    return;
  }
  if (host.now - lock.since > JOIN_MAX) {
    leaveLockstep(host, "the standby did not catch up");
    return;
  }
  if (lock.keptBytes > KEPT_MAX) {
    mark(host, "log-outgrew-copy");
    leaveLockstep(host, "input exceeded the standby's buffer");
    return;
  }
  if (lock.phase === "following") {
    if (lock.exec === 0 || vm.last - lock.exec > NEAR || host.now < lock.meetAt) return;
    lock.phase = "meeting";
    // The standby's word of the last entry takes a round trip.
    lock.meetAt = host.now + MEET_MAX + 3 * host.helloTook;
  }
  if (lock.phase !== "meeting") return;
  if (!isSettled(host, vm) || lock.exec < vm.last) {
    if (host.now < lock.meetAt) return;
    mark(host, "meeting-in-vain");
    lock.phase = "following";
    lock.meetAt = host.now + JOIN_WAIT;
    return;
  }
  sendStream(host, session, { kind: "lockstep" });
  lock.phase = "on";
  lock.since = host.now;
  lock.received = vm.last;
  lock.compared = vm.last;
  lock.log = [];
  lock.logBytes = 0;
  note(host, { what: "lockstep", state: "on", entry: vm.last, why: "the standby follows" });
}

/** A machine that executes nothing for so long has trapped alone, or hangs. Unit: milliseconds. */
const STILL_MAX = 1_000;

/** Asked at every event, since outputs and input may all be waiting for it. A machine that is being restored has not begun. */
function isStandingStill(host: HostState, vm: RunningVm, lock: RunnerLockstep): boolean {
  if (lock.exec === 0 || lock.exec >= vm.exec) {
    lock.stillSince = null;
    return false;
  }
  lock.stillSince ??= host.now;
  return host.now - lock.stillSince >= STILL_MAX;
}

/** A peer that follows hears of the level when lockstep begins or ends; one that does not would wait for the former one for ever. */
export function sayLevelIfDue(host: HostState): void {
  const { session, vm, level } = host;
  if (session.kind !== "open" || session.levelSaid === level) return;
  if (vm.kind !== "running" || vm.lock !== null) return;
  session.levelSaid = level;
  sendStream(host, session, {
    kind: "leave-lockstep",
    level,
    why: "this is the requested level",
  });
}

/** Answers an operator who dialled, when the VM is protected as he wants it. */
export function sayDialledIfDue(host: HostState): void {
  const { vm, level } = host;
  if (!host.isDialling) return;
  const isHere = vm.kind === "running";
  const isDone = isHere && (level === 3 ? vm.lock?.phase === "on" : vm.lock === null);
  const unlike = level === 3 ? unlikePeer(host) : null;
  if (isHere && !isDone && unlike === null) return;
  host.isDialling = false;
  const why = isDone
    ? `the VM is protected at Level ${level}`
    : (unlike ?? "the VM does not run here any more");
  note(host, { what: "operator", op: "level", state: isDone ? "done" : "refused", why });
}

/** Why the machine of the peer in session could not follow this host's; null: it could, or there is none. */
export function unlikePeer(host: HostState): string | null {
  return host.session.kind === "open" ? host.session.unlike : null;
}

/** Nothing is under way that only one host has: every entry executed, every write complete, every output released. */
export function isSettled(host: HostState, vm: RunningVm): boolean {
  return (
    !vm.isBusy &&
    vm.backlog.length === 0 &&
    vm.held.length === 0 &&
    (vm.lock === null || vm.lock.receives.length === 0) &&
    isAllComplete(host)
  );
}

export function machineFrozen(host: HostState, vmBoot: VmBoot): void {
  const joining = joiningOf(host, vmBoot);
  if (joining === null || joining.lock.phase !== "freezing") return;
  const { session, vm, lock } = joining;
  lock.phase = "copying";
  const { term } = vm;
  const { copiedAt: last } = lock;
  const time = guestTime(host, vm);
  const ended = endedOf(vm);
  sendStream(host, session, { kind: "join", vmBoot, last, time, term, level: host.level, ended });
  sendLog(host, session, lock.log);
  note(host, { what: "lockstep", state: "joining", entry: last, why: "the machine was copied" });
  readNext(host, vm, lock);
}

/** The machine has forgotten them, and their switch may not know it yet: what it says again would be new to the copy. */
function endedOf({ ended, received, sent, held }: RunningVm): readonly EndedSession[] {
  return [...ended].map((session) => {
    const last = held.findLast((it) => it.session === session) ?? sent.get(session)?.at(-1);
    return { session, received: received.get(session) ?? 0, isReset: last?.what === "reset" };
  });
}

function joiningOf(
  host: HostState,
  vmBoot: VmBoot,
): { session: OpenSession; vm: RunningVm; lock: RunnerLockstep } | null {
  const { vm } = host;
  const session = parSession(host);
  if (vm.kind !== "running" || vm.vmBoot.id !== vmBoot.id || vm.lock === null) return null;
  return session === null ? null : { session, vm, lock: vm.lock };
}

function readNext(host: HostState, vm: RunningVm, lock: RunnerLockstep): void {
  if (lock.isReading || lock.partsOut >= PARTS_OUT_MAX) return;
  lock.isReading = true;
  emit(host, { kind: "machine-read", vmBoot: vm.vmBoot });
}

export function machinePart(
  host: HostState,
  part: { readonly vmBoot: VmBoot; readonly bytes: Uint8Array; readonly isLast: boolean },
): void {
  const joining = joiningOf(host, part.vmBoot);
  if (joining === null || joining.lock.phase !== "copying" || !joining.lock.isReading) {
    mark(host, "machine-part-late");
    return;
  }
  const { session, vm, lock } = joining;
  lock.isReading = false;
  lock.partsOut += 1;
  const { bytes, isLast } = part;
  sendStream(host, session, { kind: "machine-part", bytes, isLast });
  if (isLast) lock.phase = "following";
  else readNext(host, vm, lock);
}

export function takeNext(host: HostState): void {
  const { vm } = host;
  if (vm.kind !== "running" || vm.lock === null) return;
  vm.lock.partsOut -= 1;
  if (vm.lock.phase === "copying") readNext(host, vm, vm.lock);
}

/** The standby has no machine, and its disk is idle: what it did not write itself is mirrored to it. */
export function takeLeft(
  host: HostState,
  session: OpenSession,
  { why }: PeerBody & { kind: "left-lockstep" },
): void {
  const { vm } = host;
  if (vm.kind !== "running" || vm.lock === null) return;
  const wasOn = isLockstepOn(vm);
  if (wasOn) doubtUncompared(host, vm.lock, vm.lock.exec);
  if (vm.lock.phase !== "leaving") host.joinAt = host.now + host.joinWait;
  endLockstep(host, why);
  if (wasOn) resend(host, session, host.mirror.peerDurable);
}
