/**
 * The checksums that hosts compare to find differences between their copies: one for each block,
 * and a digest of those for each extent (64 blocks). Both are MurmurHash3 (x86, 32 bits, seed 0)
 * over little-endian words.
 */

import { BLOCK_SIZE, BLOCKS_PER_EXTENT, ZERO_BLOCK_SUM } from "./units.ts";

const WORD_SIZE = 4;
const aligned = new Uint8Array(BLOCK_SIZE);

/** The digest of an extent of zeros. */
export const EMPTY_DIGEST = sumOfWords(
  new Uint32Array(BLOCKS_PER_EXTENT).fill(ZERO_BLOCK_SUM),
  0,
  BLOCKS_PER_EXTENT,
);

/**
 * A block's checksum. It is not a CRC, because guests often end a page with its own CRC-32. All
 * such pages have the same CRC-32 overall, so two different versions would compare equal.
 */
export function sumOfBlock(block: Uint8Array): number {
  const isAligned = block.byteOffset % WORD_SIZE === 0;
  if (!isAligned) aligned.set(block);
  const { buffer, byteOffset } = isAligned ? block : aligned;
  const count = BLOCK_SIZE / WORD_SIZE;
  return sumOfWords(new Uint32Array(buffer, byteOffset, count), 0, count);
}

/** The checksum of the words from `first` up to but excluding `end`. */
export function sumOfWords(words: Uint32Array, first: number, end: number): number {
  let hash = 0;
  for (let at = first; at < end; at += 1) {
    let word = Math.imul(words[at] ?? 0, 0xcc9e2d51);
    word = Math.imul((word << 15) | (word >>> 17), 0x1b873593);
    hash ^= word;
    hash = (hash << 13) | (hash >>> 19);
    hash = (Math.imul(hash, 5) + 0xe6546b64) | 0;
  }
  hash ^= (end - first) * WORD_SIZE;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
