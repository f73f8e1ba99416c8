/**
 * The source of a resync. The guest keeps running: writes to dirty blocks stay local, and writes to
 * clean blocks are mirrored.
 */

import type { DiskOp, ReadBlock } from "../../disk/ops.ts";
import type { VolumeId } from "../../identity.ts";
import { BLOCK_SIZE, BLOCKS_PER_EXTENT, extentOf } from "../../units.ts";
import { mark } from "../../vm/host.ts";
import { COPY_MAX, type ExtentList, type HelloView, type PeerBody } from "../contract/frames.ts";
import { countExtents, differencesOf } from "../reconnect/equality.ts";
import { isLanLost } from "../session/paths.ts";
import { sendStream } from "../session/send.ts";
import { sumOf } from "../state/checksums.ts";
import { commit, expectRead } from "../state/commits.ts";
import { emit, isUnprotected, note } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { blockKey, lbaOfKey, volumeOfKey } from "../state/keys.ts";
import { Pacer } from "../state/pacer.ts";
import type { SourceResync } from "../state/resync.ts";
import type { OpenSession } from "../state/session.ts";
import type { BlockKey } from "../state/vm.ts";
import {
  addDirty,
  addDirtyAll,
  addDirtyExtents,
  addDirtyWrites,
  dirtyExtents,
  isDirty,
  isDirtyEmpty,
  isStandalone,
  markIntentsDirty,
  takeDirty,
} from "../storage/dirty.ts";
import { notBegun } from "../storage/writer.ts";

/** Blocks in flight: 8 MiB, or 128 KiB while the guest's writes would queue behind them. */
const OUTSTANDING_MAX = 2_048;
const OUTSTANDING_BESIDE_GUEST = 32;
/** Milliseconds after its last write for which the guest counts as writing. */
const GUEST_QUIET_AFTER = 100;
/** Cleared bits awaiting a commit. A crash would copy this many blocks again. */
const CLEARING_MAX = 1_024;
/** Bounds the work of one step when every queued block is being written. */
const LOOKED_AT_MAX = 64;

export function beginSource(
  host: HostState,
  session: OpenSession,
  by: { readonly isFull: boolean; readonly mine: HelloView; readonly peer: HelloView },
): void {
  session.resync = {
    side: "source",
    isFull: by.isFull,
    phase: "unready",
    intents: null,
    unseen: new Set(),
    total: 0,
    reportedTenth: 0,
    queue: [],
    copying: new Map(),
    pacer: new Pacer(),
    rotten: new Set(),
    near: null,
    copiedTo: null,
  };
  if (!by.isFull) suspectSilent(host, by.mine, by.peer);
}

/**
 * P18: adds unmarked differences to the dirty map. This host's intents are ignored, because they
 * may be cleared before the maps are merged.
 */
function suspectSilent(host: HostState, mine: HelloView, peer: HelloView): void {
  const marked = new Map(
    dirtyExtents(host).map(({ volume, extents }) => [volume, new Set(extents)] as const),
  );
  const silent = differencesOf({ ...mine, intents: [] }, peer)
    .outside.map(({ volume, extents }) => ({
      volume,
      extents: extents.filter((extent) => marked.get(volume)?.has(extent) !== true),
    }))
    .filter(({ extents }) => extents.length > 0);
  if (silent.length > 0) suspect(host, silent);
}

/** Alerts, and keeps the extents for the next dirty map. */
export function suspect(host: HostState, silent: readonly ExtentList[]): void {
  mark(host, "silent-divergence");
  alertDivergence(host, `${countExtents(silent)} extents`);
  for (const { volume, extents } of silent) {
    const known = host.mirror.suspect.get(volume) ?? new Set();
    for (const extent of extents) known.add(extent);
    host.mirror.suspect.set(volume, known);
  }
}

function alertDivergence(host: HostState, what: string): void {
  const detail = `${what} differ but were not marked for resync`;
  note(host, { what: "alert", code: "silent-divergence", detail });
}

export function takeReady(
  host: HostState,
  session: OpenSession,
  body: PeerBody & { kind: "ready" },
): void {
  const { resync } = session;
  if (resync?.side !== "source" || resync.phase !== "unready") {
    mark(host, "ready-ignored");
    return;
  }
  resync.intents = body.intents;
}

/** The links flapped, and nothing is copied until they have been stable for a while. */
export function isResyncBackingOff(host: HostState, { resync }: OpenSession): boolean {
  const isWaiting = resync?.side === "source" && resync.phase === "unready";
  return isWaiting && host.rejoin.wait > host.config.timing.rejoin;
}

/**
 * P20: persists the merged map before the target clears its intents. Waits out the back-off first.
 */
