/**
 * The intent log: extents in which the copies may differ. A bit is durable before a block of its
 * extent is touched (P1).
 */

import type { DiskOp } from "../../disk/ops.ts";
import type { VolumeId } from "../../identity.ts";
import type { GuestWrite } from "../../machine/entry.ts";
import { BLOCKS_PER_EXTENT, extentOf } from "../../units.ts";
import { mark } from "../../vm/host.ts";
import type { ExtentList } from "../contract/frames.ts";
import { commit } from "../state/commits.ts";
import type { HostState } from "../state/host-state.ts";
import type { ExtentIntent } from "../state/mirror.ts";
import { blocksOf, isStandalone, UNKNOWN_WRITE } from "./dirty.ts";

export function intentCount(host: HostState): number {
  let count = 0;
  for (const extents of host.mirror.intents.values()) count += extents.size;
  return count;
}

export function intentList(host: HostState): readonly ExtentList[] {
  return [...host.mirror.intents].flatMap(([volume, extents]) =>
    extents.size === 0
      ? []
      : [{ volume, extents: [...extents.keys()].sort((left, right) => left - right) }],
  );
}

/** Extents set ahead of a sequential writer: 2 MiB for the price of one flush. */
const AHEAD = 8;

/** @returns the ops that set the bits of extents not yet set */
export function registerIntents(host: HostState, writes: readonly GuestWrite[]): readonly DiskOp[] {
  const cold = new Map<VolumeId, number[]>();
  for (const write of writes) {
    const extents = extentsOf(host, write.volume);
    const extent = extentOf(write.lba);
    const known = extents.get(extent);
    if (known === undefined) {
      const set = [extent, ...extentsAhead(host, write.volume, extent)];
      for (const one of set) extents.set(one, { lastWrite: write.number, lastAt: host.now });
      cold.set(write.volume, [...(cold.get(write.volume) ?? []), ...set]);
    } else touch(host, known, write);
  }
  return [...cold].map(([volume, set]) => ({ op: "intents", volume, set, clear: [] }));
}

/**
 * A write that waits for its turn keeps the bit of its extent: the peer may have it already (P16).
 */
export function keepIntents(host: HostState, writes: readonly GuestWrite[]): void {
  for (const write of writes) {
    const known = host.mirror.intents.get(write.volume)?.get(extentOf(write.lba));
    if (known !== undefined) touch(host, known, write);
  }
}

function touch(host: HostState, known: ExtentIntent, { number }: GuestWrite): void {
  if (known.lastWrite !== UNKNOWN_WRITE) known.lastWrite = Math.max(known.lastWrite, number);
  known.lastAt = host.now;
}

/** Extents to mark ahead of a sequential writer, if there is room for all. */
function extentsAhead(host: HostState, volume: VolumeId, extent: number): readonly number[] {
  const extents = extentsOf(host, volume);
  if (!extents.has(extent - 1) || intentCount(host) + AHEAD > intentMax(host)) return [];
  const end = Math.ceil(blocksOf(host, volume) / BLOCKS_PER_EXTENT);
  const ahead = Array.from({ length: AHEAD - 1 }, (_, index) => extent + 1 + index);
  return ahead.filter((one) => one < end && !extents.has(one));
}

function extentsOf(host: HostState, volume: VolumeId): Map<number, ExtentIntent> {
  const known = host.mirror.intents.get(volume);
  if (known !== undefined) return known;
  const fresh = new Map<number, ExtentIntent>();
  host.mirror.intents.set(volume, fresh);
  return fresh;
}

/** Intents found at start are covered once the active host has resent up to `lastWrite` (P17). */
export function nameIntents(host: HostState, lastWrite: number): void {
  for (const extents of host.mirror.intents.values()) {
    for (const intent of extents.values()) {
      if (intent.lastWrite === UNKNOWN_WRITE) intent.lastWrite = lastWrite;
    }
  }
}

/**
 * Write numbers restart with each boot, so older intents cannot expire by number. On a standalone
 * host the dirty map already covers them.
 */
export function forgetIntentNumbers(host: HostState): void {
  const lastWrite = isStandalone(host) ? 0 : UNKNOWN_WRITE;
  for (const extents of host.mirror.intents.values()) {
    for (const intent of extents.values()) intent.lastWrite = lastWrite;
  }
}

/** Extents kept set at a time, at most. */
function intentMax(host: HostState): number {
  let extents = 0;
  for (const { blocks } of host.config.volumes) extents += Math.ceil(blocks / BLOCKS_PER_EXTENT);
  return Math.min(1_024, Math.max(1, Math.floor(extents / 4)));
}

export function makeRoom(host: HostState): readonly DiskOp[] {
  if (intentCount(host) <= intentMax(host)) return [];
  mark(host, "intents-full");
  return takeClearable(host, 0);
}

/**
 * Writes up to this number are durable on every copy that counts (P16). A standby relies on the
 * active host's `clean-to`.
 */
function clearableTo(host: HostState): number {
  const { mirror } = host;
  if (host.vm.kind === "running") return mirror.completed;
  if (isStandalone(host)) return mirror.writer.durable;
  return mirror.cleanTo;
}

function takeClearable(host: HostState, warmFor: number): readonly DiskOp[] {
  const bound = clearableTo(host);
  const ops: DiskOp[] = [];
  for (const [volume, extents] of host.mirror.intents) {
    const clear: number[] = [];
    for (const [extent, { lastWrite, lastAt }] of extents) {
      if (lastWrite <= bound && lastAt + warmFor <= host.now) clear.push(extent);
    }
    for (const extent of clear) extents.delete(extent);
    if (clear.length > 0) ops.push({ op: "intents", volume, set: [], clear });
  }
  return ops;
}

/**
 * @param warmFor extents written within this time keep their bit. Unit: milliseconds; 0: all that
 * may be cleared are
 */
export function clearIdleIntents(host: HostState, warmFor: number): void {
  const ops = takeClearable(host, warmFor);
  if (ops.length > 0) commit(host, ops, { kind: "clear" });
}

/** Clears the log when the copies are known to be equal. */
export function clearAllIntents(host: HostState): void {
  const ops = takeAllIntents(host);
  if (ops.length > 0) commit(host, ops, { kind: "clear" });
}

/** Forgets every bit. @returns the ops that make it durable */
export function takeAllIntents(host: HostState): DiskOp[] {
  const ops: DiskOp[] = [];
  for (const [volume, extents] of host.mirror.intents) {
    if (extents.size > 0) ops.push({ op: "intents", volume, set: [], clear: [...extents.keys()] });
    extents.clear();
  }
  return ops;
}
