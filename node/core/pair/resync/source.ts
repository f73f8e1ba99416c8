/**
 * The source of a resync: the standalone host that brings its peer's copy up to date.
 *
 * 1. It adds the target's write-intent log to its dirty map (`mergeIfDue`).
 * 2. It compares the target's checksums of the dirty extents with its own (`onSums`).
 * 3. It sends the blocks that differ (`copyIfDue`), and clears their bits once the target has
 *    stored them (`onCopied`).
 *
 * The guest keeps running: writes to dirty blocks stay local, and writes to clean blocks are
 * mirrored. pairing.ts ends the resync. Rule numbers refer to docs/internals/protocol.
 */

import { EMPTY_DIGEST } from "../../block-sum.ts";
import type { DiskOp, ReadBlock } from "../../disk/ops.ts";
import type { VolumeId } from "../../identity.ts";
import {
  BLOCK_SIZE,
  BLOCKS_PER_EXTENT,
  extentOf,
  type Milliseconds,
  SMALL_BLOCKS_MAX,
} from "../../units.ts";
import { markCoverage } from "../../vm/host.ts";
import { counted } from "../../wording.ts";
import { type BodyOf, COPY_MAX, type ExtentList, type ReportedState } from "../contract/frames.ts";
import { hasRestarted } from "../reconnect/choose-source.ts";
import { countExtents, differencesOf, digestOf } from "../reconnect/digests.ts";
import { isLanLost } from "../session/paths.ts";
import { sendStream } from "../session/send.ts";
import { commit, expectRead } from "../state/commits.ts";
import {
  alert,
  emit,
  isStandalone,
  isUnprotected,
  note,
  redirectedHostOf,
} from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { type BlockKey, blockKey, blocksOf, lbaOfKey, volumeOfKey } from "../state/keys.ts";
import { ResyncSource } from "../state/resync-source.ts";
import { WINDOW_MAX } from "../state/resync-window.ts";
import type { OpenSession } from "../state/session.ts";
import { markIntentsDirty } from "../storage/bitmaps.ts";

/** The guest counts as writing for this long after a write, which covers a commit a second. */
const GUEST_QUIET_AFTER: Milliseconds = 2_000;

export function beginSource(
  host: HostState,
  session: OpenSession,
  handshake: {
    readonly isFull: boolean;
    readonly mine: ReportedState;
    readonly peer: ReportedState;
  },
): void {
  const isUnderGuest = redirectedHostOf(session) !== undefined;
  session.resync = new ResyncSource(handshake.isFull, handshake.peer, isUnderGuest);
  // A full copy takes far longer than the wait, and costs the most if it is interrupted.
  if (handshake.isFull) return;
  findUnmarkedExtents(host, handshake.mine, handshake.peer);
  if (hasRestarted(handshake.mine, handshake.peer)) host.rejoin.peerRestarted(host.now);
}

/**
 * Adds differences that no bitmap marks to the dirty map, which must cover them all (rule P18).
 * This host's write-intent bits are ignored, because they may be cleared before the maps are
 * merged.
 */
function findUnmarkedExtents(host: HostState, mine: ReportedState, peer: ReportedState): void {
  const marked = new Map(
    host.dirty.extents().map(({ volume, extents }) => [volume, new Set(extents)] as const),
  );
  const unmarked = differencesOf({ ...mine, intents: [] }, peer)
    .unmarked.map(({ volume, extents }) => ({
      volume,
      extents: extents.filter((extent) => marked.get(volume)?.has(extent) !== true),
    }))
    .filter(({ extents }) => extents.length > 0);
  if (unmarked.length > 0) reportUnmarked(host, unmarked);
}

/** Alerts, and keeps the extents for the next dirty map. */
export function reportUnmarked(host: HostState, unmarked: readonly ExtentList[]): void {
  markCoverage(host, "silent-divergence");
  alertDivergence(host, counted(countExtents(unmarked), "extent"));
  host.dirty.suspect(unmarked);
}

function alertDivergence(host: HostState, what: string): void {
  const detail = `the copies differ in ${what} that no map had marked for resync`;
  alert(host, "silent-divergence", detail);
}

export function onReady(host: HostState, session: OpenSession, body: BodyOf<"ready">): void {
  const { resync } = session;
  if (resync?.side !== "source" || resync.phase !== "unready") {
    markCoverage(host, "ready-ignored");
    return;
  }
  resync.targetReady(body.intents);
  // A target that runs the VM replies to no heartbeat, which would report its new right.
  if (resync.pace !== null && session.peerRight !== "none") session.peerRight = "ceded";
}

