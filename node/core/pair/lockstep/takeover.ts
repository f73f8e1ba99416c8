/** Moves a running VM: after a failure, by a planned pass, or back when the pass was lost. */

import type { MachineOutput } from "../../machine/entry.ts";
import { mark } from "../../vm/host.ts";
import { announceIfDue } from "../../vm/sessions.ts";
import { mayStayArmed } from "../authority/claims.ts";
import type { BodyOf, HelloView, LockstepView } from "../contract/frames.ts";
import { sendMismatch } from "../mirror/divergence.ts";
import { hasRestarted } from "../reconnect/source.ts";
import type { Verdict } from "../reconnect/verdict.ts";
import { dropShadow, endLockstep, endMove } from "../session/end-lockstep.ts";
import { sendHeartbeat } from "../session/heartbeats.ts";
import { isLower, sendStream } from "../session/send.ts";
import { isRightChanging, note, noteOperator, rightOf } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { ActiveLockstep, isLockstepOn, releasableTo } from "../state/lockstep.ts";
import { keptVerdict, type OpenSession } from "../state/session.ts";
import { Shadow } from "../state/shadow.ts";
import type { RunningVm } from "../state/vm.ts";
import { completeWrites, isQuiescent } from "../storage/complete.ts";
import { sendLog } from "./active.ts";
import { connectHalted, markUncompared } from "./mismatch.ts";
import { giveUp, resendExecuted } from "./standby.ts";

/** Runs once this host is durably standalone. Inherited entries precede new input (LS18). */
export function takeOverFromMemory(host: HostState): void {
  const { shadow } = host;
  if (shadow === null) return;
  if (!shadow.isReady) {
    mark(host, "memory-not-usable");
    dropShadow(host, "this machine cannot go on from memory");
    return;
  }
  mark(host, "takeover-from-memory");
  // Skip a term, which a pass in flight may have used, so that older switch frames are ignored.
  shadow.vm.term += 2;
  run(host, shadow, "goes on from memory");
}

/** The standby's machine becomes the VM of this host. */
function run(host: HostState, shadow: Readonly<Shadow>, why: string): RunningVm {
  const { vm, heardAt } = shadow;
  host.shadow = null;
  host.vm = vm;
  vm.backlog = shadow.takeQueue();
  vm.tookOverAt = host.now;
  vm.inheritedTo = vm.last;
  vm.isSeedDue = true;
  vm.wallAt = null;
  vm.announcedGen = null;
  // It may have been passed on from here while it was suspended.
  vm.isSuspended = false;
  vm.suspendedAt = host.now;
  // Guest time continues from the last entry, by this host's clock since it came (LS25).
  vm.bootedAt = heardAt - vm.lastT / 1_000;
  completeWrites(host);
  holdUnflushed(host, vm);
  note(host, { what: "vm", state: "ready", boot: vm.vmBoot.id, why });
  announceIfDue(host, vm);
  return vm;
}

/** Output that depends on an incomplete flush must wait here too. */
function holdUnflushed({ mirror }: HostState, vm: RunningVm): void {
  const held: MachineOutput[] = [];
  for (const [session, outputs] of vm.sent) {
    const first = outputs.findIndex(({ barrier }) => barrier > mirror.completedFlush);
    if (first === -1) continue;
    held.push(...outputs.slice(first));
    if (first === 0) vm.sent.delete(session);
    else vm.sent.set(session, outputs.slice(0, first));
  }
  vm.held = held.sort((one, other) => one.cause - other.cause);
}

/** Swaps roles. Nothing is in flight, so the peer's log is complete when `pass` arrives. */
export function passIfDue(host: HostState, session: OpenSession): void {
  const { vm } = host;
  const { handover } = host.move;
  if (handover === null || vm.kind !== "running" || vm.lock?.phase !== "on") return;
  // During a change of rights the peer could run the VM under a generation unknown here.
  if (session.step !== null || isRightChanging(host)) return;
  if (!isQuiescent(host, vm) || releasableTo(vm, host.config.release) < vm.last) return;
  // A lagging machine would delay clients after the pass and look hung.
  if (vm.lock.exec < vm.last) return;
  const term = vm.term + 1;
  becomeStandby(host, vm);
  host.lease.surrender();
  session.turn = host.config.peer;
  sendStream(host, session, { kind: "pass", term, level: host.protection.level });
  const why = handover.op ?? "no switch is heard";
  note(host, { what: "lockstep", state: "passed", entry: vm.last, why });
}

