/** Exercises a working disk, and repairs corrupt blocks from the peer while the VM runs. */

import type { Scrubbed } from "../../disk/scrub.ts";
import type { VolumeId } from "../../identity.ts";
import { BLOCK_SIZE, type Milliseconds } from "../../units.ts";
import { mark } from "../../vm/host.ts";
import { counted } from "../../wording.ts";
import type { EventOf } from "../contract/contract.ts";
import type { CopiedBlock } from "../contract/frames.ts";
import { sendStream } from "../session/send.ts";
import { commit, persistPage } from "../state/commits.ts";
import { alert, emit, note, peerFlushMs, syncedSession } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { blocksOf } from "../state/keys.ts";
import { CHECK_EVERY } from "../state/validation.ts";

/** A disk that has completed no write for this long gets a test write. */
const IDLE_MAX: Milliseconds = 1_000;

export function checkDisk(host: HostState): void {
  const { validation, policy, config } = host;
  const volume = config.volumes[validation.cursor.index];
  if (validation.slice !== null || volume === undefined) return;
  validation.credit += (policy.scrubKBps * CHECK_EVERY) / BLOCK_SIZE;
  const count = Math.floor(validation.credit);
  validation.credit -= count;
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
  // A disk that keeps returning wrong metadata is given up like an unreadable one.
  const [damaged] = damagedMetadata;
  disk.readBack(damaged === undefined ? null : `the ${damaged} reads back wrong`);
  if (damaged !== undefined) restoreMetadata(host, damagedMetadata);
  // A peer with a slow disk needs a current measurement of this one (P35).
  const isDoubted = disk.lateFor > 0 || peerFlushMs(host) > 0;
  const isIdle = disk.commits.size === 0 && (isDoubted || host.now - disk.answeredAt >= IDLE_MAX);
  if (host.pages.length === 0 && isIdle) persistPage(host, host.pageNext, { kind: "nothing" });
  validation.cursor =
    result.next < blocksOf(host.config.volumes, slice.volume)
      ? { index: cursor.index, lba: result.next }
      : { index: (cursor.index + 1) % config.volumes.length, lba: 0 };
  if (result.corrupt.length > 0) requestRepairs(host, slice.volume, result.corrupt);
}

/** Any commit writes the damaged sectors again, from the store's copy in memory. */
function restoreMetadata(host: HostState, damaged: Scrubbed["damagedMetadata"]): void {
  const names = damaged.map((name) => `the ${name}`).join(" and ");
  alert(host, "bad-metadata", `the scrub found damage in ${names}, and rewrote it from memory`);
  commit(host, [], { kind: "clear" });
}

/** Closes the alerts about corrupt blocks, once all of them have been replaced with good data. */
export function reportRepairs(host: HostState): void {
  const repaired = host.corrupt.takeRepaired();
  if (repaired === 0) return;
  alert(host, "blocks-repaired", `${counted(repaired, "corrupt block")} repaired; none is left`);
}

/** A block that the peer cannot supply now is requested again on the next pass. */
export function requestRepairs(
  host: HostState,
  volume: VolumeId,
  corrupt: Scrubbed["corrupt"],
  finder = "the scrub",
): void {
  const known = host.corrupt.count;
  const session = syncedSession(host);
  for (const { lba, sum } of corrupt) {
    // The guest has overwritten the block since it was read.
    if (sum !== null && sum !== host.corrupt.expectedSum(volume, lba)) continue;
    host.corrupt.add(volume, lba);
    if (session !== null) sendStream(host, session, { kind: "fetch", volume, lba });
  }
  if (host.corrupt.count === known) return;
  const found = counted(host.corrupt.count - known, "corrupt block");
  alert(host, "bad-block", `${finder} found ${found}`);
}

/**
 * Writes the peer's block if it is exactly what this one should hold. No intent bit is set: after a
 * crash that would make the corruption pass for a torn write.
 */
export function repairScrubbed(host: HostState, volume: VolumeId, block: CopiedBlock | null): void {
  if (block === null || !host.corrupt.has(volume, block.lba)) return;
  if (host.corrupt.expectedSum(volume, block.lba) !== block.sum) return;
  if (syncedSession(host) === null) return;
  mark(host, "block-repaired");
  host.checksums.set(volume, block.lba, block.sum);
  commit(host, [{ op: "block", volume, ...block }], { kind: "clear" });
  note(host, { what: "repaired", volume, lba: block.lba });
}
