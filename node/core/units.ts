/**
 * Units and sizes that the hosts, the disk format and the wire protocol share. A volume consists of
 * 4 KiB blocks, and 64 blocks form an extent.
 */

export type Milliseconds = number;
/** Milliseconds on a host's own clock, from an arbitrary origin. Never wall time. */
export type Instant = number;
/** Block address in one volume: an index of blocks, not a byte offset. */
export type Lba = number;

/** In bytes. */
export const BLOCK_SIZE = 4096;
/** In bytes. A disk writes a sector atomically. */
export const SECTOR_SIZE = 512;
/** Blocks in one extent, the unit of the write-intent log: 256 KiB. */
export const BLOCKS_PER_EXTENT = 64;

/** 1 GiB: the largest volume that a WebAssembly guest holds in memory. */
export const SMALL_BLOCKS_MAX = 262_144;
/** 16 GiB, and one extent for the label on the volume of a native (non-WebAssembly) guest. */
export const VOLUME_BLOCKS_MAX = 16 * SMALL_BLOCKS_MAX + BLOCKS_PER_EXTENT;
/** Maximum volumes per VM. A superblock has room for 37 with the longest names. */
export const VOLUMES_MAX = 32;
/**
 * The most extents in all volumes of a VM: 33 GiB, for the largest volume and its journal at a
 * recovery site. A handshake carries a digest for each.
 */
export const EXTENTS_MAX = (33 * SMALL_BLOCKS_MAX) / BLOCKS_PER_EXTENT;

/** The checksum of an all-zero block (block-sum.ts), and therefore of an unwritten one. */
export const ZERO_BLOCK_SUM = 0x82c9_cbd2;

export const extentOf = (lba: Lba): number => Math.floor(lba / BLOCKS_PER_EXTENT);

/**
 * Splits a byte range of a volume at block boundaries. Each piece has `count` bytes, and starts at
 * byte `from` of block `lba` and at byte `at` of the range.
 */
export function eachBlock(
  offset: number,
  length: number,
  visit: (lba: Lba, from: number, at: number, count: number) => void,
): void {
  for (let at = 0; at < length; ) {
    const from = (offset + at) % BLOCK_SIZE;
    const count = Math.min(BLOCK_SIZE - from, length - at);
    visit(Math.floor((offset + at) / BLOCK_SIZE), from, at, count);
    at += count;
  }
}
