/**
 * Reads and verifies consecutive blocks. A guest that runs from the disk reads through `readRange`.
 * Scans of a whole copy iterate over `writtenRuns`.
 */
import { sumOfBlock } from "../block-sum.ts";
import { BLOCK_SIZE, type Lba } from "../units.ts";
import type { ChecksumTable } from "./checksum-table.ts";
import type { VolumeLayout } from "./layout.ts";
import type { DiskReader } from "./slots.ts";

export interface BlockRun {
  readonly first: Lba;
  readonly count: number;
}

export interface VerifiedRange {
  /** A block that was never written is all zeros. */
  readonly bytes: Uint8Array;
  /** Blocks that do not match their checksum, with that checksum. */
  readonly corrupt: readonly { readonly lba: Lba; readonly sum: number }[];
}

/** 256 KiB, which takes well under a millisecond to verify. */
const RUN_MAX = 64;

/**
 * Verifies against the table in memory, which also exposes a write that the disk lost together with
 * its entry.
 */
export function readRange(
  { read }: DiskReader,
  { layout, sums }: { readonly layout: VolumeLayout; readonly sums: ChecksumTable },
  { first, count }: BlockRun,
): VerifiedRange {
  const bytes = read(layout.data + BLOCK_SIZE * first, BLOCK_SIZE * count);
  const corrupt: { lba: Lba; sum: number }[] = [];
  for (let index = 0; index < count; index += 1) {
    const block = bytes.subarray(BLOCK_SIZE * index, BLOCK_SIZE * (index + 1));
    const sum = sums.sumOf(first + index);
    if (sum === null) block.fill(0);
    else if (sum !== sumOfBlock(block)) corrupt.push({ lba: first + index, sum });
  }
  return { bytes, corrupt };
}

/** The blocks that were ever written, ascending, in runs of at most `RUN_MAX`. */
export function* writtenRuns(sums: ChecksumTable): Generator<BlockRun> {
  let first = 0;
  let count = 0;
  for (const lba of sums.written()) {
    if (count > 0 && (lba !== first + count || count === RUN_MAX)) {
      yield { first, count };
      count = 0;
    }
    if (count === 0) first = lba;
    count += 1;
  }
  if (count > 0) yield { first, count };
}
