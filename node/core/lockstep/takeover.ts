/** Who runs the VM changes without the VM noticing: after the runner is lost, by a pass, or back again when a session was cut between. */
import { barPeer, isRightMoving, mark, note, rightOf } from "../host/context.ts";
import { announceIfDue } from "../host/lan.ts";
import type { HostState, OpenSession } from "../host/state.ts";
import type { RunningVm } from "../host/vm-state.ts";
import type { MachineOutput } from "../machine/entry.ts";
import { settle } from "../mirror/complete.ts";
import { mayStayArmed } from "../pair/claims.ts";
import type { HelloView, LockstepView, PeerBody } from "../pair/frames.ts";
import { beatNow, endLease } from "../pair/lease.ts";
import { hasRestarted } from "../pair/reconnect.ts";
import { isLower, sendStream } from "../pair/send.ts";
import type { Verdict } from "../pair/verdict.ts";
import { dropShadow, endLockstep, endMove } from "./end.ts";
import { isSettled } from "./join.ts";
import { doubtUncompared, meetStopped, sayMismatch } from "./mismatch.ts";
import { forgetLog, sendLog } from "./runner.ts";
import { isShadowKept, isShadowReady, type Shadow } from "./shadow.ts";
import { giveUp, sayExecutedAgain } from "./standby.ts";
import { isLockstepOn, newLockstep, releasableTo } from "./state.ts";

/** This host is `sole`, durably. The log that it holds is executed first, then its own input (LS18). */
export function goOnFromMemory(host: HostState): void {
  const { shadow } = host;
  if (shadow === null) return;
  if (!isShadowReady(shadow)) {
    mark(host, "memory-not-usable");
    dropShadow(host, "this machine cannot go on from memory");
    return;
  }
  mark(host, "takeover-from-memory");
  // The VM may have been passed on meanwhile: what a switch said to this host in any term before is late.
  shadow.vm.term += 2;
  run(host, shadow, "goes on from memory");
}

/** The standby's machine becomes the VM of this host. */
function run(host: HostState, { vm, queue, heardAt }: Shadow, why: string): RunningVm {
  host.shadow = null;
  host.vm = vm;
  vm.backlog = queue;
  vm.tookOverAt = host.now;
  vm.inheritedTo = vm.last;
  vm.isSeedDue = true;
  vm.wallAt = null;
  vm.announcedGen = null;
  // It may have been passed on from here while it was suspended.
  vm.isSuspended = false;
  vm.suspendedAt = host.now;
  // Guest time goes on from the last entry, by this host's clock since it came (LS25).
  vm.bootedAt = heardAt - vm.lastT / 1_000;
  settle(host);
  holdUnflushed(host, vm);
  note(host, { what: "vm", state: "ready", boot: vm.vmBoot.id, why });
  announceIfDue(host, vm);
  return vm;
}

/** What rests on a flush that is not durable yet waits here as it did there. */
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

/** The swap of roles: nothing is under way, so the other host's log is whole as soon as it has this frame. */
export function passIfDue(host: HostState, session: OpenSession): void {
  const { handover, vm } = host;
  if (handover === null || vm.kind !== "running" || vm.lock?.phase !== "on") return;
  // Whoever cedes meanwhile would run the VM under a generation of which this host does not know.
  if (session.step !== null || isRightMoving(host)) return;
  if (!isSettled(host, vm) || releasableTo(vm, host.config.release) < vm.last) return;
  // Clients would wait there for all that its machine is behind, and it would be taken for one that hangs.
  if (vm.lock.exec < vm.last) return;
  const term = vm.term + 1;
  becomeStandby(host, vm);
  endLease(host);
  session.turn = host.config.peer;
  sendStream(host, session, { kind: "pass", term, level: host.level });
  note(host, {
    what: "lockstep",
    state: "passed",
    entry: vm.last,
    why: handover.op ?? "no switch is heard",
  });
}

/** Until the peer says that it took the VM this host may take it back. */
function becomeStandby(host: HostState, vm: RunningVm): void {
  vm.lock = null;
  vm.isAnnounced = false;
  host.passedOn = { vmBoot: vm.vmBoot, at: host.now };
  vm.inbox = [];
  vm.routes.clear();
  vm.unbrokenTo.clear();
  vm.switchOf.clear();
  host.shadow = {
    phase: "on",
    vm,
    parts: [],
    queue: [],
    running: [],
    ranAt: 0,
    pace: 0,
    // When the last entry was made: an idle VM may be taken back.
    heardAt: vm.bootedAt + vm.lastT / 1_000,
    trappedAt: null,
    sum: null,
    isDoubted: false,
    isPasser: true,
    isLeft: false,
  };
  host.vm = { kind: "none" };
}