export function mergeIfDue(host: HostState): void {
  const { session } = host;
  if (session.kind !== "open" || session.resync?.side !== "source") return;
  const { resync } = session;
  if (resync.phase !== "unready" || resync.intents === null || !isStandalone(host)) return;
  // Without clients there are no writes to protect, and the VM can move only after the resync.
  const { wait } = host.rejoin;
  const stableFor = isLanLost(host) ? Math.min(wait, host.config.timing.rejoin) : wait;
  if (host.now < session.openedAt + stableFor) return;
  if (isUnprotected(host)) return;
  resync.phase = "merging";
  const ops: DiskOp[] = [
    ...(resync.isFull ? addDirtyAll(host) : []),
    ...markIntentsDirty(host),
    ...resync.intents.flatMap(({ volume, extents }) => addDirtyExtents(host, volume, extents)),
  ];
  commit(host, ops, { kind: "merged", session: session.id });
}

/**
 * The merged map is durable. Queued local writes are marked too, or a newer write to the same block
 * would be mirrored without them.
 */
export function merged(host: HostState, session: OpenSession): void {
  const { resync } = session;
  if (resync?.side !== "source") return;
  const ops = addDirtyWrites(host, notBegun(host));
  if (ops.length > 0) {
    mark(host, "writes-wait-at-merge");
    commit(host, ops, { kind: "clear" });
  }
  const extents = dirtyExtents(host);
  for (const list of extents) {
    for (const extent of list.extents) resync.unseen.add(blockKey(list.volume, extent));
  }
  resync.total = resync.unseen.size;
  resync.phase = "copying";
  note(host, { what: "resync", state: "started", isFull: resync.isFull, percent: 0 });
  sendStream(host, session, { kind: "merged", extents });
}

/** Queues blocks whose checksums differ and clears the rest. */
export function takeSums(
  host: HostState,
  session: OpenSession,
  body: PeerBody & { kind: "sums" },
): void {
  const { resync } = session;
  if (resync?.side !== "source" || resync.phase !== "copying") return;
  sendStream(host, session, { kind: "sums-next" });
  const { volume, first, sums } = body;
  const clear: number[] = [];
  const silent: number[] = [];
  for (const [at, sum] of sums.entries()) {
    const lba = first + at;
    const key = blockKey(volume, lba);
    const isEqual = sum === sumOf(host.mirror.sumsHere, volume, lba);
    if (!isDirty(host, volume, lba)) {
      if (!isEqual && !isOnItsWay(host, key)) silent.push(lba);
      continue;
    }
    if (isEqual && !host.mirror.writer.pending.has(key) && !resync.copying.has(key)) {
      takeDirty(host, volume, lba);
      clear.push(lba);
    } else resync.queue.push(key);
  }
  for (let lba = first; lba < first + sums.length; lba += BLOCKS_PER_EXTENT) {
    resync.unseen.delete(blockKey(volume, extentOf(lba)));
  }
  clearBits(host, volume, clear);
  if (silent.length > 0) copySilent(host, resync, volume, silent);
  reportProgress(host, resync);
}

/** A write to the block is in flight, so the checksums may differ for now. */
function isOnItsWay(host: HostState, key: BlockKey): boolean {
  // The target may have it before this host's own disk.
  if (host.mirror.writer.pending.has(key)) return true;
  return host.mirror.unacked.some(({ volume, lba }) => blockKey(volume, lba) === key);
}

/** P18: extent digests hide an unmarked difference next to a dirty block. */
function copySilent(
  host: HostState,
  resync: SourceResync,
  volume: VolumeId,
  lbas: readonly number[],
): void {
  mark(host, "silent-blocks");
  alertDivergence(host, `${lbas.length} blocks of volume ${volume}`);
  commit(host, addDirty(host, volume, lbas), { kind: "clear" });
  for (const lba of lbas) resync.queue.push(blockKey(volume, lba));
}

/** Clears the bits with the next commit. A crash before it only repeats some copying. */
function clearBits(host: HostState, volume: VolumeId, clear: readonly number[]): void {
  if (clear.length === 0) return;
  const waiting = host.mirror.clearing.get(volume) ?? [];
  waiting.push(...clear);
  host.mirror.clearing.set(volume, waiting);
  if (waiting.length >= CLEARING_MAX) commit(host, [], { kind: "clear" });
}

/** With this many blocks left, the resync is nearly done. */
const NEAR = 512;
/**
 * Milliseconds that a guest may keep rewriting the last blocks. Then input pauses until fewer are
 * left, for at most a step timeout, which covers both disks' queues.
 */
const NEAR_MAX = 1_000;

/** Input waits, or the resync would not end while this guest writes. */
export function isInputToWait(host: HostState): boolean {
  const { session } = host;
  if (session.kind !== "open" || session.resync?.side !== "source") return false;
  const { resync } = session;
  const left = resync.queue.length + resync.copying.size;
  if (resync.phase !== "copying" || resync.unseen.size > 0 || left === 0 || left > NEAR) {
    resync.near = null;
    return false;
  }
  if (resync.near === null || left < resync.near.left) resync.near = { left, since: host.now };
  const waits = host.config.timing.stepTimeout + 3 * host.handshake.roundTrip;
  return (host.now - resync.near.since) % (NEAR_MAX + waits) >= NEAR_MAX;
}