/** This host can take the VM back until the peer confirms the pass. */
function becomeStandby(host: HostState, vm: RunningVm): void {
  vm.lock = null;
  vm.isAnnounced = false;
  host.move.passed(vm.vmBoot, host.now);
  vm.inbox = [];
  vm.injected = [];
  vm.routes.clear();
  vm.contiguousTo.clear();
  vm.switchOf.clear();
  host.shadow = Shadow.ofPassed(vm);
  host.vm = { kind: "none" };
}

export function onPass(
  host: HostState,
  session: OpenSession,
  { term, level }: BodyOf<"pass">,
): void {
  host.protection.follow(level);
  const { shadow } = host;
  if (shadow === null || !shadow.isReady) {
    mark(host, "pass-ignored");
    giveUp(host, "the VM was passed to a host that cannot run it");
    return;
  }
  session.peerBoot = null;
  session.turn = host.config.host;
  host.lease.endPromise(host.now);
  shadow.vm.term = term;
  host.mirror.inherit();
  const vm = run(host, shadow, "was passed on");
  vm.lock = ActiveLockstep.established(vm.last, host.now);
  sendStream(host, session, { kind: "took", term });
  note(host, { what: "lockstep", state: "took", entry: vm.last, why: "the peer passed the VM on" });
  sendHeartbeat(host, session);
}

export function onTookOver(host: HostState): void {
  const { shadow } = host;
  const { handover } = host.move;
  if (shadow === null || !shadow.isAwaitingTakeover) return;
  shadow.passConfirmed();
  // These receipts were kept in case the pass was lost. Switches do not repeat them.
  shadow.vm.taken.clear();
  shadow.vm.takenSince = null;
  host.move.endHandover();
  if (handover === null || handover.op === null) return;
  if (handover.op === "drain") host.move.beginDrain();
  else noteOperator(host, handover.op, "done", "the VM runs at the peer");
}

export function lockstepView({ vm, shadow }: HostState): LockstepView | null {
  if (vm.kind === "running" && isLockstepOn(vm)) {
    return { role: "runner", boot: vm.vmBoot.id, last: vm.last, isAwaitingTakeover: false };
  }
  if (shadow === null || !shadow.isKept) return null;
  const { vmBoot, last } = shadow.vm;
  return { role: "standby", boot: vmBoot.id, last, isAwaitingTakeover: shadow.isAwaitingTakeover };
}

/** Both hosts kept the same boot's log and agree which is active (LS26). Symmetric. */
function isResumable(verdict: Verdict, mine: HelloView, peer: HelloView): boolean {
  const [own, other] = [mine.lockstep, peer.lockstep];
  if (own === null || other === null || own.boot !== other.boot) return false;
  if (verdict.kind !== "par" || verdict.equalise !== null) return false;
  const runners = [own, other].filter(({ role }) => role === "runner").length;
  const passers = [own, other].filter(({ isAwaitingTakeover }) => isAwaitingTakeover).length;
  if (runners > 0) return runners === 1;
  return passers === 1 || (passers === 2 && own.last === other.last);
}

/**
 * Whether this host resumes after a lost pass. If both hosts passed, no entry was made in between
 * and the lower host resumes.
 */
function isTakenBack(
  host: HostState,
  { isAwaitingTakeover }: Readonly<Shadow>,
  peer: HelloView,
): boolean {
  if (peer.running || !isAwaitingTakeover) return false;
  return peer.lockstep?.isAwaitingTakeover !== true || isLower(host);
}

/** A host misses a change of level while it is away, or if it restarts before storing it. */
function hasNewerLevel(peer: HelloView, mine: HelloView): boolean {
  if (peer.running || mine.running) return peer.running;
  if (mine.page.right === "sole") return false;
  return peer.page.right === "sole" || (hasRestarted(peer, mine) && !hasRestarted(mine, peer));
}

/** Resumes or ends lockstep in a new session. Returns true if the mirror has nothing to resend. */
export function connectInLockstep(
  host: HostState,
  session: OpenSession,
  mine: HelloView,
  peer: HelloView,
): boolean {
  if (hasNewerLevel(peer, mine)) host.protection.follow(peer.level);
  if (connectHalted(host, session, mine, peer)) return true;
  if (electMemoryHolder(host, session, mine, peer)) return true;
  if (mine.lockstep === null && host.shadow === null && !isKept(host)) return false;
  if (isResumable(session.verdict, mine, peer)) {
    resumeLog(host, session, peer);
    return true;
  }
  if (host.shadow !== null) {
    takeOverOrDropMachine(host, session, peer);
    return true;
  }
  // If the peer is standalone this VM stops, and its held acknowledgements must not be released.
  if (peer.lockstep === null && peer.page.right !== "sole") endKept(host, session);
  return false;
}

