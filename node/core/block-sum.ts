/**
 * The checksums that hosts compare to find differences between their copies: one for each block,
 * and a digest of those for each extent (64 blocks). Both are MurmurHash3 (x86, 32 bits, seed 0)
 * over little-endian words.
 */

import { BLOCK_SIZE, BLOCKS_PER_EXTENT, ZERO_BLOCK_SUM } from "./units.ts";

const WORD_SIZE = 4;
const BLOCK_WORDS = BLOCK_SIZE / WORD_SIZE;
/** A copy into one constant array costs less than the bounds checks that it saves. */
const blockWords = new Int32Array(BLOCK_WORDS);
const blockBytes = new Uint8Array(blockWords.buffer);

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
  blockBytes.set(block);
  let hash = 0;
  for (let at = 0; at < BLOCK_WORDS; at += 1) hash = mix(hash, blockWords[at] ?? 0);
  return finish(hash, BLOCK_SIZE);
}

/** The checksum of the words from `first` up to but excluding `end`. */
export function sumOfWords(words: Uint32Array, first: number, end: number): number {
  let hash = 0;
  for (let at = first; at < end; at += 1) hash = mix(hash, (words[at] ?? 0) | 0);
  return finish(hash, (end - first) * WORD_SIZE);
}

function mix(hash: number, word: number): number {
  const scaled = Math.imul(word, 0xcc9e2d51 | 0);
  const mixed = hash ^ Math.imul((scaled << 15) | (scaled >>> 17), 0x1b873593);
  return (Math.imul((mixed << 13) | (mixed >>> 19), 5) + (0xe6546b64 | 0)) | 0;
}

function finish(state: number, bytes: number): number {
  let hash = state ^ bytes;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
