/** Verifies a slice of a volume against its checksum table. */
import { sumOfBlock } from "../block-sum.ts";
import type { VolumeId } from "../identity.ts";
import { BLOCK_SIZE, type Lba } from "../units.ts";
import type { VolumeLayout } from "./layout.ts";
import { type DiskReader, isBlank } from "./slots.ts";
import { readEntry, SUM_SIZE } from "./sums.ts";

export interface ScrubSlice {
  readonly volume: VolumeId;
  readonly first: Lba;
  /** Written blocks to read at most. Blocks that were never written are skipped. */
  readonly count: number;
}

export interface Scrubbed {
  /** Where the next slice begins. */
  readonly next: Lba;
  /** `sum` is the stored checksum, or null if the table entry itself is corrupt. */
  readonly corrupt: readonly { readonly lba: Lba; readonly sum: number | null }[];
}

/** Table entries in one read, and in one slice. The latter bounds the work on a sparse volume. */
const ENTRIES_PER_READ = 256;
const ENTRIES_MAX = 4_096;
/** A larger volume gets larger slices, so that its unwritten part does not prolong a pass. */
const SLICES = 4;
const SPAN_MAX = 65_536;

export function scrub(
  { read, crc32 }: DiskReader,
  layout: VolumeLayout,
  { volume, first, count }: ScrubSlice,
): Scrubbed {
  const span = Math.min(SPAN_MAX, Math.max(ENTRIES_MAX, Math.ceil(layout.blocks / SLICES)));
  const end = Math.min(layout.blocks, first + span);
  const corrupt: Scrubbed["corrupt"][number][] = [];
  let lba = first;
  for (let left = count; left > 0 && lba < end; ) {
    const entries = Math.min(ENTRIES_PER_READ, end - lba);
    const table = read(layout.sums + SUM_SIZE * lba, SUM_SIZE * entries);
    if (isBlank(table)) {
      lba += entries;
      continue;
    }
    for (let at = 0; at < table.length && left > 0; at += SUM_SIZE, lba += 1) {
      const entry = readEntry(crc32, table.subarray(at, at + SUM_SIZE), volume, lba);
      if (entry === null) continue;
      left -= 1;
      const sum = entry.kind === "written" ? entry.sum : null;
      if (sum !== sumOfBlock(read(layout.data + BLOCK_SIZE * lba, BLOCK_SIZE)))
        corrupt.push({ lba, sum });
    }
  }
  return { next: lba, corrupt };
}
