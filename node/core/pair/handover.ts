/** Moving the runner (8): Level 2 keeps no memory, so the guest ends here and boots there. The right is not moved. */
import { isRightMoving, mark, note, parSession } from "../host/context.ts";
import type { HostState, OpenSession } from "../host/state.ts";
import { stopVm } from "../host/vm.ts";
import type { RandomId, VmBoot } from "../identity.ts";
import { endMove } from "../lockstep/end.ts";
import { isSettled } from "../lockstep/join.ts";
import { passIfDue } from "../lockstep/takeover.ts";
import { clearIdleIntents, intentCount } from "../mirror/intents.ts";
import { sayClean } from "../mirror/mirror.ts";
import { barSelf, closeSession } from "./close.ts";
import { endLease } from "./lease.ts";
import { sendStream } from "./send.ts";

/**
 * A move lives and dies with its session: the next hello knows nothing of it, and a VM that waited for a peer which is gone would stand still for ever.
 */
export function endMoveIfCut(host: HostState): void {
  if (host.handover === null && !host.isDraining) return;
  // Whether the peer took the VM is said when the hosts meet again.
  if (parSession(host) !== null || host.shadow?.isPasser === true) return;
  mark(host, "move-cut");
  endMove(host, "the session with the peer ended: try again");
}

/** A running VM that could not be passed on for so long stays. Unit: milliseconds. */
const LIVE_MAX = 60_000;

/** The runner stops where nothing is under way, and says so. */
export function handOverIfDue(host: HostState): void {
  const { handover, vm } = host;
  const session = parSession(host);
  if (handover === null || vm.kind !== "running" || session === null) return;
  if (session.isLeaving) {
    endMove(host, "the peer is being drained");
    return;
  }
  if (handover.isLive) {
    if (host.now - handover.since < LIVE_MAX) passIfDue(host, session);
    else endMove(host, "the peer could not join the running VM");
    return;
  }
  if (!isSettled(host, vm)) return;
  sayClean(host);
  clearIdleIntents(host, 0);
  if (intentCount(host) > 0) return;
  const { vmBoot } = vm;
  const { op } = handover;
  host.handover = null;
  stopVm(host, op ?? "no switch is heard");
  passTurn(host, session, vmBoot);
  if (op === "drain") host.isDraining = true;
  else if (op !== null)
    note(host, { what: "operator", op, state: "done", why: "the VM was handed over" });
}

/** The peer's VM has ended at a point where both copies are equal: this host's promise to it ends, and it boots when it has the lease. */
export function takeHandover(host: HostState, session: OpenSession, vmBoot: VmBoot): void {
  if (session.verdict.kind !== "par" || host.vm.kind !== "none") {
    mark(host, "handover-ignored");
    return;
  }
  if (session.peerBoot?.id !== vmBoot.id) mark(host, "handover-of-an-unseen-boot");
  clearIdleIntents(host, 0);
  session.peerBoot = null;
  session.endedBoot = vmBoot.id;
  session.turn = host.config.host;
  host.promiseUntil = host.now;
  host.beatAt = host.now;
  // Of when this host ran the VM last.
  host.tooFarSince = null;
}

/** The VM failed here, and the peer could not take over, for it may not go alone: now that they are at par it is the one to boot. */
export function yieldTurnIfDue(host: HostState): void {
  const { failedBoot, vm, pageNext } = host;
  const session = parSession(host);
  if (failedBoot === null || session === null || vm.kind !== "none" || isRightMoving(host)) return;
  if (session.verdict.kind !== "par" || session.verdict.equalise !== null || session.isLeaving)
    return;
  const { vmBoot } = pageNext;
  host.failedBoot = null;
  const isLast = vmBoot?.id === failedBoot && session.peerBoot === null;
  if (vmBoot === null || !isLast || session.turn !== host.config.host) return;
  mark(host, "turn-yielded");
  passTurn(host, session, vmBoot);
}

function passTurn(host: HostState, session: OpenSession, vmBoot: VmBoot): void {
  endLease(host);
  session.turn = host.config.peer;
  sendStream(host, session, { kind: "handover", vmBoot });
}

/** Nothing runs here any more: the peer is asked to go on without this host, which ends when the peer is elected and says so. */
export function leaveIfDue(host: HostState): void {
  if (!host.isDraining || host.vm.kind !== "none") return;
  const session = parSession(host);
  if (session === null || session.isLeaveSaid) return;
  // Where this host's turn is, nobody will boot as long as it is there.
  if (session.peerBoot === null && session.turn !== host.config.host) return;
  session.isLeaveSaid = true;
  sendStream(host, session, { kind: "leave" });
}

/** Why a host that left the pair has no session. */
export const DRAINED = "drained";

/** A peer that was asked to go on alone says its bye when it is durably elected: `from` is the generation that this host has ceded in. */
export function takeBye(
  host: HostState,
  session: OpenSession,
  reason: string,
  from: RandomId | null,
): void {
  const { right, gen } = host.page;
  const isReleased =
    host.isDraining && session.isLeaveSaid && right === "ceded" && from === gen?.id;
  if (isReleased) host.isDraining = false;
  closeSession(host, `the peer said bye: ${reason}`);
  host.helloAt = host.now;
  if (!isReleased) return;
  // It was passed to this host while the word that it leaves was on its way.
  stopVm(host, DRAINED);
  note(host, { what: "operator", op: "drain", state: "done", why: "the peer is elected" });
  barSelf(host, DRAINED);
}
