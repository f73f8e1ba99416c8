/** The standby's side of lockstep: it holds the log, and its machine executes it. */

import { sameBoot, type VmBoot } from "../../identity.ts";
import {
  LAST_POSITION,
  type MachineOutput,
  type MachineResult,
  type ReceiveMark,
  type RestoredMachine,
} from "../../machine/entry.ts";
import { mark } from "../../vm/host.ts";
import { forgetTaken, noteEnded } from "../../vm/sessions.ts";
import type { EndedSession, PeerBody } from "../contract/frames.ts";
import { noteWrites } from "../mirror/mirror.ts";
import { closeSession } from "../session/close.ts";
import { dropShadow } from "../session/end-lockstep.ts";
import { sendStream } from "../session/send.ts";
import { emit, followingSession, isHalted } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import type { OpenSession } from "../state/session.ts";
import type { Shadow } from "../state/shadow.ts";
import { newPairVm, type RunningVm } from "../state/vm.ts";
import { settle } from "../storage/complete.ts";
import { beginOwnWrites, followMachine } from "../storage/transitions.ts";
import { enqueue, isWriterIdle } from "../storage/writer.ts";

export function takeJoin(
  host: HostState,
  session: OpenSession,
  body: PeerBody & { kind: "join" },
): void {
  const { verdict } = session;
  const isCurrent =
    verdict.kind === "par" ? verdict.equalise === null : verdict.kind === "redirect";
  if (host.shadow !== null) dropShadow(host, "the runner sends another copy");
  if (
    !isCurrent ||
    host.vm.kind !== "none" ||
    !host.disk.isGood ||
    host.eligibility.barred !== null
  ) {
    mark(host, "join-refused");
    sendStream(host, session, { kind: "left-lockstep", why: "the standby cannot follow now" });
    return;
  }
  host.protection.follow(body.level);
  const vm = newPairVm(host, body.vmBoot);
  vm.last = body.last;
  vm.lastT = body.time;
  vm.term = body.term;
  for (const ended of body.ended) rememberEnded(vm, ended);
  host.shadow = {
    phase: "receiving",
    vm,
    parts: [],
    queue: [],
    running: [],
    ranAt: 0,
    pace: RUN_BEHIND_MS,
    heardAt: host.now,
    trappedAt: null,
    sum: null,
    isDoubted: false,
    isPasser: false,
    isLeft: false,
  };
}

export function takePart(
  host: HostState,
  session: OpenSession,
  { bytes, isLast }: PeerBody & { kind: "machine-part" },
): void {
  const { shadow } = host;
  if (shadow?.phase !== "receiving") {
    mark(host, "machine-part-late");
    return;
  }
  shadow.parts.push(bytes);
  sendStream(host, session, { kind: "machine-next" });
  if (!isLast) return;
  shadow.phase = "restoring";
  const { parts, vm } = shadow;
  shadow.parts = [];
  emit(host, { kind: "machine-restore", vmBoot: vm.vmBoot, parts });
}

export function machineRestored(host: HostState, vmBoot: VmBoot, state: RestoredMachine): void {
  const { shadow } = host;
  if (shadow === null || !sameBoot(shadow.vm.vmBoot, vmBoot)) return;
  const { vm } = shadow;
  if (shadow.phase === "restoring") shadow.phase = "following";
  vm.exec = state.exec;
  vm.timerAt = state.timerAt;
  vm.lastT = Math.max(vm.lastT, state.time);
  followMachine(host, state);
  keepOutputs(shadow, state.outputs);
  noteReceived(vm, state.receives);
  vm.isBusy = false;
  const session = followingSession(host);
  if (session !== null) sendLogged(host, session, shadow, null);
}

/** The log is taken whole or not at all: a gap is a damaged stream. */
export function takeLog(
  host: HostState,
  session: OpenSession,
  { entries }: PeerBody & { kind: "log" },
): void {
  const { shadow } = host;
  if (shadow === null) {
    mark(host, "log-without-a-machine");
    return;
  }
  const { vm } = shadow;
  const fresh = entries.filter(({ i }) => i > vm.last);
  const [first] = fresh;
  if (first !== undefined && first.i !== vm.last + 1) {
    mark(host, "log-gap");
    giveUp(host, "the log has a gap");
    return;
  }
  for (const entry of fresh) {
    shadow.queue.push(entry);
    vm.last = entry.i;
    vm.lastT = Math.max(vm.lastT, entry.t);
  }
  shadow.heardAt = host.now;
  sendLogged(host, session, shadow, null);
}

function sendLogged(
  host: HostState,
  session: OpenSession,
  { vm }: Shadow,
  result: MachineResult | null,
): void {
  const { chains, pages } = result ?? { chains: [], pages: [] };
  sendStream(host, session, { kind: "logged", received: vm.last, exec: vm.exec, chains, pages });
}

