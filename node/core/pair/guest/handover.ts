/**
 * Carries out a planned move of the VM to the peer, and a drain, in which this host then leaves the
 * pair.
 *
 * Without lockstep, input pauses until every write is complete, the VM stops, and a `handover`
 * frame tells the peer to boot it. A live move goes through lockstep/takeover.ts. A move does not
 * change which host may continue if the other is lost. The host calls the `...IfDue` functions
 * after every event.
 */

import type { RandomId, VmBoot } from "../../identity.ts";
import { markCoverage } from "../../vm/host.ts";
import { passIfDue } from "../lockstep/takeover.ts";
import { sendCleanTo } from "../mirror/mirror.ts";
import { reopenSession, withdrawFromService } from "../session/close.ts";
import { endMove } from "../session/end-lockstep.ts";
import { sendStream } from "../session/send.ts";
import { stopVm } from "../session/stop-vm.ts";
import {
  isDetached,
  isPersistingTransition,
  isRedirected,
  noteOperator,
  syncedSession,
} from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import type { OpenSession } from "../state/session.ts";
import { clearIdleIntents } from "../storage/bitmaps.ts";
import { isQuiescent } from "../storage/complete.ts";

/** A move ends with its session. Otherwise the VM could wait for a lost peer for ever. */
export function endMoveIfCut(host: HostState): void {
  if (host.move.handover === null && !host.move.isDraining) return;
  // The next handshake shows whether the peer took the VM.
  if (syncedSession(host) !== null || host.shadow?.isAwaitingTakeover === true) return;
  if (isDetached(host) && isRedirected(host)) return;
  markCoverage(host, "move-cut");
  endMove(host, "the session with the peer ended: try again");
}

/**
 * Moves a VM that runs on the standalone peer's disk (rule P46).
 * The peer boots as soon as no session says that the VM uses its disk.
 */
export function leaveWithoutDiskIfDue(host: HostState): void {
  const { vm, move } = host;
  const op = move.handover?.op ?? null;
  if (op === null || !isDetached(host) || !isRedirected(host)) return;
  if (vm.kind !== "running" || !isQuiescent(host, vm)) return;
  move.endHandover();
  stopVm(host, op);
  noteOperator(host, op, "done", "the peer has the VM and its only current copy");
  if (op === "drain") withdrawFromService(host, DRAINED);
}

/** Timeout of a live migration, in milliseconds. */
const LIVE_MAX = 60_000;

/** Hands the VM over once nothing is in flight. */
export function handOverIfDue(host: HostState): void {
  const { vm } = host;
  const { handover } = host.move;
  const session = syncedSession(host);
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
  if (!isQuiescent(host, vm)) return;
  sendCleanTo(host);
  clearIdleIntents(host, 0);
  if (host.intents.count > 0) return;
  const { vmBoot } = vm;
  const { op } = handover;
  host.move.endHandover();
  stopVm(host, op ?? "no switch is heard");
  handBootToPeer(host, session, vmBoot);
  if (op === "drain") host.move.beginDrain();
  else if (op !== null) noteOperator(host, op, "done", "the VM was handed over");
}

/** The peer stopped the VM with both copies in sync. This host boots once it has a lease. */
export function onHandover(host: HostState, session: OpenSession, vmBoot: VmBoot): void {
  if (session.verdict.kind !== "in-sync" || host.vm.kind !== "none") {
    markCoverage(host, "handover-ignored");
    return;
  }
  if (session.peerBoot?.id !== vmBoot.id) markCoverage(host, "handover-of-an-unseen-boot");
  clearIdleIntents(host, 0);
  session.peerBoot = null;
  session.endedBoot = vmBoot.id;
  session.bootHost = host.config.host;
  host.lease.acceptHandover(host.now);
}

/** The VM failed here and the peer could not go standalone. Once in sync, the peer boots it. */
export function yieldBootIfDue(host: HostState): void {
  const { vm, pageNext } = host;
  const { failedBoot } = host.eligibility;
  const session = syncedSession(host);
  if (failedBoot === null || session === null || vm.kind !== "none" || isPersistingTransition(host))
    return;
  if (
    session.verdict.kind !== "in-sync" ||
    session.verdict.resyncSource !== null ||
    session.isLeaving
  )
    return;
  const { vmBoot } = pageNext;
  host.eligibility.bootYielded();
  const isLast = vmBoot?.id === failedBoot && session.peerBoot === null;
  if (vmBoot === null || !isLast || session.bootHost !== host.config.host) return;
  markCoverage(host, "turn-yielded");
  handBootToPeer(host, session, vmBoot);
}

function handBootToPeer(host: HostState, session: OpenSession, vmBoot: VmBoot): void {
  host.lease.surrender();
  session.bootHost = host.config.peer;
  sendStream(host, session, { kind: "handover", vmBoot });
}

/** Asks the peer to continue without this host, once the VM has left. */
export function leaveIfDue(host: HostState): void {
  if (!host.move.isDraining || host.vm.kind !== "none") return;
  const session = syncedSession(host);
  if (session === null || session.isLeaveSent) return;
  // Wait for the peer's boot, unless it is this host's turn and so no boot will come.
  if (session.peerBoot === null && session.bootHost !== host.config.host) return;
  session.isLeaveSent = true;
  sendStream(host, session, { kind: "leave" });
}

/** Why a host that left the pair has no session. */
export const DRAINED = "drained";

/**
 * The peer closes the session. That completes a drain if this host has agreed not to continue alone
 * (`ceded`) and the peer sent it in that same generation (`from`).
 */
export function onBye(
  host: HostState,
  session: OpenSession,
  reason: string,
  from: RandomId | null,
): void {
  const { right, gen } = host.page;
  const isReleased =
    host.move.isDraining && session.isLeaveSent && right === "ceded" && from === gen?.id;
  if (isReleased) host.move.endDrain();
  reopenSession(host, `the peer said bye: ${reason}`);
  if (!isReleased) return;
  // The VM may have been passed here while `leave` was in flight.
  stopVm(host, DRAINED);
  noteOperator(host, "drain", "done", "the peer is elected");
  withdrawFromService(host, DRAINED);
}
