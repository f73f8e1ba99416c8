/** Lockstep ends, or the session under it does. */
import { emit, note } from "../host/context.ts";
import { sendRack } from "../host/lan.ts";
import type { HostState } from "../host/state.ts";
import type { RunningVm } from "../host/vm-state.ts";
import type { ReceiveMark } from "../machine/entry.ts";
import { dropQueued } from "../mirror/writer.ts";
import { sendStream } from "../pair/send.ts";
import { isShadowKept } from "./shadow.ts";
import { isLockstepOn } from "./state.ts";

/** Waits between two joins, doubled with each that came to nothing. Unit: milliseconds. */
export const JOIN_WAIT = 1_000;
export const JOIN_WAIT_MAX = 60_000;

export function acknowledge(host: HostState, vm: RunningVm, marks: readonly ReceiveMark[]): void {
  for (const { session, position } of marks) {
    vm.racked.set(session, position);
    sendRack(host, vm, session, position);
  }
}

/** Nobody but this host runs the machine any more: what waited for the standby waits no longer. */
export function endLockstep(host: HostState, why: string): void {
  const { vm } = host;
  if (vm.kind !== "running" || vm.lock === null) return;
  const { receives, phase } = vm.lock;
  const { mirror } = host;
  vm.lock = null;
  // What the standby's machine made ahead of this one counts no more.
  mirror.peerDurable = Math.min(mirror.peerDurable, mirror.lastWrite);
  // What it wrote and has not said is proved by no sum, and may be another machine's.
  mirror.differsFrom = Math.min(mirror.differsFrom, mirror.peerDurable + 1);
  for (const { marks } of receives) acknowledge(host, vm, marks);
  if (phase !== "freezing") note(host, { what: "lockstep", state: "off", entry: vm.last, why });
}

/** The standby is to drop its machine. What it holds of the log counts until it says that it has. */
export function leaveLockstep(host: HostState, why: string): void {
  const { vm, session } = host;
  if (vm.kind !== "running" || vm.lock === null || vm.lock.phase === "leaving") return;
  const { lock } = vm;
  putOffJoin(host, lock.phase === "on" && host.now - lock.since >= JOIN_WAIT_MAX);
  if (session.kind === "open" && lock.phase !== "freezing")
    sendStream(host, session, { kind: "leave-lockstep", level: host.level, why });
  // Before `on` nothing rests on it: it may go at once.
  if (lock.phase === "on") lock.phase = "leaving";
  else endLockstep(host, why);
}

/** @param hasLasted lockstep was on for long: what ended it has nothing to do with the joins before */
function putOffJoin(host: HostState, hasLasted: boolean): void {
  const wait = hasLasted ? JOIN_WAIT : host.joinWait;
  host.joinAt = host.now + wait;
  host.joinWait = Math.min(2 * wait, JOIN_WAIT_MAX);
}

export function dropShadow(host: HostState, why: string): void {
  const { shadow, mirror } = host;
  if (shadow === null) return;
  host.shadow = null;
  emit(host, { kind: "machine-stop" });
  note(host, { what: "lockstep", state: "off", entry: shadow.vm.last, why });
  if (shadow.isPasser) endMove(host, "the peer continued without confirming the migration");
  if (shadow.phase !== "on") return;
  dropQueued(host);
  mirror.unacked = [];
  mirror.flushEnds = [];
}

/** What was asked of an operator came to nothing, or nobody knows what came of it. */
export function endMove(host: HostState, why: string): void {
  if (host.handover === null && !host.isDraining) return;
  const op = host.handover === null ? "drain" : host.handover.op;
  host.handover = null;
  host.isDraining = false;
  if (op !== null) note(host, { what: "operator", op, state: "refused", why });
}

/** The session ended. Lockstep that is on may go on in the next one, or from memory; a join is for nothing. */
export function cutLockstep(host: HostState): void {
  const { vm, shadow } = host;
  if (shadow !== null && !isShadowKept(shadow)) dropShadow(host, "the session ended");
  if (vm.kind !== "running" || isLockstepOn(vm)) return;
  // The copy itself may be what a slow link broke down under.
  if (vm.lock !== null) putOffJoin(host, false);
  endLockstep(host, "the session ended");
}
