/**
 * Moves a running VM between hosts in lockstep, with its memory and its clients' connections.
 *
 * - After a failure, the standby takes over once it is standalone (`takeOverFromMemory`).
 * - In a live migration, the active host passes the VM to the standby (`passIfDue`, `onPass`).
 * - After a lost session, `connectInLockstep` resumes the log. If a `pass` was lost with the
 *   session, its sender takes the VM back.
 *
 * A machine is one host's instance of the VM, and the standby's is the shadow. The term rises with
 * each move, so that the network switches follow the new host when it announces the VM to them. A
 * host may go standalone (`sole`) if a quorum service agrees (`open`) or it was `elected` in
 * advance, but not if it has `ceded` to its peer. Rule numbers refer to docs/internals/protocol.
 */

import type { MachineOutput } from "../../machine/entry.ts";
import { markCoverage } from "../../vm/host.ts";
import { announceIfDue } from "../../vm/sessions.ts";
import { mayStayArmed } from "../authority/claims.ts";
import type { BodyOf, LockstepView, ReportedState } from "../contract/frames.ts";
import { sendMismatch } from "../mirror/divergence.ts";
import { hasRestarted } from "../reconnect/choose-source.ts";
import type { Verdict } from "../reconnect/verdict.ts";
import { dropShadow, endLockstep, endMove } from "../session/end-lockstep.ts";
import { sendHeartbeat } from "../session/heartbeats.ts";
import { hasLowerName, sendStream } from "../session/send.ts";
import { ActiveLockstep, isLockstepOn, releasableTo } from "../state/active-lockstep.ts";
import { failoverRightOf, isPersistingTransition, note, noteOperator } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { type OpenSession, withUniformShape } from "../state/session.ts";
import { Shadow } from "../state/shadow.ts";
import type { RunningVm } from "../state/vm.ts";
import { completeWrites, isQuiescent } from "../storage/complete.ts";
import { sendLog } from "./active.ts";
import { connectHalted, markUncompared } from "./mismatch.ts";
import { fallBackToMirror, resendExecuted } from "./standby.ts";

/**
 * Runs once this host is durably standalone. The rest of the former active host's input log runs
 * before new input (rule LS18).
 */
export function takeOverFromMemory(host: HostState): void {
  const { shadow } = host;
  if (shadow === null) return;
  if (!shadow.isReady) {
    markCoverage(host, "memory-not-usable");
    dropShadow(host, "this machine cannot go on from memory");
    return;
  }
  markCoverage(host, "takeover-from-memory");
  // Skip a term, which a pass in flight may have used, so that older switch frames are ignored.
  shadow.vm.term += 2;
  promoteShadow(host, shadow, "goes on from memory");
}

/** The standby's machine becomes the VM of this host. */
function promoteShadow(host: HostState, shadow: Readonly<Shadow>, why: string): RunningVm {
  const { vm, lastEntryAt } = shadow;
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
  // Guest time continues from the last entry, by this host's clock since it came (rule LS25).
  vm.bootedAt = lastEntryAt - vm.lastT / 1_000;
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
  if (handover === null || vm.kind !== "running" || vm.lockstep?.phase !== "on") return;
  // While the hosts change who may continue alone, the peer could run the VM under a data
  // generation unknown here.
  if (session.transition !== null || isPersistingTransition(host)) return;
  if (!isQuiescent(host, vm) || releasableTo(vm, host.config.release) < vm.last) return;
  // A lagging machine would delay clients after the pass and look hung.
  if (vm.lockstep.exec < vm.last) return;
  const term = vm.term + 1;
  becomeStandby(host, vm);
  host.lease.surrender();
  session.bootHost = host.config.peer;
  sendStream(host, session, { kind: "pass", term, level: host.protection.level });
  const why = handover.op ?? "no switch is heard";
  note(host, { what: "lockstep", state: "passed", entry: vm.last, why });
}