export function takePass(
  host: HostState,
  session: OpenSession,
  { term, level }: PeerBody & { kind: "pass" },
): void {
  host.level = level;
  const { shadow } = host;
  if (shadow === null || !isShadowReady(shadow)) {
    mark(host, "pass-ignored");
    giveUp(host, "the VM was passed to a host that cannot run it");
    return;
  }
  session.peerBoot = null;
  session.turn = host.config.host;
  // The peer takes in nothing more, so the promise to it has ended.
  host.promiseUntil = host.now;
  shadow.vm.term = term;
  // The peer had nothing under way when it said so: both copies hold the same.
  host.mirror.unacked = [];
  host.mirror.sums.clear();
  host.mirror.peerDurable = host.mirror.lastWrite;
  host.mirror.cleanSaid = 0;
  const vm = run(host, shadow, "was passed on");
  vm.lock = newLockstep("on", host.now, vm.last);
  sendStream(host, session, { kind: "took", term });
  note(host, { what: "lockstep", state: "took", entry: vm.last, why: "the peer passed the VM on" });
  beatNow(host, session);
}

export function takeTook(host: HostState): void {
  const { shadow, handover } = host;
  if (shadow === null || !shadow.isPasser) return;
  shadow.isPasser = false;
  // Kept for a pass that does not arrive: what clients had taken before it, nobody says to this host again.
  shadow.vm.taken.clear();
  shadow.vm.takenSince = null;
  host.handover = null;
  if (handover === null || handover.op === null) return;
  if (handover.op === "drain") host.isDraining = true;
  else
    note(host, {
      what: "operator",
      op: handover.op,
      state: "done",
      why: "the VM runs at the peer",
    });
}

export function lockstepView({ vm, shadow }: HostState): LockstepView | null {
  if (vm.kind === "running" && isLockstepOn(vm)) {
    return { role: "runner", boot: vm.vmBoot.id, last: vm.last, isPasser: false };
  }
  if (shadow === null || !isShadowKept(shadow)) return null;
  const { vmBoot, last } = shadow.vm;
  return { role: "standby", boot: vmBoot.id, last, isPasser: shadow.isPasser };
}

/** Both kept the log of one boot, and it is plain who runs (LS26). Equal on both sides. */
function isResumable(verdict: Verdict, mine: HelloView, peer: HelloView): boolean {
  const [own, other] = [mine.lockstep, peer.lockstep];
  if (own === null || other === null || own.boot !== other.boot) return false;
  if (verdict.kind !== "par" || verdict.equalise !== null) return false;
  const runners = [own, other].filter(({ role }) => role === "runner").length;
  const passers = [own, other].filter(({ isPasser }) => isPasser).length;
  if (runners > 0) return runners === 1;
  return passers === 1 || (passers === 2 && own.last === other.last);
}

/**
 * The pass never arrived: nobody ran the VM since. Of two passers one had it back before the other one heard that it was taken: no entry was made between, for it would
 * have come behind that word. The lower host takes the VM.
 */
function isTakenBack(host: HostState, { isPasser }: Shadow, peer: HelloView): boolean {
  if (peer.running || !isPasser) return false;
  return peer.lockstep?.isPasser !== true || isLower(host);
}

/**
 * A session opened: lockstep goes on, or this host's part of it ends.
 *
 * @returns whether the mirror has nothing to send again
 */
export function meetInLockstep(
  host: HostState,
  session: OpenSession,
  mine: HelloView,
  peer: HelloView,
): boolean {
  // What an operator asked for is in no page: of a host that has restarted since only its configuration is left.
  if (peer.running || (!mine.running && hasRestarted(peer, mine))) host.level = peer.level;
  if (meetStopped(host, session, mine, peer)) return true;
  if (favourMemory(host, session, mine, peer)) return true;
  if (mine.lockstep === null && host.shadow === null && !isKept(host)) return false;
  if (isResumable(session.verdict, mine, peer)) {
    resumeLog(host, session, peer);
    return true;
  }
  if (host.shadow !== null) {
    leaveMemory(host, session, peer);
    return true;
  }
  // Beside a peer that went on alone this VM ends: what waits for the standby must not be acknowledged as if nobody else had to have it.
  if (peer.lockstep === null && peer.page.right !== "sole") endKept(host, session);
  return false;
}