/** The links flapped, and nothing is copied until they have been stable for a while. */
export function isResyncBackingOff(host: HostState, { resync }: OpenSession): boolean {
  const isWaiting = resync?.side === "source" && resync.phase === "unready";
  return isWaiting && host.rejoin.wait > host.config.timing.rejoin;
}

/**
 * Persists the merged map before the target clears its intents (rule P20). Waits out the back-off
 * first, and any corrupt block here: the merge costs the target its whole copy, which only a
 * complete resync gives back (rule P49).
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
  if (isUnprotected(host) || host.corrupt.count > 0) return;
  resync.beginMerge();
  const ops: DiskOp[] = [
    ...(resync.isFull ? host.dirty.addAll(holesOf(host, resync.target)) : []),
    ...markIntentsDirty(host),
    ...resync.intents.flatMap(({ volume, extents }) => host.dirty.addExtents(volume, extents)),
  ];
  commit(host, ops, { kind: "merged", session: session.id });
}

/**
 * A large volume is mostly unwritten, and comparing all its checksums would take minutes. A hole is
 * all zeros here and at the target, which reported no damage and writes nothing before the merge.
 */
function holesOf(
  host: HostState,
  target: ReportedState,
): (volume: VolumeId, extent: number) => boolean {
  const isIntact = target.torn === 0 && target.rotten.length === 0;
  return (volume, extent) =>
    isIntact &&
    blocksOf(host.config.volumes, volume) > SMALL_BLOCKS_MAX &&
    digestOf(target, { volume, extent }) === EMPTY_DIGEST &&
    host.checksums.digestOf(volume, extent) === EMPTY_DIGEST;
}

/**
 * The merged map is durable. Queued local writes are marked too, or a newer write to the same block
 * would be mirrored without them.
 */
export function onMergeDurable(host: HostState, session: OpenSession): void {
  const { resync } = session;
  if (resync?.side !== "source") return;
  if (host.corrupt.count > 0) {
    resync.postponeMerge();
    return;
  }
  const ops = host.dirty.addWrites(host.writer.notBegun());
  if (ops.length > 0) {
    markCoverage(host, "writes-wait-at-merge");
    commit(host, ops, { kind: "clear" });
  }
  const extents = host.dirty.extents();
  resync.beginCopy(extents);
  note(host, { what: "resync", state: "started", isFull: resync.isFull, percent: 0 });
  sendStream(host, session, { kind: "merged", extents });
}

/** Queues blocks whose checksums differ and clears the rest. */
export function onSums(host: HostState, session: OpenSession, body: BodyOf<"sums">): void {
  const { resync } = session;
  if (resync?.side !== "source" || resync.phase !== "copying") return;
  const { volume, first, sums } = body;
  resync.sumsReceived(Math.ceil(sums.length / BLOCKS_PER_EXTENT));
  const unmarked: number[] = [];
  for (const [at, sum] of sums.entries()) {
    const lba = first + at;
    const key = blockKey(volume, lba);
    const isEqual = sum === host.checksums.of(volume, lba);
    if (!host.dirty.has(volume, lba)) {
      if (!isEqual && !isWriteInFlight(host, key)) unmarked.push(lba);
      continue;
    }
    if (isEqual && !host.writer.isPending(key) && !resync.isCopying(key))
      host.dirty.clear(volume, lba);
    else resync.enqueue(key);
  }
  for (let lba = first; lba < first + sums.length; lba += BLOCKS_PER_EXTENT) {
    resync.compared(blockKey(volume, extentOf(lba)));
  }
  commitClearingIfDue(host, volume);
  if (unmarked.length > 0) copyUnmarkedBlocks(host, resync, volume, unmarked);
  reportProgress(host, resync);
}

/** At most one for each burst of events, so that a busy source receives fewer checksums. */
export function acknowledgeSumsIfDue(host: HostState): void {
  const { session } = host;
  if (session.kind !== "open" || session.resync?.side !== "source" || host.isMoreDue) return;
  if (session.resync.takeSumsAcknowledgement()) sendStream(host, session, { kind: "sums-next" });
}

/** A write to the block is in flight, so the checksums may differ for now. */
function isWriteInFlight(host: HostState, key: BlockKey): boolean {
  // The target may have it before this host's own disk.
  if (host.writer.isPending(key)) return true;
  return host.mirror.unacked.some(({ volume, lba }) => blockKey(volume, lba) === key);
}

/**
 * Copies blocks that differ although no bitmap marks them, which a partial resync must not miss
 * (rule P18). The handshake's digests hide such a block if its extent also has a dirty one.
 */
function copyUnmarkedBlocks(
  host: HostState,
  resync: Readonly<ResyncSource>,
  volume: VolumeId,
  lbas: readonly number[],
): void {
  markCoverage(host, "silent-blocks");
  alertDivergence(host, `${counted(lbas.length, "block")} of volume ${volume}`);
  commit(host, host.dirty.add(volume, lbas), { kind: "clear" });
  for (const lba of lbas) resync.enqueue(blockKey(volume, lba));
}

