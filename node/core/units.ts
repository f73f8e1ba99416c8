/** A non-negative duration. */
export type Milliseconds = number;
/** Milliseconds on a host's own clock, from an arbitrary origin. Never wall time. */
export type Instant = number;
/** Block address in one volume: an index of blocks, not a byte offset. */
export type Lba = number;

/** In bytes. */
export const BLOCK_SIZE = 4096;
/** In bytes. A disk writes a sector atomically. */
export const SECTOR_SIZE = 512;
/** Blocks in one extent of the intent log: 256 KiB, so that a 64 MiB volume has 256 bits. */
export const BLOCKS_PER_EXTENT = 64;

/** 1 GiB: the largest volume that a WebAssembly guest holds in memory. */
export const SMALL_BLOCKS_MAX = 262_144;
/** 16 GiB, and one extent for a native guest's label. */
export const VOLUME_BLOCKS_MAX = 16 * SMALL_BLOCKS_MAX + BLOCKS_PER_EXTENT;
/** Maximum volumes per VM. A superblock has room for 37 with the longest names. */
export const VOLUMES_MAX = 32;
/** Across a VM's volumes. A handshake has a digest for each. */
export const EXTENTS_MAX = VOLUME_BLOCKS_MAX / BLOCKS_PER_EXTENT;

/** The checksum of an all-zero block (block-sum.ts), and therefore of an unwritten one. */
export const ZERO_BLOCK_SUM = 0x82c9_cbd2;

export const extentOf = (lba: Lba): number => Math.floor(lba / BLOCKS_PER_EXTENT);

/**
 * Visits the `count` bytes of a range that start at `from` in block `lba` and `at` in the range.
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
