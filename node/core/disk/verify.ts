/**
 * Checksums a volume's actual bytes. Copies are compared by their contents, not by their checksum
 * tables.
 */
import { sumOfBlock } from "../block-sum.ts";
import { BLOCK_SIZE, type Lba, ZERO_BLOCK_SUM } from "../units.ts";
import type { VolumeLayout } from "./layout.ts";
import type { CorruptBlock } from "./ops.ts";
import { writtenRuns } from "./read-range.ts";
import type { DiskReader } from "./slots.ts";
import type { SumTable, WrittenEntry } from "./sums.ts";

export interface VerifiedVolume {
  /** By address. */
  readonly sums: Uint32Array;
  /** Suspect blocks whose entry does not match their bytes. */
  readonly torn: readonly CorruptBlock[];
  /** All other blocks whose entry does not match. */
  readonly corrupt: readonly CorruptBlock[];
}

/** A block with an empty entry was never written, whatever its bytes are. */
export function verifyVolume(
  { read }: DiskReader,
  { layout, sums: table }: { readonly layout: VolumeLayout; readonly sums: SumTable },
  isSuspect: (lba: Lba) => boolean,
): VerifiedVolume {
  const { volume, blocks } = layout;
  const sums = new Uint32Array(blocks).fill(ZERO_BLOCK_SUM);
  const torn: CorruptBlock[] = [];
  const corrupt: CorruptBlock[] = [];
  const verify = (lba: Lba, bytes: Uint8Array, entry: WrittenEntry): void => {
    const sum = sumOfBlock(bytes);
    sums[lba] = sum;
    const isWhole = entry.kind === "written" && entry.sum === sum;
    if (isWhole) return;
    const stored = entry.kind === "written" ? entry.sum : null;
    (isSuspect(lba) ? torn : corrupt).push({
      volume,
      lba,
      sum: stored,
      data: new Uint8Array(bytes),
    });
  };
  for (const { first, count } of writtenRuns(table)) {
    const run = read(layout.data + BLOCK_SIZE * first, BLOCK_SIZE * count);
    for (let index = 0; index < count; index += 1) {
      const bytes = run.subarray(BLOCK_SIZE * index, BLOCK_SIZE * (index + 1));
      verify(first + index, bytes, table.entryOf(first + index) ?? { kind: "bad" });
    }
  }
  return { sums, torn, corrupt };
}
