/** The target of a resync (T3). Its copy cannot boot from the first copied block until T4. */

import type { DiskOp } from "../../disk/ops.ts";
import type { Page } from "../../disk/page.ts";
import type { VolumeId } from "../../identity.ts";
import { BLOCKS_PER_EXTENT } from "../../units.ts";
import { mark } from "../../vm/host.ts";
import { COPIED_MAX, type CopiedBlockSum, type PeerBody } from "../contract/frames.ts";
import { sendStream } from "../session/send.ts";
import { noteSum, sumsOf } from "../state/checksums.ts";
import { commit, persistPage, persistTwice } from "../state/commits.ts";
import type { HostState } from "../state/host-state.ts";
import { Pacer } from "../state/pacer.ts";
import type { TargetResync } from "../state/resync.ts";
import type { OpenSession } from "../state/session.ts";
import { blocksOf } from "../storage/dirty.ts";
import { intentList, takeAllIntents } from "../storage/intents.ts";
import { holdWrites } from "../storage/transitions.ts";
import { forgetBoot, isWriterIdle, startRoundIfDue } from "../storage/writer.ts";

/**
 * Extents whose checksums go into one frame: 512 numbers, which the source compares within a
 * millisecond.
 */
const EXTENTS_PER_SUMS = 8;
/** Acknowledge at this many blocks, to keep the source's window open. */
const COPIED_AT_ONCE = COPIED_MAX / 2;

export function beginTarget(session: OpenSession): void {
  session.resync = {
    side: "target",
    phase: "stopping",
    extents: [],
    unsent: [],
    sumsSentAt: [],
    pacer: new Pacer(),
    copied: new Map(),
  };
}

function targetOf(host: HostState): { session: OpenSession; resync: TargetResync } | null {
  const { session } = host;
  return session.kind === "open" && session.resync?.side === "target"
    ? { session, resync: session.resync }
    : null;
}

/** T3: once nothing of an older session is in flight. */
export function stepDownIfDue(host: HostState): void {
  const target = targetOf(host);
  if (target === null || target.resync.phase !== "stopping") return;
  if (!isWriterIdle(host) || host.pages.length > 0 || host.vm.kind !== "none") return;
  const { session, resync } = target;
  resync.phase = "stepping-down";
  const page = steppedDown(host.pageNext);
  const boot = session.peerBoot;
  // The source may have continued this same boot and reused its write numbers.
  forgetBoot(host);
  const vmBoot = boot ?? page.vmBoot;
  const ops: DiskOp[] = vmBoot === null ? [] : [{ op: "applied", boot: vmBoot.id, number: 0 }];
  // Write both slots, since the old `applied` record would claim writes that this copy lacks.
  persistPage(host, { ...page, vmBoot }, { kind: "again", why: "stepped-down" }, ops);
  persistPage(host, { ...page, vmBoot }, { kind: "stepped-down", session: session.id }, ops);
}

function steppedDown(page: Page): Page {
  const hold = page.hold?.kind === "mismatch" ? null : page.hold;
  if (page.right === "none") return { ...page, hold };
  const copy = page.copy === "inconsistent" ? "inconsistent" : "behind";
  return { ...page, right: "ceded", copy, hold };
}

export function sendReady(host: HostState, session: OpenSession): void {
  if (session.resync?.side !== "target") return;
  session.resync.phase = "unmerged";
  sendStream(host, session, { kind: "ready", intents: intentList(host) });
}

/** The source has merged this host's intents. Clear them and mark the copy inconsistent. */
export function takeMerged(
  host: HostState,
  session: OpenSession,
  body: PeerBody & { kind: "merged" },
): void {
  const { resync } = session;
  if (resync?.side !== "target" || resync.phase !== "unmerged") {
    mark(host, "merged-ignored");
    return;
  }
  resync.phase = "merging";
  resync.extents = body.extents;
  holdWrites(host, true);
  persistTwice(
    host,
    { ...host.pageNext, copy: "inconsistent", resyncFrom: session.peerGenNow },
    { kind: "inconsistent", session: session.id },
    takeAllIntents(host),
  );
}

