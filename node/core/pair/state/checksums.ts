/**
 * The checksum of every block, kept in memory so that comparing copies needs no disk reads. Callers
 * `set` a checksum whenever they submit a block. A handshake compares the `digests` of extents (64
 * blocks each), and a resync the checksums within those that differ.
 */

import { EMPTY_DIGEST, sumOfWords } from "../../block-sum.ts";
import type { VolumeId } from "../../identity.ts";
import { invariant } from "../../invariant.ts";
import type { VolumeShape } from "../../machine/entry.ts";
import {
  BLOCKS_PER_EXTENT,
  extentOf,
  type Lba,
  SMALL_BLOCKS_MAX,
  ZERO_BLOCK_SUM,
} from "../../units.ts";

interface VolumeSums {
  readonly sums: Uint32Array;
  /** One for each extent. */
  readonly digests: Uint32Array;
  /** Extents whose digest is out of date. */
  readonly stale: Set<number>;
}

export class Checksums {
  readonly #shapes: readonly VolumeShape[];
  readonly #volumes = new Map<VolumeId, VolumeSums>();

  #filled = 0;

  constructor(shapes: readonly VolumeShape[]) {
    this.#shapes = shapes;
    this.load(new Map());
  }

  /** A volume that `found` does not name holds zeros. */
  load(found: ReadonlyMap<VolumeId, Uint32Array>): void {
    this.#filled = 0;
    for (const { id, blocks } of this.#shapes) {
      const sums = found.get(id) ?? new Uint32Array(blocks).fill(ZERO_BLOCK_SUM);
      invariant(sums.length === blocks, "a volume has one sum for each block");
      const digests = new Uint32Array(Math.ceil(blocks / BLOCKS_PER_EXTENT));
      digests.fill(EMPTY_DIGEST);
      // The last extent may be shorter, and so have another digest.
      const stale = new Set([digests.length - 1]);
      for (let extent = 0; found.has(id) && extent < digests.length; extent += 1) {
        const filled = countFilledIn(sums, extent);
        this.#filled += filled;
        if (filled > 0) stale.add(extent);
      }
      this.#volumes.set(id, { sums, digests, stale });
    }
  }

  /** Call this when the block is submitted to the disk. */
  set(volume: VolumeId, lba: Lba, sum: number): void {
    const table = this.#volumes.get(volume);
    invariant(table !== undefined && lba < table.sums.length, "a block lies in its volume");
    if (table.sums[lba] === sum) return;
    this.#filled += Number(sum !== ZERO_BLOCK_SUM) - Number(table.sums[lba] !== ZERO_BLOCK_SUM);
    table.sums[lba] = sum;
    table.stale.add(extentOf(lba));
  }

  of(volume: VolumeId, lba: Lba): number {
    return this.#volumes.get(volume)?.sums[lba] ?? ZERO_BLOCK_SUM;
  }

  ofVolume(volume: VolumeId): ArrayLike<number> {
    return this.#volumes.get(volume)?.sums ?? [];
  }

  /** The number of blocks that hold anything but zeros. */
  countFilled(): number {
    return this.#filled;
  }

  digestOf(volume: VolumeId, extent: number): number | undefined {
    const table = this.#volumes.get(volume);
    if (table?.stale.delete(extent) === true) table.digests[extent] = digest(table.sums, extent);
    return table?.digests[extent];
  }

  /** Checksums of the blocks of `count` extents, in order. */
  ofExtents(volume: VolumeId, first: number, count: number): number[] {
    const from = first * BLOCKS_PER_EXTENT;
    const to = (first + count) * BLOCKS_PER_EXTENT;
    return [...(this.#volumes.get(volume)?.sums.subarray(from, to) ?? [])];
  }

  /**
   * One number per extent, volumes and extents in their order. Equal checksums give equal digests;
   * different ones differ but for 1 in 2^32. Above 1 GiB, -n stands for n empty extents in a row.
   */
  digests(): readonly number[] {
    const all: number[] = [];
    const isPacked = this.#shapes.some(({ blocks }) => blocks > SMALL_BLOCKS_MAX);
    for (const table of this.#volumes.values()) {
      for (const extent of table.stale) table.digests[extent] = digest(table.sums, extent);
      table.stale.clear();
      for (const extentDigest of table.digests) {
        const last = all.at(-1) ?? 0;
        if (!isPacked || extentDigest !== EMPTY_DIGEST) all.push(extentDigest);
        else if (last < 0) all[all.length - 1] = last - 1;
        else all.push(-1);
      }
    }
    return all;
  }
}

function countFilledIn(sums: Uint32Array, extent: number): number {
  const first = extent * BLOCKS_PER_EXTENT;
  const end = Math.min(first + BLOCKS_PER_EXTENT, sums.length);
  let count = 0;
  for (let lba = first; lba < end; lba += 1) if (sums[lba] !== ZERO_BLOCK_SUM) count += 1;
  return count;
}

function digest(sums: Uint32Array, extent: number): number {
  const first = extent * BLOCKS_PER_EXTENT;
  return sumOfWords(sums, first, Math.min(first + BLOCKS_PER_EXTENT, sums.length));
}