/** This host can take the VM back until the peer confirms the pass. */
function becomeStandby(host: HostState, vm: RunningVm): void {
  vm.lockstep = null;
  vm.isAnnounced = false;
  host.move.passed(vm.vmBoot, host.now);
  vm.inbox = [];
  vm.injected = [];
  vm.reads.clear();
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
    markCoverage(host, "pass-ignored");
    fallBackToMirror(host, "the VM was passed to a host that cannot run it");
    return;
  }
  session.peerBoot = null;
  session.bootHost = host.config.host;
  host.lease.endPromise(host.now);
  shadow.vm.term = term;
  host.mirror.inherit();
  const vm = promoteShadow(host, shadow, "was passed on");
  vm.lockstep = ActiveLockstep.established(vm.last, host.now);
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
  shadow.vm.receipts.clear();
  shadow.vm.receiptsSince = null;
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

/**
 * Lockstep resumes if both hosts kept the same boot's log and agree which is active (rule LS26).
 * Both hosts get the same result.
 */
function isResumable(verdict: Verdict, mine: ReportedState, peer: ReportedState): boolean {
  const own = mine.lockstep;
  const other = peer.lockstep;
  if (own === null || other === null || own.boot !== other.boot) return false;
  if (verdict.kind !== "in-sync" || verdict.resyncSource !== null) return false;
  const activeCount = [own, other].filter(({ role }) => role === "runner").length;
  const passingCount = [own, other].filter(({ isAwaitingTakeover }) => isAwaitingTakeover).length;
  if (activeCount > 0) return activeCount === 1;
  return passingCount === 1 || (passingCount === 2 && own.last === other.last);
}

/**
 * Whether this host resumes after a lost pass. If both hosts passed, no entry was made in between
 * and the host with the lower name resumes.
 */
function isTakenBack(
  host: HostState,
  { isAwaitingTakeover }: Readonly<Shadow>,
  peer: ReportedState,
): boolean {
  if (peer.running || !isAwaitingTakeover) return false;
  return peer.lockstep?.isAwaitingTakeover !== true || hasLowerName(host);
}

/** A host misses a change of level while it is away, or if it restarts before storing it. */
function hasNewerLevel(peer: ReportedState, mine: ReportedState): boolean {
  if (peer.running || mine.running) return peer.running;
  if (mine.page.right === "sole") return false;
  return peer.page.right === "sole" || (hasRestarted(peer, mine) && !hasRestarted(mine, peer));
}

/** Resumes or ends lockstep in a new session. Returns true if the mirror has nothing to resend. */
export function connectInLockstep(
  host: HostState,
  session: OpenSession,
  mine: ReportedState,
  peer: ReportedState,
): boolean {
  if (hasNewerLevel(peer, mine)) host.protection.follow(peer.level);
  if (connectHalted(host, session, mine, peer)) return true;
  if (electHostWithMemory(host, session, mine, peer)) return true;
  if (mine.lockstep === null && host.shadow === null && !hasActiveLockstep(host)) return false;
  if (isResumable(session.verdict, mine, peer)) {
    resumeLog(host, session, peer);
    return true;
  }
  if (host.shadow !== null) {
    takeOverOrDropMachine(host, session, peer);
    return true;
  }
  // If the peer is standalone this VM stops, and its held acknowledgements must not be released.
  if (peer.lockstep === null && peer.page.right !== "sole") endWithoutStandby(host, session);
  return false;
}

function hasActiveLockstep({ vm }: HostState): boolean {
  return vm.kind === "running" && vm.lockstep !== null;
}

/**
 * If only one host still has the VM's memory and it may not go standalone, has its peer cede
 * (rule T6), so that it can take over. Both hosts decide the same.
 */
function electHostWithMemory(
  host: HostState,
  session: OpenSession,
  mine: ReportedState,
  peer: ReportedState,
): boolean {
  const { verdict } = session;
  if (verdict.kind !== "in-sync" || mine.running || peer.running) return false;
  const withMemory = mine.lockstep === null ? peer : mine;
  const other = mine.lockstep === null ? mine : peer;
  if (withMemory.lockstep === null || other.lockstep !== null || !isElectable(host, withMemory))
    return false;
  session.verdict = withUniformShape({
    ...verdict,
    resyncSource: withMemory.host,
    isRepairing: false,
  });
  return true;
}

