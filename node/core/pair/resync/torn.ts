/**
 * Resolves blocks that failed their checksum at start, and that a power failure may have torn
 * (docs/internals/protocol/storage.md, "Damage found at start").
 *
 * The host calls `resolveTornIfDue` after every event. Each block is first requested from the peer.
 * The last resort is to accept a block as it is, by rewriting its checksum. An accepted corrupt
 * block would be booted and copied over the peer's good one.
 */

import type { DiskContents, DiskOp, ReadBlock } from "../../disk/ops.ts";
import { isBlank } from "../../disk/slots.ts";
import type { VolumeId } from "../../identity.ts";
import { markCoverage } from "../../vm/host.ts";
import { counted } from "../../wording.ts";
import type { CopiedBlock } from "../contract/frames.ts";
import { reopenSession } from "../session/close.ts";
import { mustSendHello } from "../session/paths.ts";
import { sendStream } from "../session/send.ts";
import { commit } from "../state/commits.ts";
import { alert, isStandalone, note, syncedSession } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { blockKey } from "../state/keys.ts";
import type { OpenSession } from "../state/session.ts";
import { ROUND_MAX } from "../state/write-queue.ts";

/**
 * Whether a crash can explain the disk's bad blocks (rule P48). It tears at most one round of
 * writes, erases no block outside the intent log, and does not follow a clean stop.
 */
export function mayBeTorn({ torn, corrupt, isClean = false }: DiskContents): boolean {
  const isErased: boolean = corrupt.some(({ sum, data }) => sum !== null && isBlank(data));
  return !isClean && !isErased && torn.length + corrupt.length <= ROUND_MAX;
}

export function resolveTornIfDue(host: HostState): void {
  endRepairIfDue(host);
  resolveStandaloneIfDue(host);
}

/** Reconnects once the peer has replied for each block and the repairs are durable. */
function endRepairIfDue(host: HostState): void {
  const session = syncedSession(host);
  const { torn } = host.corrupt;
  if (session?.verdict.kind !== "in-sync" || session.verdict.isRepairing !== true) return;
  if (torn.fetch?.session !== session.id || torn.fetch.pending.size > 0) return;
  if (host.disk.commits.size > 0) return;
  torn.wasFetched = true;
  reopenSession(host, "the copies are compared again");
}

/** Asks the resync target for each block, and accepts those that it cannot supply. */
function resolveStandaloneIfDue(host: HostState): void {
  const { session } = host;
  const { torn } = host.corrupt;
  // The boot fetches the blocks that are not sealable, and stops if one is missing.
  if (!torn.hasSealable || !isStandalone(host) || !host.disk.isGood) return;
  if (session.kind !== "open") {
    if (session.kind !== "none" || mustSendHello(host) || host.now < torn.waitUntil) return;
  } else if (session.resync?.side === "source") {
    if (torn.fetch?.session !== session.id) fetchTorn(host, session);
    if (torn.fetch?.pending.size !== 0) return;
  }
  const blocks = torn.sealable();
  const detail = `${counted(blocks.length, "block")} had no intact copy and had to be accepted as torn by a crash: if the cause was corruption, acknowledged writes may be lost`;
  alert(host, "torn-block", detail);
  commit(host, acceptBlocks(host, blocks), { kind: "clear" });
}

export function fetchTorn(host: HostState, session: OpenSession): void {
  const { torn } = host.corrupt;
  const pending = new Set<number>();
  for (const { volume, lba } of torn.list()) {
    pending.add(blockKey(volume, lba));
    sendStream(host, session, { kind: "fetch", volume, lba });
  }
  torn.fetch = { session: session.id, pending };
}

/** Takes the peer's block if it matches the checksum stored here. */
export function repairTorn(
  host: HostState,
  volume: VolumeId,
  lba: number,
  block: CopiedBlock | null,
): void {
  const { corrupt } = host;
  const wasAsked = corrupt.torn.fetch?.pending.delete(blockKey(volume, lba)) === true;
  if (!wasAsked || !corrupt.torn.has(volume, lba)) return;
  if (block?.sum !== corrupt.expectedSum(volume, lba)) return;
  markCoverage(host, "block-repaired");
  commit(host, rewrite(host, [{ volume, ...block }]), { kind: "clear" });
  note(host, { what: "repaired", volume, lba });
}

/** Returns the disk ops that accept these blocks as they are. */
export function acceptBlocks(host: HostState, blocks: readonly ReadBlock[]): readonly DiskOp[] {
  if (blocks.length === 0) return [];
  markCoverage(host, "torn-blocks-sealed");
  host.corrupt.acceptDamage();
  return rewrite(host, blocks);
}

export function rewrite(host: HostState, blocks: readonly ReadBlock[]): readonly DiskOp[] {
  const { session } = host;
  // The intent bits must outlast these writes.
  host.intents.keep(
    blocks.map(({ volume, lba }) => ({ volume, lba, number: 0 })),
    host.now,
  );
  return blocks.map((block) => {
    const { volume, lba, sum } = block;
    host.checksums.set(volume, lba, sum);
    if (session.kind === "open" && session.resync?.side === "source")
      session.resync.touch(blockKey(volume, lba));
    return { op: "block", ...block };
  });
}
