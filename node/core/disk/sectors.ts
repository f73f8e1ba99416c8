/**
 * Helpers for structures that are held in memory and written sector by sector: the bitmaps, the
 * checksum table and the headers of a host's disk. They use these to find the sectors that must be
 * written again.
 */
import { SECTOR_SIZE } from "../units.ts";

export interface ChangedSector {
  /** Byte offset within the bitmap or table. */
  readonly offset: number;
  /** A view, which must be written before the next change. */
  readonly bytes: Uint8Array;
}

const WORD_SIZE = 4;

/** Byte offsets of the sectors of `left` that differ in `right`, which is at least as long. */
export function differingSectors(left: Uint8Array, right: Uint8Array): readonly number[] {
  const leftWords = wordsOf(left);
  const rightWords = wordsOf(right);
  const offsets: number[] = [];
  for (let offset = 0; offset < left.length; offset += SECTOR_SIZE) {
    const end = (offset + SECTOR_SIZE) / WORD_SIZE;
    let word = offset / WORD_SIZE;
    while (word < end && leftWords[word] === rightWords[word]) word += 1;
    if (word < end) offsets.push(offset);
  }
  return offsets;
}

/** Comparing words is four times as fast as comparing bytes. An unaligned buffer is copied. */
function wordsOf(bytes: Uint8Array): Int32Array {
  const aligned = bytes.byteOffset % WORD_SIZE === 0 ? bytes : new Uint8Array(bytes);
  return new Int32Array(aligned.buffer, aligned.byteOffset, aligned.length / WORD_SIZE);
}

const NO_SECTORS: readonly number[] = [];

/** Empties a set of sector indices, and returns them in ascending order. */
export function takeAscending(changed: Set<number>): readonly number[] {
  if (changed.size === 0) return NO_SECTORS;
  const sectors = [...changed].sort((left, right) => left - right);
  changed.clear();
  return sectors;
}
