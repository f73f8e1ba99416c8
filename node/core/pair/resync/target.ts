/**
 * The target of a resync: the host whose copy is brought up to date. The host calls the `...IfDue`
 * functions after every event, and the `on...` functions for the source's frames.
 *
 * The target steps down (rule T3): it persists in its metadata (`page`) that it will not serve
 * without the source (`ceded`). It then marks its copy inconsistent, sends its checksums, and
 * stores the blocks that arrive. The copy cannot boot until the resync has ended (pairing.ts). Rule
 * numbers refer to docs/internals/protocol.
 */

import type { DiskOp } from "../../disk/ops.ts";
import type { Page } from "../../disk/page.ts";
import type { VolumeId } from "../../identity.ts";
import { BLOCKS_PER_EXTENT } from "../../units.ts";
import { markCoverage } from "../../vm/host.ts";
import type { BodyOf, CopiedBlockSum } from "../contract/frames.ts";
import { sendStream } from "../session/send.ts";
import { commit, persistBothSlots, persistMetadata } from "../state/commits.ts";
import { isDetached } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { blocksOf } from "../state/keys.ts";
import type { ResyncTarget } from "../state/resync-target.ts";
import type { OpenSession } from "../state/session.ts";
import { resetWriteNumbers, startRoundIfDue } from "../storage/writer.ts";

function targetOf(
  host: HostState,
): { session: OpenSession; resync: Readonly<ResyncTarget> } | null {
  const { session } = host;
  return session.kind === "open" && session.resync?.side === "target"
    ? { session, resync: session.resync }
    : null;
}

/** Steps down, once no write of an older session is in flight. */
export function stepDownIfDue(host: HostState): void {
  const target = targetOf(host);
  if (target === null || target.resync.phase !== "stopping") return;
  if (!host.writer.isIdle || host.pages.length > 0) return;
  const { vm } = host;
  if (vm.kind !== "none" && !isDetached(host)) return;
  const { session, resync } = target;
  resync.stepDown();
  const page = steppedDown(host.pageNext);
  const boot = vm.kind === "none" ? session.peerBoot : vm.vmBoot;
  // The source may have continued this same boot and reused its write numbers.
  if (vm.kind === "none") resetWriteNumbers(host);
  else host.writer.startFrom(0);
  const vmBoot = boot ?? page.vmBoot;
  const ops: DiskOp[] = vmBoot === null ? [] : [{ op: "applied", boot: vmBoot.id, number: 0 }];
  // Write both metadata slots, since the old record of the last durable write (`applied`) would
  // name writes that this copy lacks.
  persistMetadata(host, { ...page, vmBoot }, { kind: "again", why: "stepped-down" }, ops);
  persistMetadata(host, { ...page, vmBoot }, { kind: "stepped-down", session: session.id }, ops);
}

function steppedDown(page: Page): Page {
  const hold = page.hold?.kind === "mismatch" ? null : page.hold;
  if (page.right === "none") return { ...page, hold };
  const copy = page.copy === "inconsistent" ? "inconsistent" : "behind";
  return { ...page, right: "ceded", copy, hold };
}

export function sendReady(host: HostState, session: OpenSession): void {
  if (session.resync?.side !== "target") return;
  session.resync.steppedDown();
  sendStream(host, session, { kind: "ready", intents: host.intents.list() });
}

/**
 * The source has merged this host's write-intent log into its dirty map. Clear the log and mark the
 * copy inconsistent.
 */
export function onMerged(host: HostState, session: OpenSession, body: BodyOf<"merged">): void {
  const { resync } = session;
  if (resync?.side !== "target" || resync.phase !== "unmerged") {
    markCoverage(host, "merged-ignored");
    return;
  }
  resync.merged(body.extents);
  host.writer.hold(true);
  persistBothSlots(
    host,
    { ...host.pageNext, copy: "inconsistent", resyncFrom: session.peerGen },
    { kind: "inconsistent", session: session.id },
    host.intents.clearAll(),
  );
}

export function beginReceiving(host: HostState, session: OpenSession): void {
  const { resync } = session;
  if (resync?.side !== "target") return;
  resync.beginReceiving();
  host.writer.hold(false);
  startRoundIfDue(host);
}

export function onSumsNext(host: HostState): void {
  targetOf(host)?.resync.runAcknowledged(host.now);
}

/**
 * Sends one frame per step. All at once would keep the source, and the guest that runs there, busy
 * for tens of milliseconds.
 */
export function sendChecksumsIfDue(host: HostState): void {
  const target = targetOf(host);
  if (target === null || target.resync.phase !== "receiving") return;
  const run = target.resync.takeRun(host.now);
  if (run === undefined) return;
  const { volume, first, count } = run;
  const sums = host.checksums.ofExtents(volume, first, count);
  const block = first * BLOCKS_PER_EXTENT;
  // Report a wrong checksum where only the table entry may be wrong, so that the copy rewrites it.
  for (const { volume: own, lba } of [...host.corrupt.unproven(), ...host.corrupt.torn.list()]) {
    const at = lba - block;
    const sum = sums[at];
    if (own === volume && sum !== undefined) sums[at] = ~sum >>> 0;
  }
  sendStream(host, target.session, { kind: "sums", volume, first: block, sums });
}

export function onCopy(host: HostState, session: OpenSession, body: BodyOf<"copy">): void {
  const { volume, blocks } = body;
  const size = blocksOf(host.config.volumes, volume);
  if (session.resync?.side !== "target" || session.resync.phase !== "receiving") {
    markCoverage(host, "copy-ignored");
    return;
  }
  const ops: DiskOp[] = [];
  for (const { lba, sum, data } of blocks) {
    if (lba >= size) continue;
    host.checksums.set(volume, lba, sum);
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
  if (resync?.side === "target") resync.stored(of.volume, of.blocks);
}

export function sendCopiedIfDue(host: HostState): void {
  const target = targetOf(host);
  if (target === null) return;
  const { session, resync } = target;
  for (const [volume, blocks] of resync.takeStored(host.isMoreDue)) {
    sendStream(host, session, { kind: "copied", volume, blocks });
  }
}
