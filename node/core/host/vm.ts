/** The running VM: input in, outputs out. */

import type { VmBoot } from "../identity.ts";
import { invariant } from "../invariant.ts";
import { isCopyDoubted } from "../lockstep/mismatch.ts";
import {
  acknowledgeKnown,
  digestIfDue,
  isLogHeld,
  logEntries,
  noteResult,
} from "../lockstep/runner.ts";
import { isLockstepOn, releasableTo } from "../lockstep/state.ts";
import type {
  Entry,
  EntryPayload,
  MachineOutput,
  MachineResult,
  Segment,
} from "../machine/entry.ts";
import { addDirtyWrites, isAlone } from "../mirror/dirty.ts";
import { EPOCHS_MAX, takeWrites, WRITES_MAX } from "../mirror/mirror.ts";
import { dropQueued } from "../mirror/writer.ts";
import { closeSession, rest } from "../pair/close.ts";
import { mayIntake } from "../pair/lease.ts";
import { isInputToWait } from "../resync/source.ts";
import { BLOCK_SIZE } from "../units.ts";
import { commit, drawId, emit, isStopped, mark, note } from "./context.ts";
import { announceIfDue, endUnlisted, isReceived, noteEnded, sendOutput, withdraw } from "./lan.ts";
import type { HostState } from "./state.ts";
import type { RunningVm } from "./vm-state.ts";
import { wallIfDue, wallPayload } from "./wall.ts";

/** Client bytes in one batch, at most: 64 blocks, so that a batch's log writes fit into one round. */
const BATCH_MAX = 64 * BLOCK_SIZE;
/** How long a client's receipt may wait for an input to ride with. Unit: milliseconds. */
const TAKEN_WAIT = 50;

export function startRunning(host: HostState, vmBoot: VmBoot): void {
  host.vm = newVm(host, vmBoot);
  note(host, { what: "vm", state: "ready", boot: vmBoot.id, why: "booted" });
}

export function newVm(host: HostState, vmBoot: VmBoot): RunningVm {
  return {
    kind: "running",
    vmBoot,
    seed: drawSeed(host),
    last: 0,
    exec: 0,
    lastT: 0,
    bootedAt: host.now,
    isBusy: false,
    isAnnounced: false,
    isSuspended: false,
    suspendedAt: host.now,
    inbox: [],
    taken: new Map(),
    takenSince: null,
    timerAt: null,
    intakeAt: new Map(),
    held: [],
    sent: new Map(),
    switchOf: new Map(),
    routes: new Map(),
    unbrokenTo: new Map(),
    racked: new Map(),
    received: new Map(),
    ended: new Set(),
    announcedGen: null,
    overGen: null,
    term: 1,
    lock: null,
    backlog: [],
    inheritedTo: 0,
    tookOverAt: null,
    isSeedDue: false,
    wallAt: null,
  };
}

function drawSeed(host: HostState): Uint8Array {
  return seedFrom(drawId(host) + drawId(host));
}

function seedFrom(hex: string): Uint8Array {
  const seed = new Uint8Array(hex.length / 2);
  for (let at = 0; at < seed.length; at += 1)
    seed[at] = Number.parseInt(hex.slice(2 * at, 2 * at + 2), 16);
  return seed;
}

/**
 * Drops the VM and its memory. What it had not released is gone, and nobody was told.
 *
 * @param isLost what it had released is given up too
 */
export function stopVm(host: HostState, why: string, isLost = false): void {
  const { vm } = host;
  if (vm.kind === "none") return;
  emit(host, { kind: "machine-stop" });
  if (vm.kind === "running") withdraw(host, vm, isLost);
  // What a target has and this disk lacks, or the other way round, ends with the VM: it is marked, and the resync begins anew.
  if (isAlone(host) && host.session.kind === "open" && host.session.resync !== null) {
    const open = [...host.mirror.unacked, ...host.mirror.writer.queue];
    if (open.length > 0) commit(host, addDirtyWrites(host, open), { kind: "clear" });
    closeSession(host, `the VM stopped: ${why}`);
  }
  host.vm = { kind: "none" };
  dropQueued(host);
  host.mirror.unacked = [];
  host.mirror.sums.clear();
  host.mirror.flushEnds = [];
  note(host, { what: "vm", state: "stopped", boot: vm.vmBoot.id, why });
}

