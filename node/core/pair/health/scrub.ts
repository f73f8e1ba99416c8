/**
 * The background scrub of a working disk (docs/internals/protocol/storage.md, "Corrupt blocks").
 * Each round of health checks calls `checkDisk`, which has the driver verify the next slice.
 * `diskChecked` handles the result: damaged metadata is rewritten from memory, and corrupt blocks
 * are requested from the peer. `repairScrubbed` stores the peer's replies. The VM keeps running
 * throughout.
 */

import { HEADER_NAMES } from "../../disk/headers.ts";
import type { Scrubbed } from "../../disk/scrub.ts";
import type { VolumeId } from "../../identity.ts";
import { BLOCK_SIZE, type Milliseconds } from "../../units.ts";
import { markCoverage } from "../../vm/host.ts";
import { counted } from "../../wording.ts";
import type { EventOf } from "../contract/contract.ts";
import type { CopiedBlock } from "../contract/frames.ts";
import { fetchBlocks } from "../session/fetch.ts";
import { commit, persistMetadata } from "../state/commits.ts";
import { alert, emit, note, peerFlushMs, syncedSession } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { blocksOf } from "../state/keys.ts";
import { CHECK_EVERY } from "../state/validation.ts";

/** A disk that has completed no write for this long gets a test write. */
const TEST_WRITE_AFTER: Milliseconds = 1_000;

/** Blocks that a verification reads in a tick: 2 MiB, which take a few milliseconds. */
const VERIFY_BLOCKS = 512;

export function checkDisk(host: HostState): void {
  const { validation, policy } = host;
  if (validation.slice !== null) return;
  // The rate limit earns blocks to read. A fraction of a block carries over to the next round.
  validation.credit += (policy.scrubKBps * CHECK_EVERY) / BLOCK_SIZE;
  const count = Math.floor(validation.credit);
  validation.credit -= count;
  checkSlice(host, count);
}

/** Begins one pass over the whole disk, from wherever the scrub is. */
export function beginVerification({ validation, config }: HostState): void {
  validation.unverified = config.volumes.reduce((sum, { blocks }) => sum + blocks, 0);
}

export function continueVerification(host: HostState): void {
  const { unverified, slice } = host.validation;
  if (unverified > 0 && slice === null && host.disk.isGood) checkSlice(host, VERIFY_BLOCKS);
}

function checkSlice(host: HostState, count: number): void {
  const { validation, config } = host;
  const volume = config.volumes[validation.cursor.index];
  if (volume === undefined) return;
  validation.slice = { volume: volume.id, first: validation.cursor.lba, count };
  emit(host, { kind: "check-disk", slice: validation.slice });
}

export function diskChecked(host: HostState, { result }: EventOf<"disk-checked">): void {
  const { validation, disk, config } = host;
  const { slice, cursor } = validation;
  validation.slice = null;
  if (slice === null || !disk.isGood) return;
  if ("error" in result) {
    disk.readBack(result.error);
    return;
  }
  const { damagedMetadata } = result;
  // Headers are verified in every round, so one that stays wrong shows a disk that loses writes.
  // Other damage may span many slices of a disk that works.
  const header = damagedMetadata.find((name) => HEADER_NAMES.some((known) => known === name));
  disk.readBack(header === undefined ? null : `the ${header} reads back wrong`);
  if (damagedMetadata.length > 0) restoreMetadata(host, damagedMetadata);
  if (host.pages.length === 0 && isTestWriteDue(host))
    persistMetadata(host, host.pageNext, { kind: "nothing" });
  validation.lastCommit = disk.lastCommit;
  validation.unverified = Math.max(0, validation.unverified - (result.next - slice.first));
  validation.cursor =
    result.next < blocksOf(host.config.volumes, slice.volume)
      ? { index: cursor.index, lba: result.next }
      : { index: (cursor.index + 1) % config.volumes.length, lba: 0 };
  if (result.corrupt.length > 0) requestRepairs(host, slice.volume, result.corrupt);
}

/**
 * While either disk is slow, the hosts compare current flush times (rule P35). Any commit gives one,
 * and a test write between a guest's writes would delay the next by a whole flush.
 */
function isTestWriteDue(host: HostState): boolean {
  const { disk, validation, policy } = host;
  if (disk.commits.size > 0) return false;
  const needsMeasurement = disk.lateFor > 0 || peerFlushMs(host) >= policy.slowDiskMs;
  const isIdle = disk.lastCommit === validation.lastCommit;
  return (needsMeasurement && isIdle) || host.now - disk.answeredAt >= TEST_WRITE_AFTER;
}

/** Any commit writes the damaged sectors again, from the store's copy in memory. */
function restoreMetadata(host: HostState, damaged: Scrubbed["damagedMetadata"]): void {
  const names = damaged.map((name) => `the ${name}`).join(" and ");
  alert(host, "bad-metadata", `the scrub found damage in ${names}, and rewrote it from memory`);
  commit(host, [], { kind: "clear" });
}

/** Records on the disk which blocks are corrupt, so that a restart does not forget it. */
export function markCorruptIfDue(host: HostState): void {
  const { marks } = host.corrupt;
  if (!marks.isPending || !host.disk.isGood) return;
  const ops = marks.take(host.disk.commits);
  if (ops.length > 0) commit(host, ops, { kind: "clear" });
}

/** Closes the alerts about corrupt blocks, once all of them have been replaced with good data. */
export function reportRepairs(host: HostState): void {
  const repaired = host.corrupt.takeRepaired();
  if (repaired === 0) return;
  alert(host, "blocks-repaired", `${counted(repaired, "corrupt block")} repaired; none is left`);
}

/** Alerts, and asks an in-sync peer for each block. The next pass repeats a request that failed. */
export function requestRepairs(
  host: HostState,
  volume: VolumeId,
  corrupt: Scrubbed["corrupt"],
  foundBy = "the scrub",
): void {
  const known = host.corrupt.count;
  const session = syncedSession(host);
  for (const { lba, sum } of corrupt) {
    // The guest has overwritten the block since it was read.
    if (sum !== null && sum !== host.corrupt.expectedSum(volume, lba)) continue;
    host.corrupt.add(volume, lba);
    if (session !== null) fetchBlocks(host, session, volume, [lba]);
  }
  if (host.corrupt.count === known) return;
  const found = counted(host.corrupt.count - known, "corrupt block");
  alert(host, "bad-block", `${foundBy} found ${found}`);
}

/**
 * Writes the peer's block if it has the expected checksum. The write sets no bit in the
 * write-intent log: after a crash, that bit would make the corruption pass for a torn write.
 */
export function repairScrubbed(host: HostState, volume: VolumeId, block: CopiedBlock | null): void {
  if (block === null || !host.corrupt.has(volume, block.lba)) return;
  if (host.corrupt.expectedSum(volume, block.lba) !== block.sum) return;
  if (syncedSession(host) === null) return;
  markCoverage(host, "block-repaired");
  host.checksums.set(volume, block.lba, block.sum);
  commit(host, [{ op: "block", volume, ...block }], { kind: "clear" });
  note(host, { what: "repaired", volume, lba: block.lba });
}