export function receive(host: HostState, session: OpenSession): void {
  const { resync } = session;
  if (resync?.side !== "target") return;
  resync.phase = "receiving";
  holdWrites(host, false);
  resync.unsent = resync.extents.flatMap(({ volume, extents }) =>
    runs(extents).map(([first, count]) => ({ volume, first, count })),
  );
  startRoundIfDue(host);
}

/** Approximate size of a full `sums` frame. Acknowledgements of writes queue behind these frames. */
const SUMS_BYTES = 6_000;
const SUMS_WINDOW_MAX = 1024 * 1024;

export function takeSumsNext(host: HostState): void {
  const resync = targetOf(host)?.resync;
  const sentAt = resync?.sumsSentAt.shift();
  if (sentAt !== undefined) resync?.pacer.acknowledged(SUMS_BYTES, host.now - sentAt);
}

/**
 * One frame a step: all at once would keep the source, and the guest that runs there, busy for tens
 * of milliseconds.
 */
export function sendChecksumsIfDue(host: HostState): void {
  const target = targetOf(host);
  if (target === null || target.resync.phase !== "receiving") return;
  const { pacer, sumsSentAt, unsent } = target.resync;
  if (pacer.allowance(sumsSentAt.length * SUMS_BYTES, SUMS_WINDOW_MAX, host.now) === 0) return;
  const next = unsent.shift();
  if (next === undefined) return;
  sumsSentAt.push(host.now);
  const { volume, first, count } = next;
  const sums: number[] = [];
  for (let extent = first; extent < first + count; extent += 1)
    sums.push(...sumsOf(host.mirror.sumsHere, volume, extent));
  const block = first * BLOCKS_PER_EXTENT;
  // Report a wrong checksum for a corrupt table entry, so that the copy rewrites it.
  for (const { volume: own, lba } of host.mirror.unproven.values()) {
    const at = lba - block;
    const sum = sums[at];
    if (own === volume && sum !== undefined) sums[at] = ~sum >>> 0;
  }
  sendStream(host, target.session, { kind: "sums", volume, first: block, sums });
}

/** Neighbouring extents together, as many as fit into a frame. */
function runs(extents: readonly number[]): readonly (readonly [first: number, count: number])[] {
  const found: [number, number][] = [];
  for (const extent of extents) {
    const last = found.at(-1);
    if (last !== undefined && extent === last[0] + last[1] && last[1] < EXTENTS_PER_SUMS)
      last[1] += 1;
    else found.push([extent, 1]);
  }
  return found;
}

export function takeCopy(
  host: HostState,
  session: OpenSession,
  body: PeerBody & { kind: "copy" },
): void {
  const { volume, blocks } = body;
  const size = blocksOf(host, volume);
  if (session.resync?.side !== "target" || session.resync.phase !== "receiving") {
    mark(host, "copy-ignored");
    return;
  }
  const ops: DiskOp[] = [];
  for (const { lba, sum, data } of blocks) {
    if (lba >= size) continue;
    noteSum(host.mirror.sumsHere, volume, lba, sum);
    ops.push({ op: "block", volume, lba, data, sum });
  }
  commit(host, ops, {
    kind: "copied",
    session: session.id,
    volume,
    blocks: blocks.map(({ lba, sum }) => [lba, sum] as const),
  });
}

/** These blocks are durable. Their acknowledgement is batched with the rest of the flush. */
export function noteCopied(
  { resync }: OpenSession,
  of: { readonly volume: VolumeId; readonly blocks: readonly CopiedBlockSum[] },
): void {
  if (resync?.side !== "target") return;
  const known = resync.copied.get(of.volume);
  if (known === undefined) resync.copied.set(of.volume, [...of.blocks]);
  else known.push(...of.blocks);
}

export function sendCopiedIfDue(host: HostState): void {
  const target = targetOf(host);
  if (target === null) return;
  const { session, resync } = target;
  for (const [volume, blocks] of resync.copied) {
    if (host.isMoreDue && blocks.length < COPIED_AT_ONCE) continue;
    resync.copied.delete(volume);
    sendStream(host, session, { kind: "copied", volume, blocks });
  }
}