/**
 * Repeats what the last session may have lost: a trap, and the latest checksum, for which output
 * may be waiting.
 */
export function resendExecuted(host: HostState, session: OpenSession, shadow: Shadow): void {
  const { vm, sum, trappedAt } = shadow;
  const chains = sum === null ? [] : [sum];
  sendStream(host, session, {
    kind: "logged",
    received: vm.last,
    exec: vm.exec,
    chains,
    pages: [],
  });
  if (trappedAt !== null) sendStream(host, session, { kind: "trapped", at: trappedAt });
}

/**
 * Lockstep begins: from the next entry this host writes its own copy and can take over from memory
 * (LS27, LS28).
 */
export function beginOwn(host: HostState): void {
  const { shadow } = host;
  if (shadow?.phase !== "following" || shadow.vm.exec < shadow.vm.last) {
    mark(host, "lockstep-ignored");
    giveUp(host, "lockstep began without this host's machine");
    return;
  }
  shadow.phase = "on";
  host.mismatch.machineReplaced();
  beginOwnWrites(host);
}

/** Entries in one run. */
const RUN_MAX = 1_024;
/**
 * Entries and milliseconds per batch while catching up. Progress is reported after each batch, so a
 * long one would look like a hang.
 */
const RUN_MAX_BEHIND = 64;
const RUN_BEHIND_MS = 100;

function sizeOfRun({ phase, pace }: Shadow): number {
  if (phase === "on") return RUN_MAX;
  return Math.max(1, Math.min(RUN_MAX_BEHIND, Math.floor(RUN_BEHIND_MS / pace)));
}

export function executeIfDue(host: HostState): void {
  const { shadow } = host;
  if (isHalted(host)) return;
  if (shadow === null || shadow.vm.isBusy || shadow.queue.length === 0 || host.isMoreDue) return;
  if (shadow.phase === "receiving" || shadow.phase === "restoring" || shadow.vm.exec === 0) return;
  if (shadow.trappedAt !== null) return;
  const size = sizeOfRun(shadow);
  shadow.running = shadow.queue.slice(0, size);
  shadow.queue = shadow.queue.slice(size);
  shadow.ranAt = host.now;
  shadow.vm.isBusy = true;
  emit(host, {
    kind: "machine-run",
    vmBoot: shadow.vm.vmBoot,
    entries: shadow.running,
  });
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
    vm.racked.set(session, position);
    vm.received.set(session, position);
  }
}

export function shadowResult(host: HostState, shadow: Shadow, result: MachineResult): void {
  const { vm } = shadow;
  vm.isBusy = false;
  shadow.pace = (host.now - shadow.ranAt) / Math.max(1, shadow.running.length);
  vm.timerAt = result.timerAt;
  vm.exec = result.exec;
  if (result.trap !== null) shadow.trappedAt = result.trap.at;
  shadow.sum = result.chains.at(-1) ?? shadow.sum;
  keepOutputs(shadow, result.outputs);
  noteReceived(vm, result.receives);
  // This comes after `keepOutputs`, since the client may already have that output.
  for (const entry of shadow.running) {
    if (entry.kind === "sent-through") forgetTaken(vm, entry.session, entry.position);
    if (entry.kind === "session" && entry.what === "reset") vm.sent.delete(entry.session);
  }
  noteEnded(vm, result.ended);
  shadow.running = [];
  noteWrites(host, result);
  if (shadow.phase === "on" && result.writes.length > 0) {
    host.mirror.unacked.push(...result.writes);
    enqueue(host, result.writes);
  }
  settle(host);
  const session = followingSession(host);
  if (session === null) return;
  sendLogged(host, session, shadow, result);
  if (result.trap !== null) sendStream(host, session, { kind: "trapped", at: result.trap.at });
}

/** After a takeover these are resent from each client's position. */
function keepOutputs({ vm }: Shadow, outputs: readonly MachineOutput[]): void {
  for (const output of outputs) {
    const kept = vm.sent.get(output.session);
    if (kept === undefined) vm.sent.set(output.session, [output]);
    else kept.push(output);
  }
}

export function takeLeave(
  host: HostState,
  session: OpenSession,
  { level, why }: PeerBody & { kind: "leave-lockstep" },
): void {
  host.protection.follow(level);
  const { shadow } = host;
  const wasOn = shadow?.phase === "on";
  if (shadow !== null) dropShadow(host, why);
  if (!wasOn) return;
  if (isWriterIdle(host)) sendStream(host, session, { kind: "left-lockstep", why });
  else closeAfterDrop(host, why);
}

/** Falls back to Level 2. The new handshake waits for an idle disk (P17). */
export function giveUp(host: HostState, why: string): void {
  dropShadow(host, why);
  closeAfterDrop(host, why);
}

function closeAfterDrop(host: HostState, why: string): void {
  closeSession(host, why);
  host.handshake.schedule(host.now);
}
