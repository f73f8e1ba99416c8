/**
 * Detects a truncated file (docs/internals/protocol/disk-format.md, "File length").
 *
 * The store extends the file over an extent in the flush that sets its write-intent bit, which
 * precedes any write there. No crash can therefore leave a checksum entry whose block lies beyond
 * the end of the file.
 */
import { BLOCK_SIZE, BLOCKS_PER_EXTENT, type Lba, SECTOR_SIZE } from "../units.ts";
import type { DiskBytes } from "./format.ts";
import type { VmLayout } from "./layout.ts";
import { APPLIED_EXTENDS_OFFSET } from "./slots.ts";
import type { OpenVolume } from "./volume.ts";

export function extendOver(
  raw: DiskBytes,
  { layout }: OpenVolume,
  extents: Iterable<number>,
): void {
  let blocks: number = 0;
  for (const extent of extents) blocks = Math.max(blocks, (extent + 1) * BLOCKS_PER_EXTENT);
  if (blocks > 0) raw.extend?.(layout.data + BLOCK_SIZE * Math.min(blocks, layout.blocks));
}

/**
 * Marks the blocks that a truncation has removed as corrupt, in the tables in memory.
 *
 * @param uncounted entries that the written count does not yet cover. On a disk that was not
 *   extended in advance, a crash can leave that many without their blocks.
 */
export function markTruncatedBlocks(
  raw: DiskBytes,
  layout: VmLayout,
  volumes: readonly OpenVolume[],
  uncounted: number,
): void {
  const { size } = raw;
  if (size === undefined) return;
  const missing: (readonly [OpenVolume, Lba])[] = [];
  for (const volume of volumes) {
    const first: Lba = Math.max(0, Math.floor((size - volume.layout.data) / BLOCK_SIZE));
    for (const lba of volume.sums.written(first)) missing.push([volume, lba]);
  }
  if (missing.length === 0) return;
  const wasExtended: boolean = layout.applied.some(
    (offset) => raw.read(offset, SECTOR_SIZE)[APPLIED_EXTENDS_OFFSET] === 1,
  );
  if (!wasExtended && missing.length <= uncounted) return;
  for (const [{ sums }, lba] of missing) sums.markCorrupt(lba, true);
}