/** Gives the machine what has come in, if this host may take in input now. At most one run is under way; what arrives meanwhile shares the next. */
export function pump(host: HostState): void {
  const { vm, mirror } = host;
  if (vm.kind !== "running") return;
  noteSuspension(host, vm);
  if (vm.isBusy || vm.isSuspended || host.isMoreDue) return;
  // A guest that never flushes waits for its disks, too.
  const isFull = mirror.lastWrite - mirror.completed >= WRITES_MAX;
  if (isFull || mirror.flushes - mirror.completedFlush >= EPOCHS_MAX) {
    mark(host, "epochs-full");
    return;
  }
  if (vm.backlog.length > 0) {
    run(host, vm, vm.backlog);
    vm.backlog = [];
    return;
  }
  if (isMoving(host, vm) || isLogHeld(host, vm) || isCopyDoubted(host)) return;
  if (isInputToWait(host)) return;
  const payloads = vm.last === 0 ? [bootPayload(vm), wallPayload(host, vm)] : takeInput(host, vm);
  if (payloads.length === 0) return;
  invariant(mayIntake(host, host.now), "input is taken in only with the right to it");
  const t = guestTime(host, vm);
  vm.lastT = t;
  const entries = payloads.map((payload): Entry => {
    vm.last += 1;
    vm.intakeAt.set(vm.last, host.now);
    return { i: vm.last, t, ...payload };
  });
  logEntries(host, vm, entries);
  run(host, vm, entries);
}

/** Of an entry that comes now. It never steps back. Unit: microseconds. */
export function guestTime({ now }: HostState, { lastT, bootedAt }: RunningVm): number {
  return Math.max(lastT, Math.floor((now - bootedAt) * 1_000));
}

function run(host: HostState, vm: RunningVm, entries: readonly Entry[]): void {
  vm.isBusy = true;
  emit(host, { kind: "machine-run", vmBoot: vm.vmBoot, entries });
}

/** The VM takes in nothing more: it is about to end here, or to be passed on. */
function isMoving({ handover }: HostState, vm: RunningVm): boolean {
  if (handover === null || vm.last === 0) return false;
  return !handover.isLive || isLockstepOn(vm);
}

function noteSuspension(host: HostState, vm: RunningVm): void {
  const isSuspended = !mayIntake(host, host.now);
  if (isSuspended === vm.isSuspended) return;
  vm.isSuspended = isSuspended;
  vm.suspendedAt = host.now;
  note(host, {
    what: "vm",
    state: isSuspended ? "suspended" : "resumed",
    boot: vm.vmBoot.id,
    why: isSuspended ? "not allowed to accept input" : "allowed to accept input",
  });
}

function bootPayload(vm: RunningVm): EntryPayload {
  return { kind: "boot", vmBoot: vm.vmBoot, seed: vm.seed };
}

function takeInput(host: HostState, vm: RunningVm): EntryPayload[] {
  const payloads: EntryPayload[] = [];
  let segments: Segment[] = [];
  const endInput = (): void => {
    if (segments.length > 0) payloads.push({ kind: "input", segments });
    segments = [];
  };
  let size = 0;
  let count = 0;
  for (const frame of vm.inbox) {
    if (size >= BATCH_MAX) break;
    count += 1;
    if (isReceived(vm, frame)) continue;
    size += frame.bytes.length;
    const { session, position, bytes } = frame;
    if (frame.what === "data") {
      segments.push({ session, position, bytes });
      continue;
    }
    endInput();
    payloads.push({ kind: "session", session, what: frame.what });
  }
  endInput();
  vm.inbox = vm.inbox.slice(count);
  payloads.unshift(...receipts(host, vm, payloads.length > 0));
  payloads.push(...timerTick(host, vm));
  if (payloads.length === 0) return payloads;
  if (vm.isSeedDue) payloads.unshift({ kind: "seed", seed: drawSeed(host) });
  vm.isSeedDue = false;
  return [...wallIfDue(host, vm), ...payloads, ...digestIfDue(host, vm)];
}

