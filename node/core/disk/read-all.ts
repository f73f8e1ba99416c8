/**
 * Reads and verifies every written block of a disk, for a VM that boots with its volumes in memory.
 * `readVolumes` is a generator that yields every few milliseconds, so that the host can keep
 * replying to its peer.
 */
import { sumOfBlock } from "../block-sum.ts";
import type { BootBlock } from "../machine/entry.ts";
import { BLOCK_SIZE, type Lba } from "../units.ts";
import type { ReadBlock } from "./ops.ts";
import type { DiskReader } from "./slots.ts";
import type { OpenVolume } from "./volume.ts";

export interface AllBlocks {
  readonly blocks: readonly BootBlock[];
  /** Those of `blocks` that fail their checksum. */
  readonly bad: readonly ReadBlock[];
}

/** Blocks read per turn, which takes a few milliseconds. */
const BLOCKS_PER_TURN = 64;
/** Checksum table entries scanned per turn, which also takes a few milliseconds. */
const ENTRIES_PER_TURN = 4_096;

export function* readVolumes(
  { read }: DiskReader,
  volumes: Iterable<OpenVolume>,
): Generator<void, AllBlocks> {
  const blocks: BootBlock[] = [];
  const bad: ReadBlock[] = [];
  for (const { layout, sums } of volumes) {
    const { volume } = layout;
    // Two arrays of numbers: an object for each block would add 12 MB to the boot of a full volume.
    const written: Lba[] = [];
    const expected: number[] = [];
    for (let first = 0; first < layout.blocks; first += ENTRIES_PER_TURN) {
      if (first > 0) yield;
      for (const lba of sums.written(first, Math.min(layout.blocks, first + ENTRIES_PER_TURN))) {
        const entry = sums.entryOf(lba);
        written.push(lba);
        expected.push(entry?.kind === "written" ? entry.sum : Number.NaN);
      }
    }
    for (let position = 0; position < written.length; ) {
      yield;
      const first = written[position] ?? 0;
      let count = 1;
      while (count < BLOCKS_PER_TURN && written[position + count] === first + count) count += 1;
      // Consecutive blocks share a buffer: transferring thousands of small buffers to another
      // thread takes half a second.
      const run = read(layout.data + BLOCK_SIZE * first, BLOCK_SIZE * count);
      for (let index = 0; index < count; index += 1) {
        const lba = first + index;
        const data = run.subarray(BLOCK_SIZE * index, BLOCK_SIZE * (index + 1));
        const sum = sumOfBlock(data);
        blocks.push({ volume, lba, data });
        if (expected[position + index] !== sum) bad.push({ volume, lba, data, sum });
      }
      position += count;
    }
  }
  return { blocks, bad };
}