function isKept({ vm }: HostState): boolean {
  return vm.kind === "running" && vm.lock !== null;
}

/**
 * Only a host that may not go standalone still has the VM's memory. It is elected (T6) so that it
 * can take over. Symmetric.
 */
function electMemoryHolder(
  host: HostState,
  session: OpenSession,
  mine: HelloView,
  peer: HelloView,
): boolean {
  const { verdict } = session;
  if (verdict.kind !== "par" || mine.running || peer.running) return false;
  const [heir, other] = mine.lockstep === null ? [peer, mine] : [mine, peer];
  if (heir.lockstep === null || other.lockstep !== null || !isElectable(host, heir)) return false;
  session.verdict = keptVerdict({ ...verdict, equalise: heir.host, isRepairing: false });
  return true;
}

/**
 * Whether the host needs an election: it has ceded, or cannot reach a quorum service for a grant.
 */
function isElectable({ config }: HostState, { page, seen }: HelloView): boolean {
  const { right, arbiter } = page;
  if (right !== "open") return right === "ceded";
  return arbiter === null ? !mayStayArmed(config) : !seen.includes(arbiter.service);
}

/** The standby may have executed everything it was sent without reporting it. */
function endKept(host: HostState, { verdict }: OpenSession): void {
  const { vm } = host;
  if (vm.kind === "running" && vm.lock !== null && verdict.kind === "par")
    markUncompared(host, vm.lock, vm.last);
  endLockstep(host, "the peer keeps no machine");
}

/** Takes over, once, from an active host that lost its memory. Otherwise drops this machine. */
function takeOverOrDropMachine(host: HostState, { verdict }: OpenSession, peer: HelloView): void {
  const right = rightOf(host);
  const { shadow } = host;
  // The peer's copy is unusable, so keep the machine for the takeover.
  if (verdict.kind === "refuse" && verdict.survivor === host.config.host) return;
  const isLeft = verdict.kind === "par" && !peer.running && peer.lockstep === null;
  if (isLeft && (right === "open" || right === "elected") && shadow?.tryTakeover() === true) {
    mark(host, "runner-without-memory");
    host.suspicion.excludeAsGone("it lost the VM's memory", host.now);
    return;
  }
  giveUp(host, "lockstep cannot go on in this session");
}

function resumeLog(host: HostState, session: OpenSession, peer: HelloView): void {
  const { vm, shadow } = host;
  const last = peer.lockstep?.last ?? 0;
  mark(host, "lockstep-resumed");
  if (shadow !== null && !isTakenBack(host, shadow, peer)) {
    onTookOver(host);
    resendWritten(host, session);
    resendExecuted(host, session, shadow);
    return;
  }
  if (shadow !== null) {
    shadow.vm.term += 2;
    const again = run(host, shadow, "the pass did not arrive");
    again.lock = ActiveLockstep.established(last, host.now);
    endMove(host, "the session with the peer ended: try again");
    return;
  }
  if (vm.kind !== "running" || vm.lock === null) return;
  vm.lock.resume(last);
  if (vm.lock.phase !== "leaving") {
    sendLog(host, session, vm.lock.log.entries);
    return;
  }
  // Skip the log: on a slow link the request to leave would never get past it.
  const { differsAt } = vm.lock.comparison;
  if (differsAt !== null) sendMismatch(host, vm, differsAt);
  const why = "asked for before the session ended";
  sendStream(host, session, { kind: "leave-lockstep", level: host.protection.level, why });
}

/** Checksums named in one frame. */
const WROTE_MAX = 1_000;

/** Repeats write acknowledgements that the last session may have lost. */
function resendWritten(host: HostState, session: OpenSession): void {
  const { mirror, writer } = host;
  const sums = mirror.unacked
    .filter(({ number }) => number <= writer.durable)
    .map(({ number, sum }) => [number, sum] as const);
  for (let from = 0; from < Math.max(sums.length, 1); from += WROTE_MAX) {
    const named = sums.slice(from, from + WROTE_MAX);
    const upTo = from + WROTE_MAX >= sums.length ? writer.durable : (named.at(-1)?.[0] ?? 0);
    sendStream(host, session, { kind: "wrote", upTo, sums: named });
  }
}
