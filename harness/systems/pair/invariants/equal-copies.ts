/** Tracks the blocks in which the two disks differ. */
import { ZERO_BLOCK_SUM } from "../../../../node/core/units.ts";
import type { BlockKey } from "./disk-image.ts";
import type { Watched } from "./watched.ts";

/** Compares `blocks` on both disks, and adds each to `differing` or removes it. */
export function compareCopies(
  [low, high]: readonly Watched[],
  blocks: Iterable<BlockKey>,
  differing: Set<BlockKey>,
): void {
  for (const key of blocks) {
    // Unwritten blocks read as zeros.
    const one = low?.image.sum(key) ?? ZERO_BLOCK_SUM;
    const other = high?.image.sum(key) ?? ZERO_BLOCK_SUM;
    if (one === other) differing.delete(key);
    else differing.add(key);
  }
}

/**
 * Trusts a damaged copy again. Call it only while the disks match. The copy's host must have opened
 * it first, because reverted intents can overwrite newer blocks with older ones.
 */
export function adoptEqualCopies(hosts: readonly Watched[]): void {
  if (hosts.every(({ isUntrusted }) => isUntrusted)) return;
  for (const host of hosts) {
    const isOpened = host.host.core() !== null;
    if (isOpened && host.image.page()?.copy === "in-sync") host.isUntrusted = false;
  }
}
