/** The CRC-32 of every block, kept in memory so that comparing copies needs no disk reads. */

import { sumOfWords } from "../../block-sum.ts";
import type { VolumeId } from "../../identity.ts";
import { invariant } from "../../invariant.ts";
import type { VolumeShape } from "../../machine/entry.ts";
import { BLOCKS_PER_EXTENT, extentOf, type Lba, ZERO_BLOCK_SUM } from "../../units.ts";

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

  constructor(shapes: readonly VolumeShape[]) {
    this.#shapes = shapes;
    this.load(new Map());
  }

  /** A volume that `found` does not name holds zeros. */
  load(found: ReadonlyMap<VolumeId, Uint32Array>): void {
    for (const { id, blocks } of this.#shapes) {
      const sums = found.get(id) ?? new Uint32Array(blocks).fill(ZERO_BLOCK_SUM);
      invariant(sums.length === blocks, "a volume has one sum for each block");
      const digests = new Uint32Array(Math.ceil(blocks / BLOCKS_PER_EXTENT));
      this.#volumes.set(id, { sums, digests, stale: new Set(digests.keys()) });
    }
  }

  /** Call this when the block is submitted to the disk. */
  set(volume: VolumeId, lba: Lba, sum: number): void {
    const own = this.#volumes.get(volume);
    invariant(own !== undefined && lba < own.sums.length, "a block lies in its volume");
    if (own.sums[lba] === sum) return;
    own.sums[lba] = sum;
    own.stale.add(extentOf(lba));
  }

  of(volume: VolumeId, lba: Lba): number {
    return this.#volumes.get(volume)?.sums[lba] ?? ZERO_BLOCK_SUM;
  }

  /** The number of blocks that hold anything but zeros. */
  countFilled(): number {
    let count = 0;
    for (const { sums } of this.#volumes.values()) {
      for (let lba = 0; lba < sums.length; lba += 1) if (sums[lba] !== ZERO_BLOCK_SUM) count += 1;
    }
    return count;
  }

  /** Checksums of the blocks of `count` extents, in order. */
  ofExtents(volume: VolumeId, first: number, count: number): number[] {
    const [from, to] = [first * BLOCKS_PER_EXTENT, (first + count) * BLOCKS_PER_EXTENT];
    return [...(this.#volumes.get(volume)?.sums.subarray(from, to) ?? [])];
  }

  /**
   * One number per extent, volumes and extents in their order. Equal checksums give equal digests;
   * different ones differ but for 1 in 2^32.
   */
  digests(): readonly number[] {
    const all: number[] = [];
    for (const own of this.#volumes.values()) {
      for (const extent of own.stale) own.digests[extent] = digest(own.sums, extent);
      own.stale.clear();
      for (const one of own.digests) all.push(one);
    }
    return all;
  }
}

function digest(sums: Uint32Array, extent: number): number {
  const first = extent * BLOCKS_PER_EXTENT;
  return sumOfWords(sums, first, Math.min(first + BLOCKS_PER_EXTENT, sums.length));
}