function isKept({ vm }: HostState): boolean {
  return vm.kind === "running" && vm.lock !== null;
}

/**
 * Nobody runs the VM any more, and its memory is with a host that nobody lets go alone. That one's copy is to stay, so it is elected first (T6), and goes on from
 * memory then. Equal on both sides.
 */
function favourMemory(
  host: HostState,
  session: OpenSession,
  mine: HelloView,
  peer: HelloView,
): boolean {
  const { verdict } = session;
  if (verdict.kind !== "par" || mine.running || peer.running) return false;
  const [heir, other] = mine.lockstep === null ? [peer, mine] : [mine, peer];
  if (heir.lockstep === null || other.lockstep !== null || !isElectable(host, heir)) return false;
  session.verdict = { ...verdict, equalise: heir.host };
  return true;
}

/**
 * One that is elected, or may ask the arbiter, needs no help; one that has ceded is armed first (T5). Armed in passing, without an arbiter, it may not go alone either: the last session ended
 * before the other one had ceded.
 */
function isElectable({ config }: HostState, { page, seen }: HelloView): boolean {
  const { right, arbiter } = page;
  if (right !== "open") return right === "ceded";
  return arbiter === null ? !mayStayArmed(config) : !seen.includes(arbiter.service);
}

/** Its last words may have been lost with the session: it may have executed all that it was sent. */
function endKept(host: HostState, { verdict }: OpenSession): void {
  const { vm } = host;
  if (vm.kind === "running" && vm.lock !== null && verdict.kind === "par")
    doubtUncompared(host, vm.lock, vm.last);
  endLockstep(host, "the peer keeps no machine");
}

/** A runner that came back without its memory is left to this one, unless that was in vain before; in any other case the peer's word counts. */
function leaveMemory(host: HostState, { verdict }: OpenSession, peer: HelloView): void {
  const right = rightOf(host);
  const { shadow } = host;
  // Beside a copy that is worth nothing this host goes on, from memory if it can.
  if (verdict.kind === "refuse" && verdict.survivor === host.config.host) return;
  const isLeft = verdict.kind === "par" && !peer.running && peer.lockstep === null;
  const isUsable = shadow !== null && isShadowReady(shadow) && !shadow.isLeft;
  if (isLeft && isUsable && (right === "open" || right === "elected")) {
    shadow.isLeft = true;
    mark(host, "runner-without-memory");
    barPeer(host, "it lost the VM's memory");
    host.isPeerGone = true;
    return;
  }
  giveUp(host, "lockstep cannot go on in this session");
}

function resumeLog(host: HostState, session: OpenSession, peer: HelloView): void {
  const { vm, shadow } = host;
  const last = peer.lockstep?.last ?? 0;
  mark(host, "lockstep-resumed");
  if (shadow !== null && !isTakenBack(host, shadow, peer)) {
    takeTook(host);
    sayWrittenAgain(host, session);
    sayExecutedAgain(host, session, shadow);
    return;
  }
  if (shadow !== null) {
    shadow.vm.term += 2;
    const again = run(host, shadow, "the pass did not arrive");
    again.lock = newLockstep("on", host.now, last);
    endMove(host, "the session with the peer ended: try again");
    return;
  }
  if (vm.kind !== "running" || vm.lock === null) return;
  vm.lock.received = Math.max(vm.lock.received, last);
  vm.lock.stillSince = null;
  forgetLog(vm.lock, last);
  if (vm.lock.phase !== "leaving") {
    sendLog(host, session, vm.lock.log);
    return;
  }
  // Its machine is to go, and on a slow link that word would never come to its turn behind the log.
  if (vm.lock.differsAt !== null) sayMismatch(host, vm, vm.lock.differsAt);
  const why = "asked for before the session ended";
  sendStream(host, session, { kind: "leave-lockstep", level: host.level, why });
}

/** Sums named in one frame. */
const WROTE_MAX = 1_000;

/** What was told in the session that ended may not have arrived. */
function sayWrittenAgain(host: HostState, session: OpenSession): void {
  const { unacked, writer } = host.mirror;
  const sums = unacked
    .filter(({ number }) => number <= writer.durable)
    .map(({ number, sum }) => [number, sum] as const);
  for (let from = 0; from < Math.max(sums.length, 1); from += WROTE_MAX) {
    const named = sums.slice(from, from + WROTE_MAX);
    const upTo = from + WROTE_MAX >= sums.length ? writer.durable : (named.at(-1)?.[0] ?? 0);
    sendStream(host, session, { kind: "wrote", upTo, sums: named });
  }
}
