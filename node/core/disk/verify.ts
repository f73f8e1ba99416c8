/**
 * Checksums a volume's actual bytes. Copies are compared by their contents, not by their checksum
 * tables.
 */
import { sumOfBlock } from "../block-sum.ts";
import { BLOCK_SIZE, type Lba, ZERO_BLOCK_SUM } from "../units.ts";
import type { VolumeLayout } from "./layout.ts";
import type { CorruptBlock } from "./ops.ts";
import type { DiskReader } from "./slots.ts";
import { eachWritten, sumTableSize } from "./sums.ts";

export interface VerifiedVolume {
  /** By address. */
  readonly sums: Uint32Array;
  /** Suspect blocks whose entry does not match their bytes. */
  readonly torn: readonly CorruptBlock[];
  /** All other blocks whose entry does not match. */
  readonly rotten: readonly CorruptBlock[];
}

/** A block with an empty entry was never written, whatever its bytes are. */
export function verifyVolume(
  { read, crc32 }: DiskReader,
  layout: VolumeLayout,
  isSuspect: (lba: Lba) => boolean,
): VerifiedVolume {
  const { volume, blocks } = layout;
  const table = read(layout.sums, sumTableSize(blocks));
  const sums = new Uint32Array(blocks).fill(ZERO_BLOCK_SUM);
  const torn: CorruptBlock[] = [];
  const rotten: CorruptBlock[] = [];
  eachWritten(crc32, table, layout, (lba, entry) => {
    const bytes = read(layout.data + BLOCK_SIZE * lba, BLOCK_SIZE);
    const sum = sumOfBlock(bytes);
    sums[lba] = sum;
    const isWhole = entry.kind === "written" && entry.sum === sum;
    if (isWhole) return;
    const stored = entry.kind === "written" ? entry.sum : null;
    (isSuspect(lba) ? torn : rotten).push({ volume, lba, sum: stored, data: bytes });
  });
  return { sums, torn, rotten };
}