function commitClearingIfDue(host: HostState, volume: VolumeId): void {
  if (host.dirty.isClearingDue(volume)) commit(host, [], { kind: "clear" });
}

/**
 * Whether input must wait, because the guest rewrites the last blocks faster than they are copied.
 * The pause lasts at most a step timeout, which covers both disks' queues.
 */
export function mustPauseInput({ session, config, handshake, now }: HostState): boolean {
  if (session.kind !== "open" || session.resync === null) return false;
  if (session.resync.side === "target") return session.resync.flow !== "flowing";
  return session.resync.isOutrunByGuest(config.timing.stepTimeout + 3 * handshake.roundTrip, now);
}

/** Reads as many blocks as the window allows. Blocks with a write in flight wait. */
export function copyIfDue(host: HostState): void {
  const { session } = host;
  if (session.kind !== "open" || session.resync?.side !== "source") return;
  const { resync } = session;
  if (resync.phase !== "copying" || !resync.hasQueued) return;
  // A guest on the target also waits behind the copy for each read.
  const window = isGuestWriting(host) || resync.pace !== null ? resync.window.bytes : WINDOW_MAX;
  const { pacer } = resync;
  // The rate limit protects the guest, so it must not prolong a pause of the guest.
  const rateKBps = (resync.pace?.flow ?? "flowing") === "flowing" ? host.policy.resyncKBps : 0;
  const isBusy = (key: BlockKey): boolean => host.writer.isPending(key);
  for (;;) {
    const bytes = pacer.allowance(resync.bytesInFlight, window, host.now);
    if (bytes === 0) return;
    const batch = resync.takeBatch(Math.min(COPY_MAX, bytes / BLOCK_SIZE), isBusy, host.now);
    const [first] = batch;
    if (first === undefined) return;
    const volume = volumeOfKey(first);
    pacer.sent(batch.length * BLOCK_SIZE, rateKBps, host.now);
    const token = expectRead(host, { kind: "copy", session: session.id, volume });
    emit(host, { kind: "read-blocks", token, volume, lbas: batch.map(lbaOfKey) });
  }
}

function isGuestWriting(host: HostState): boolean {
  return host.vm.kind === "running" && host.now - host.mirror.wroteAt < GUEST_QUIET_AFTER;
}

export function sendCopies(
  host: HostState,
  session: OpenSession,
  read: { readonly volume: VolumeId; readonly blocks: readonly (ReadBlock & { isBad: boolean })[] },
): void {
  const { volume } = read;
  const { resync } = session;
  const bad = read.blocks.filter(
    ({ isBad, lba }) =>
      isBad && resync?.side === "source" && resync.setAside(blockKey(volume, lba)),
  );
  for (const { lba } of bad) host.corrupt.add(volume, lba);
  const [firstCorrupt] = bad;
  if (firstCorrupt !== undefined) {
    markCoverage(host, "bad-block-at-source");
    const detail = `${volume}/${firstCorrupt.lba} does not match its checksum: the target cannot become current`;
    alert(host, "bad-block", detail);
  }
  const blocks = read.blocks
    .filter(({ isBad }) => !isBad)
    .map(({ lba, sum, data }) => ({ lba, sum, data }));
  if (blocks.length > 0) sendStream(host, session, { kind: "copy", volume, blocks });
}

/** Clears a block's dirty bit if the guest has not written to it since it was read (rule P22). */
export function onCopied(host: HostState, session: OpenSession, body: BodyOf<"copied">): void {
  const { resync } = session;
  if (resync?.side !== "source") return;
  const { volume } = body;
  for (const [lba, sum] of body.blocks) {
    const key = blockKey(volume, lba);
    const copy = resync.acknowledged(key, host.now);
    if (copy === null) {
      markCoverage(host, "copied-unasked");
      continue;
    }
    if (copy.isTouched || sum !== host.checksums.of(volume, lba)) {
      markCoverage(host, "copied-and-touched");
      resync.enqueue(key);
    } else host.dirty.clear(volume, lba);
  }
  commitClearingIfDue(host, volume);
  reportProgress(host, resync);
}

function reportProgress(host: HostState, resync: Readonly<ResyncSource>): void {
  const percent = resync.takeProgress();
  if (percent === null) return;
  note(host, { what: "resync", state: "progress", isFull: resync.isFull, percent });
}

/**
 * Whether the target has every block, so that the hosts may record that they are in sync (rule T4).
 */
export function isCopied(host: HostState, { resync }: OpenSession): boolean {
  return resync?.side === "source" && resync.isDrained && host.dirty.isEmpty;
}
