/**
 * Computes the checksum of every written block of a volume, when the store opens a disk. The hosts
 * compare their copies by these checksums of the actual bytes, since a stored checksum may describe
 * a write that was torn or lost.
 */
import { sumOfBlock } from "../block-sum.ts";
import { BLOCK_SIZE, type Lba, ZERO_BLOCK_SUM } from "../units.ts";
import type { ChecksumTable, WrittenEntry } from "./checksum-table.ts";
import type { VolumeLayout } from "./layout.ts";
import type { CorruptBlock } from "./ops.ts";
import { writtenRuns } from "./read-range.ts";
import type { DiskReader } from "./slots.ts";

export interface VerifiedVolume {
  /** The checksum of each block, by address. */
  readonly sums: Uint32Array;
  /** Blocks that do not match their entry, where a power failure may have torn a write. */
  readonly torn: readonly CorruptBlock[];
  /** All other blocks whose entry does not match. */
  readonly corrupt: readonly CorruptBlock[];
}

/**
 * A block with an empty entry was never written, whatever its bytes are. An intact block loses its
 * mark as corrupt.
 */
export function* verifyVolume(
  { read }: DiskReader,
  { layout, sums: table }: { readonly layout: VolumeLayout; readonly sums: ChecksumTable },
  mayBeTorn: (lba: Lba) => boolean,
): Generator<void, VerifiedVolume> {
  const { volume, blocks } = layout;
  const sums = new Uint32Array(blocks).fill(ZERO_BLOCK_SUM);
  const torn: CorruptBlock[] = [];
  const corrupt: CorruptBlock[] = [];
  const verify = (lba: Lba, bytes: Uint8Array, entry: WrittenEntry): void => {
    const sum = sumOfBlock(bytes);
    sums[lba] = sum;
    const isIntact = entry.kind === "written" && entry.sum === sum;
    const isMarked = table.isMarkedCorrupt(lba);
    if (isIntact && isMarked) table.markCorrupt(lba, false);
    if (isIntact) return;
    const stored = entry.kind === "written" ? entry.sum : null;
    (mayBeTorn(lba) ? torn : corrupt).push({
      volume,
      lba,
      sum: stored,
      data: new Uint8Array(bytes),
      ...(isMarked && { isMarked }),
    });
  };
  for (const { first, count } of writtenRuns(table)) {
    yield;
    const run = read(layout.data + BLOCK_SIZE * first, BLOCK_SIZE * count);
    for (let index = 0; index < count; index += 1) {
      const bytes = run.subarray(BLOCK_SIZE * index, BLOCK_SIZE * (index + 1));
      verify(first + index, bytes, table.entryOf(first + index) ?? { kind: "bad" });
    }
  }
  return { sums, torn, corrupt };
}
