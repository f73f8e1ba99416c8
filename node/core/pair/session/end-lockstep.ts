/**
 * Ends lockstep and migrations, on request or because their session has closed. The active host
 * calls `leaveLockstep`, then `endLockstep` once the standby can no longer take over from memory.
 * The standby calls `dropShadow`.
 *
 * In lockstep the standby runs its own instance of the VM, called its machine or the shadow. A join
 * is the phase in which that instance is copied and catches up.
 */

import { acknowledge } from "../../vm/output.ts";
import { isLockstepOn } from "../state/active-lockstep.ts";
import { emit, isLockstepWanted, note, noteOperator } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { JOIN_WAIT_MAX } from "../state/protection.ts";
import { sendStream } from "./send.ts";

/** Releases everything that was waiting for the standby. */
export function endLockstep(host: HostState, why: string): void {
  const { vm } = host;
  if (vm.kind !== "running" || vm.lockstep === null) return;
  const { lockstep } = vm;
  vm.lockstep = null;
  host.mirror.distrustPeer();
  for (const { marks } of lockstep.takeReceipts(Number.POSITIVE_INFINITY))
    acknowledge(host, vm, marks);
  if (lockstep.phase !== "freezing")
    note(host, { what: "lockstep", state: "off", entry: vm.last, why });
}

/** Asks the standby to drop its machine. It could still take over until it confirms. */
export function leaveLockstep(host: HostState, why: string): void {
  const { vm, session } = host;
  if (vm.kind !== "running" || vm.lockstep === null || vm.lockstep.phase === "leaving") return;
  const { lockstep } = vm;
  if (lockstep.phase === "on" && host.now - lockstep.since >= JOIN_WAIT_MAX)
    host.protection.provedStable();
  // Leaving by request, or after a migration at Level 2, is no failure.
  if (lockstep.phase !== "on" || isLockstepWanted(host)) host.protection.joinFailed(host.now);
  if (session.kind === "open" && lockstep.phase !== "freezing")
    sendStream(host, session, { kind: "leave-lockstep", level: host.protection.level, why });
  // Nothing depends on the standby during a join.
  if (lockstep.phase === "on") lockstep.leave();
  else endLockstep(host, why);
}

export function dropShadow(host: HostState, why: string): void {
  const { shadow } = host;
  if (shadow === null) return;
  host.shadow = null;
  emit(host, { kind: "machine-stop" });
  note(host, { what: "lockstep", state: "off", entry: shadow.vm.last, why });
  if (shadow.isAwaitingTakeover)
    endMove(host, "the peer continued without confirming the migration");
  if (shadow.phase !== "on") return;
  host.writer.dropQueued();
  host.mirror.abandon();
}

/** Reports a move or drain as failed. */
export function endMove(host: HostState, why: string): void {
  if (host.move.handover === null && !host.move.isDraining) return;
  const op = host.move.handover === null ? "drain" : host.move.handover.op;
  host.move.endHandover();
  host.move.endDrain();
  if (op !== null) noteOperator(host, op, "refused", why);
}

/** The session ended. Established lockstep can resume or take over; a join is abandoned. */
export function suspendLockstep(host: HostState): void {
  const { vm, shadow } = host;
  if (shadow !== null && !shadow.isKept) dropShadow(host, "the session ended");
  if (vm.kind !== "running" || isLockstepOn(vm)) return;
  // The copy itself may have overloaded the link.
  if (vm.lockstep !== null) {
    host.protection.joinFailed(host.now);
    host.protection.joinBy(host.now + host.policy.flapBackOffMaxMs);
  }
  endLockstep(host, "the session ended");
}
