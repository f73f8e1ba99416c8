/**
 * Reads and verifies single blocks, through `DiskStore.readBlocks`. A host does so to send them to
 * its peer, in a resync or for a repair.
 */
import { sumOfBlock } from "../block-sum.ts";
import { BLOCK_SIZE, type Lba, ZERO_BLOCK_SUM } from "../units.ts";
import type { ReadBlock } from "./ops.ts";
import type { DiskReader } from "./slots.ts";
import type { OpenVolume } from "./volume.ts";

export interface VerifiedBlock extends ReadBlock {
  /** True if the checksum, address or table entry is wrong. */
  readonly isBad: boolean;
}

/** Returns the blocks in the order requested. An unwritten block is valid and all zero. */
export function readBlocks(
  { read }: DiskReader,
  { layout, sums }: OpenVolume,
  lbas: readonly Lba[],
): readonly VerifiedBlock[] {
  const { volume } = layout;
  return runsOf(lbas).flatMap(({ first, count }) => {
    // One read per run, whatever its length: reads dominate a resync source's work.
    const run = read(layout.data + BLOCK_SIZE * first, BLOCK_SIZE * count);
    return Array.from({ length: count }, (_, index): VerifiedBlock => {
      const lba = first + index;
      const entry = sums.entryOf(lba);
      if (entry === null) {
        const data = new Uint8Array(BLOCK_SIZE);
        return { volume, lba, data, sum: ZERO_BLOCK_SUM, isBad: false };
      }
      const data = run.subarray(BLOCK_SIZE * index, BLOCK_SIZE * (index + 1));
      const sum = sumOfBlock(data);
      return { volume, lba, data, sum, isBad: entry.kind === "bad" || entry.sum !== sum };
    });
  });
}

/** Groups consecutive addresses into runs. */
export function runsOf(
  lbas: readonly Lba[],
): readonly { readonly first: Lba; readonly count: number }[] {
  const runs: { first: Lba; count: number }[] = [];
  for (const lba of lbas) {
    const last = runs.at(-1);
    if (last !== undefined && lba === last.first + last.count) last.count += 1;
    else runs.push({ first: lba, count: 1 });
  }
  return runs;
}