/** Reads as many blocks as the window allows. Blocks with a write in flight wait. */
export function copyIfDue(host: HostState): void {
  const { session } = host;
  if (session.kind !== "open" || session.resync?.side !== "source") return;
  const { resync } = session;
  if (resync.phase !== "copying" || resync.queue.length === 0) return;
  const window = isGuestWriting(host) ? OUTSTANDING_BESIDE_GUEST : OUTSTANDING_MAX;
  const { pacer, copying } = resync;
  for (;;) {
    const bytes = pacer.allowance(copying.size * BLOCK_SIZE, window * BLOCK_SIZE, host.now);
    if (bytes === 0) return;
    const batch = takeBatch(host, resync, Math.min(COPY_MAX, bytes / BLOCK_SIZE));
    const [first] = batch;
    if (first === undefined) return;
    const volume = volumeOfKey(first);
    for (const key of batch) copying.set(key, { isTouched: false, since: host.now });
    pacer.sent(batch.length * BLOCK_SIZE, host.policy.resyncKBps, host.now);
    resync.copiedTo = null;
    const token = expectRead(host, { kind: "copy", session: session.id, volume });
    emit(host, { kind: "read-blocks", token, volume, lbas: batch.map(lbaOfKey) });
  }
}

function isGuestWriting(host: HostState): boolean {
  return host.vm.kind === "running" && host.now - host.mirror.wroteAt < GUEST_QUIET_AFTER;
}

/** Blocks of one volume. */
function takeBatch(host: HostState, resync: SourceResync, size: number): readonly BlockKey[] {
  const batch: BlockKey[] = [];
  const later: BlockKey[] = [];
  let taken = 0;
  for (const key of resync.queue) {
    if (batch.length === size || taken === LOOKED_AT_MAX) break;
    const [first] = batch;
    if (first !== undefined && volumeOfKey(first) !== volumeOfKey(key)) break;
    taken += 1;
    if (host.mirror.writer.pending.has(key)) later.push(key);
    else batch.push(key);
  }
  resync.queue.splice(0, taken);
  resync.queue.push(...later);
  return batch;
}

export function sendCopies(
  host: HostState,
  session: OpenSession,
  read: { readonly volume: VolumeId; readonly blocks: readonly (ReadBlock & { isBad: boolean })[] },
): void {
  const { volume } = read;
  const bad = read.blocks.filter(({ isBad }) => isBad);
  const [rotten] = bad;
  if (rotten !== undefined) {
    mark(host, "bad-block-at-source");
    const detail = `${volume}/${rotten.lba} does not match its checksum: the target cannot become current`;
    note(host, { what: "alert", code: "bad-block", detail });
    setAside(session, bad);
  }
  const blocks = read.blocks
    .filter(({ isBad }) => !isBad)
    .map(({ lba, sum, data }) => ({ lba, sum, data }));
  if (blocks.length > 0) sendStream(host, session, { kind: "copy", volume, blocks });
}

/** Parks corrupt blocks, unless the guest overwrote them during the read. */
function setAside({ resync }: OpenSession, bad: readonly ReadBlock[]): void {
  if (resync?.side !== "source") return;
  for (const { volume, lba } of bad) {
    const key = blockKey(volume, lba);
    const isWritten = resync.copying.get(key)?.isTouched === true;
    resync.copying.delete(key);
    if (isWritten) resync.queue.push(key);
    else resync.rotten.add(key);
  }
}

/**
 * P22: the bit of a block goes when the block is durable at the target and was not touched since it
 * was read.
 */
export function takeCopied(
  host: HostState,
  session: OpenSession,
  body: PeerBody & { kind: "copied" },
): void {
  const { resync } = session;
  if (resync?.side !== "source") return;
  const { volume } = body;
  const clear: number[] = [];
  for (const [lba, sum] of body.blocks) {
    const key = blockKey(volume, lba);
    const copy = resync.copying.get(key);
    if (copy === undefined) {
      mark(host, "copied-unasked");
      continue;
    }
    resync.copying.delete(key);
    resync.pacer.acknowledged(BLOCK_SIZE, host.now - copy.since);
    if (copy.isTouched || sum !== sumOf(host.mirror.sumsHere, volume, lba)) {
      mark(host, "copied-and-touched");
      resync.queue.push(key);
    } else if (takeDirty(host, volume, lba)) clear.push(lba);
  }
  clearBits(host, volume, clear);
  reportProgress(host, resync);
}

function reportProgress(host: HostState, resync: SourceResync): void {
  if (resync.total === 0) return;
  const left = resync.unseen.size + (resync.queue.length + resync.copying.size) / BLOCKS_PER_EXTENT;
  const percent = Math.max(0, Math.floor(100 * (1 - left / resync.total)));
  const tenth = Math.floor(percent / 10);
  if (tenth <= resync.reportedTenth) return;
  resync.reportedTenth = tenth;
  note(host, { what: "resync", state: "progress", isFull: resync.isFull, percent });
}

/** Everything is at the target: T4 may begin. */
export function isCopied(host: HostState, { resync }: OpenSession): boolean {
  return (
    resync?.side === "source" &&
    resync.phase === "copying" &&
    resync.unseen.size === 0 &&
    resync.queue.length === 0 &&
    resync.copying.size === 0 &&
    isDirtyEmpty(host)
  );
}