/**
 * Whether the host needs an election: it has ceded, or cannot reach a quorum service for a grant.
 */
function isElectable({ config }: HostState, { page, seen }: ReportedState): boolean {
  const { right, arbiter } = page;
  if (right !== "open") return right === "ceded";
  return arbiter === null ? !mayStayArmed(config) : !seen.includes(arbiter.service);
}

/** The standby may have executed everything it was sent without reporting it. */
function endWithoutStandby(host: HostState, { verdict }: OpenSession): void {
  const { vm } = host;
  if (vm.kind === "running" && vm.lockstep !== null && verdict.kind === "in-sync")
    markUncompared(host, vm.lockstep, vm.last);
  endLockstep(host, "the peer keeps no machine");
}

/** Takes over, once, from an active host that lost its memory. Otherwise drops this machine. */
function takeOverOrDropMachine(
  host: HostState,
  { verdict }: OpenSession,
  peer: ReportedState,
): void {
  const right = failoverRightOf(host);
  const { shadow } = host;
  // The peer's copy is unusable, so keep the machine for the takeover.
  if (verdict.kind === "refuse" && verdict.survivor === host.config.host) return;
  const hasPeerLostVm = verdict.kind === "in-sync" && !peer.running && peer.lockstep === null;
  if (
    hasPeerLostVm &&
    (right === "open" || right === "elected") &&
    shadow?.tryTakeover() === true
  ) {
    markCoverage(host, "runner-without-memory");
    host.suspicion.excludeAsGone("it lost the VM's memory", host.now);
    return;
  }
  fallBackToMirror(host, "lockstep cannot go on in this session");
}

function resumeLog(host: HostState, session: OpenSession, peer: ReportedState): void {
  const { vm, shadow } = host;
  const last = peer.lockstep?.last ?? 0;
  markCoverage(host, "lockstep-resumed");
  if (shadow !== null && !isTakenBack(host, shadow, peer)) {
    onTookOver(host);
    resendWritten(host, session);
    resendExecuted(host, session, shadow);
    return;
  }
  if (shadow !== null) {
    shadow.vm.term += 2;
    const resumed = promoteShadow(host, shadow, "the pass did not arrive");
    resumed.lockstep = ActiveLockstep.established(last, host.now);
    endMove(host, "the session with the peer ended: try again");
    return;
  }
  if (vm.kind !== "running" || vm.lockstep === null) return;
  vm.lockstep.resume(last);
  if (vm.lockstep.phase !== "leaving") {
    sendLog(host, session, vm.lockstep.log.entries);
    return;
  }
  // Skip the log: on a slow link the request to leave would never get past it.
  const { differsAt } = vm.lockstep.comparison;
  if (differsAt !== null) sendMismatch(host, vm, differsAt);
  const why = "asked for before the session ended";
  sendStream(host, session, { kind: "leave-lockstep", level: host.protection.level, why });
}

/** The most checksums in one `wrote` frame. */
const WROTE_MAX = 1_000;

/** Repeats write acknowledgements that the last session may have lost. */
function resendWritten(host: HostState, session: OpenSession): void {
  const { mirror, writer } = host;
  const sums = mirror.unacked
    .filter(({ number }) => number <= writer.durable)
    .map(({ number, sum }) => [number, sum] as const);
  for (let from = 0; from < Math.max(sums.length, 1); from += WROTE_MAX) {
    const batch = sums.slice(from, from + WROTE_MAX);
    const upTo = from + WROTE_MAX >= sums.length ? writer.durable : (batch.at(-1)?.[0] ?? 0);
    sendStream(host, session, { kind: "wrote", upTo, sums: batch });
  }
}
