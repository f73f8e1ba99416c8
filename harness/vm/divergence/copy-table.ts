/**
 * The checksum of each block on each copy of a VM's disk, with running counts of the blocks that
 * differ. A write costs constant time, and only the written parts of a volume take memory.
 */

import { GUEST_VOLUME } from "../../../node/core/dr/copy.ts";
import type { ChecksumRange } from "../../../node/core/pair/host/checksum-feed.ts";
import { VOLUMES_MAX, ZERO_BLOCK_SUM } from "../../../node/core/units.ts";

/** The flags of a block. Copies 0 and 1 are the pair's, and copy 2 is the recovery site's. */
export const PAIR_DIFFERS = 1;
/** The recovery site's block differs from that of this copy. */
export const recoveryDiffersFrom = (copy: number): number => 2 << copy;
/** The host of this copy wrote the block while standalone, and the pair's copies still differ. */
export const writtenAloneBy = (copy: number): number => 8 << copy;

const WRITTEN_ALONE = writtenAloneBy(0) | writtenAloneBy(1);
/** A host knows that its block is corrupt, whatever checksum it was written with. */
export const CORRUPT = 32;
const FLAG_SETS = 64;
const CHUNK_BLOCKS = 256;

interface Chunk {
  /** The copies of one block lie side by side. */
  readonly sums: Uint32Array;
  readonly flags: Uint8Array;
}

export interface StoredBlock {
  readonly volume: number;
  readonly lba: number;
  readonly sum: number;
}

export class CopyTable {
  readonly #copies: number;
  readonly #chunks = new Map<number, Chunk>();
  /** How many blocks have each set of flags. */
  readonly #counts = new Int32Array(FLAG_SETS);

  constructor(copies: number) {
    this.#copies = copies;
  }

  /** The number of blocks that have all these flags. */
  count(wanted: number): number {
    let blocks = 0;
    // Steps through the supersets of `wanted`.
    for (let flags = wanted; flags < FLAG_SETS; flags = (flags + 1) | wanted) {
      blocks += this.#counts[flags] ?? 0;
    }
    return blocks;
  }

  set(copy: number, { volume, lba, sum }: StoredBlock, isWrittenAlone: boolean): void {
    const { sums, flags } = this.#chunkOf(volume, lba);
    const index = lba % CHUNK_BLOCKS;
    const first = index * this.#copies;
    sums[first + copy] = sum;
    const before = flags[index] ?? 0;
    let after = 0;
    if (sums[first] !== sums[first + 1])
      after = PAIR_DIFFERS | (before & WRITTEN_ALONE) | (isWrittenAlone ? writtenAloneBy(copy) : 0);
    // Each site keeps its own journal in another volume.
    if (this.#copies > 2 && volume === GUEST_VOLUME) {
      if (sums[first + 2] !== sums[first]) after |= recoveryDiffersFrom(0);
      if (sums[first + 2] !== sums[first + 1]) after |= recoveryDiffersFrom(1);
    }
    this.#flag(flags, index, after | (before & CORRUPT));
  }

  setCorrupt({ volume, lba }: Omit<StoredBlock, "sum">, isCorrupt: boolean): void {
    const { flags } = this.#chunkOf(volume, lba);
    const index = lba % CHUNK_BLOCKS;
    const others = (flags[index] ?? 0) & ~CORRUPT;
    this.#flag(flags, index, isCorrupt ? others | CORRUPT : others);
  }

  #flag(flags: Uint8Array, index: number, after: number): void {
    const before = flags[index] ?? 0;
    flags[index] = after;
    this.#counts[before] = (this.#counts[before] ?? 0) - 1;
    this.#counts[after] = (this.#counts[after] ?? 0) + 1;
  }

  /** Replaces what is known of a range, as after a restart on another disk. */
  replace(copy: number, { volume, from, to, filled }: ChecksumRange): void {
    let next = from;
    for (let index = 0; index < filled.length; index += 2) {
      const lba = filled[index] ?? 0;
      this.#clear(copy, volume, next, lba);
      this.set(copy, { volume, lba, sum: filled[index + 1] ?? 0 }, false);
      next = lba + 1;
    }
    this.#clear(copy, volume, next, to);
  }

  #clear(copy: number, volume: number, from: number, to: number): void {
    for (let lba = from; lba < to; ) {
      const isKnown = this.#chunks.has(keyOf(volume, lba));
      if (isKnown) this.set(copy, { volume, lba, sum: ZERO_BLOCK_SUM }, false);
      lba += isKnown ? 1 : CHUNK_BLOCKS - (lba % CHUNK_BLOCKS);
    }
  }

  #chunkOf(volume: number, lba: number): Chunk {
    const known = this.#chunks.get(keyOf(volume, lba));
    if (known !== undefined) return known;
    const sums = new Uint32Array(CHUNK_BLOCKS * this.#copies).fill(ZERO_BLOCK_SUM);
    const chunk = { sums, flags: new Uint8Array(CHUNK_BLOCKS) };
    this.#chunks.set(keyOf(volume, lba), chunk);
    return chunk;
  }
}

function keyOf(volume: number, lba: number): number {
  return Math.floor(lba / CHUNK_BLOCKS) * VOLUMES_MAX + volume;
}