function receipts(host: HostState, vm: RunningVm, isRiding: boolean): EntryPayload[] {
  const isDue = vm.takenSince !== null && (isRiding || host.now - vm.takenSince >= TAKEN_WAIT);
  if (!isDue) return [];
  const payloads = [...vm.taken].map(
    ([session, position]): EntryPayload => ({ kind: "sent-through", session, position }),
  );
  vm.taken.clear();
  vm.takenSince = null;
  return payloads;
}

function timerTick(host: HostState, vm: RunningVm): EntryPayload[] {
  if (vm.timerAt === null || (host.now - vm.bootedAt) * 1_000 < vm.timerAt) return [];
  vm.timerAt = null;
  return [{ kind: "tick" }];
}

export function machineResult(host: HostState, boot: VmBoot, result: MachineResult): void {
  const { vm } = host;
  if (vm.kind !== "running" || vm.vmBoot.id !== boot.id) return;
  vm.isBusy = false;
  vm.timerAt = result.timerAt;
  const isDrained = vm.exec < vm.inheritedTo && result.exec >= vm.inheritedTo;
  vm.exec = result.exec;
  takeWrites(host, result);
  vm.held.push(...result.outputs);
  noteResult(host, vm, result);
  noteEnded(vm, result.ended);
  if (isDrained) endUnlisted(host, vm);
  if (result.trap !== null) {
    note(host, { what: "vm", state: "trapped", boot: vm.vmBoot.id, why: result.trap.why });
    note(host, {
      what: "alert",
      code: "guest-trapped",
      detail: `entry ${result.trap.at}: ${result.trap.why}`,
    });
    const isInherited = isAlone(host) && result.trap.at <= vm.inheritedTo;
    stopVm(host, "the guest trapped");
    // It trapped on the former runner too, or would have: its failure is the guest's, and a boot is what mends it.
    if (!isInherited) rest(host, "guest-trapped");
    return;
  }
  announceIfDue(host, vm);
}

/** P3, LS6: an output leaves when every flush before it is complete, and the standby in lockstep has its cause. The lease is not asked again. */
export function release(host: HostState): void {
  const { vm, mirror } = host;
  if (vm.kind !== "running" || isStopped(host)) return;
  // Receipts first: a switch that has an answer, and loses its host then, would say the request again.
  acknowledgeKnown(host, vm);
  const known = releasableTo(vm, host.config.release);
  const stop = vm.held.findIndex(
    ({ barrier, cause }) => barrier > mirror.completedFlush || cause > known,
  );
  const free = stop === -1 ? vm.held : vm.held.slice(0, stop);
  if (free.length > 0) {
    vm.held = stop === -1 ? [] : vm.held.slice(stop);
    for (const output of free) releaseOne(host, vm, output);
  }
  forgetIntakes(vm);
}

function releaseOne(host: HostState, vm: RunningVm, output: MachineOutput): void {
  const intakeAt = vm.intakeAt.get(output.cause) ?? vm.tookOverAt;
  invariant(intakeAt !== null, "an output's cause was taken in");
  const kept = vm.sent.get(output.session) ?? [];
  kept.push(output);
  vm.sent.set(output.session, kept);
  sendOutput(host, vm, output, intakeAt);
}

/** Intake times are kept for entries that may still be the cause of an output. */
function forgetIntakes(vm: RunningVm): void {
  const oldest = vm.held[0]?.cause ?? (vm.isBusy ? null : vm.last + 1);
  for (const entry of vm.intakeAt.keys()) {
    if (oldest === null || entry >= oldest) break;
    vm.intakeAt.delete(entry);
  }
}
