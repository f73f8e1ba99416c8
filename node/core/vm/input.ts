/**
 * Builds the VM's input log. For each batch the host calls `nextInput`, `appendEntries` and
 * `runEntries`. Everything nondeterministic reaches the guest as a log entry: client bytes, timer
 * ticks, random seeds, the wall clock, and receipts. A receipt says how much of the guest's output
 * a client's socket has accepted, so that the machine can free it.
 */

import type { Entry, EntryPayload, Segment } from "../machine/entry.ts";
import { BLOCK_SIZE, type Milliseconds } from "../units.ts";
import { noteVm, type VmHost } from "./host.ts";
import { isReceived } from "./sessions.ts";
import { drawSeed, type Vm } from "./state.ts";

/** Limits a batch's client bytes, so that the guest's writes for it fit into one disk commit. */
const BATCH_MAX = 64 * BLOCK_SIZE;

/** How long a receipt waits to be batched with client input before it is logged by itself. */
const RECEIPT_WAIT: Milliseconds = 50;

/**
 * The shortest interval between wall clock entries. NTP corrects a host's clock no more often
 * (RFC 5905, MINPOLL).
 */
const WALL_EVERY: Milliseconds = 16_000;

/** Takes the next batch of input. The first batch boots the guest. */
export function nextInput(host: VmHost, vm: Vm): readonly EntryPayload[] {
  if (vm.last !== 0) return takeInput(host, vm);
  return [{ kind: "boot", vmBoot: vm.vmBoot, seed: vm.seed }, wallPayload(host, vm)];
}

/** Numbers and timestamps the payloads, and records when each was accepted. */
export function appendEntries(
  host: VmHost,
  vm: Vm,
  payloads: readonly EntryPayload[],
): readonly Entry[] {
  const t = guestTime(host, vm);
  vm.lastT = t;
  return payloads.map((payload): Entry => {
    vm.last += 1;
    vm.acceptedAt.set(vm.last, host.now);
    return { i: vm.last, t, ...payload };
  });
}

function wallPayload(host: VmHost, vm: Vm): EntryPayload {
  vm.wallAt = host.now;
  return { kind: "wall", offset: host.wall.microsAt(vm.bootedAt) };
}

/** Guest time in microseconds. It never decreases. */
export function guestTime({ now }: VmHost, { lastT, bootedAt }: Vm): number {
  return Math.max(lastT, Math.floor((now - bootedAt) * 1_000));
}

export function runEntries(host: VmHost, vm: Vm, entries: readonly Entry[]): void {
  vm.isBusy = true;
  host.out.push({ kind: "machine-run", vmBoot: vm.vmBoot, entries });
}

export function setSuspended(host: VmHost, vm: Vm, isSuspended: boolean): void {
  if (isSuspended === vm.isSuspended) return;
  vm.isSuspended = isSuspended;
  vm.suspendedAt = host.now;
  noteVm(host, {
    what: "vm",
    state: isSuspended ? "suspended" : "resumed",
    boot: vm.vmBoot.id,
    why: isSuspended ? "not allowed to accept input" : "allowed to accept input",
  });
}

/** Drains the inbox up to `BATCH_MAX`, skips retransmissions, and adds the entries that are due. */
function takeInput(host: VmHost, vm: Vm): EntryPayload[] {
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
  payloads.unshift(...takeReceipts(host, vm, payloads.length > 0));
  payloads.push(...timerTick(host, vm));
  if (vm.injected.length > 0) payloads.push(...vm.injected.splice(0));
  if (payloads.length === 0) return payloads;
  if (vm.isSeedDue) payloads.unshift({ kind: "seed", seed: drawSeed(host) });
  vm.isSeedDue = false;
  const isWallDue = vm.wallAt === null || host.now - vm.wallAt >= WALL_EVERY;
  return isWallDue ? [wallPayload(host, vm), ...payloads] : payloads;
}

function takeReceipts(host: VmHost, vm: Vm, hasInput: boolean): EntryPayload[] {
  const isDue =
    vm.receiptsSince !== null && (hasInput || host.now - vm.receiptsSince >= RECEIPT_WAIT);
  if (!isDue) return [];
  const payloads = [...vm.receipts].map(
    ([session, position]): EntryPayload => ({ kind: "sent-through", session, position }),
  );
  vm.receipts.clear();
  vm.receiptsSince = null;
  return payloads;
}

function timerTick(host: VmHost, vm: Vm): EntryPayload[] {
  if (vm.timerAt === null || (host.now - vm.bootedAt) * 1_000 < vm.timerAt) return [];
  vm.timerAt = null;
  return [{ kind: "tick" }];
}
