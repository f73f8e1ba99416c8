/**
 * The scrub of one slice of a volume. It verifies the slice's blocks against their checksums, and
 * compares its part of the checksum table and of both bitmaps with the copies in memory. A host
 * calls it through `DiskStore.check`, slice after slice, for as long as it runs.
 */
import { sumOfBlock } from "../block-sum.ts";
import type { VolumeId } from "../identity.ts";
import { BLOCK_SIZE, extentOf, type Lba } from "../units.ts";
import type { HeaderName } from "./headers.ts";
import { extentsOf } from "./layout.ts";
import type { DiskReader } from "./slots.ts";
import type { OpenVolume } from "./volume.ts";

export interface ScrubSlice {
  readonly volume: VolumeId;
  readonly first: Lba;
  /** The most blocks to read. Blocks that were never written are skipped and do not count. */
  readonly count: number;
}

/** Everything on a disk but the guest's data, as alerts name it. */
export type MetadataName = HeaderName | "intent log" | "dirty map" | "checksum table";

export interface Scrubbed {
  /** Where the next slice begins. */
  readonly next: Lba;
  /** `sum` is the stored checksum, or null if the table entry itself is corrupt. */
  readonly corrupt: readonly { readonly lba: Lba; readonly sum: number | null }[];
  /** Structures that differ on the disk. The next commit restores them from memory. */
  readonly damagedMetadata: readonly MetadataName[];
}

/** Bounds on the addresses that one slice covers, which limit its work on a sparse volume. */
const SPAN_MIN = 4_096;
const SPAN_MAX = 65_536;
/** Within those bounds, a pass over an unwritten volume takes this many slices. */
const SLICES_PER_PASS = 4;

export function scrub(
  { read }: DiskReader,
  volume: OpenVolume,
  { first, count }: ScrubSlice,
): Scrubbed {
  const { layout, sums } = volume;
  if (count === 0) return { next: first, corrupt: [], damagedMetadata: [] };
  const span = Math.min(SPAN_MAX, Math.max(SPAN_MIN, Math.ceil(layout.blocks / SLICES_PER_PASS)));
  const corrupt: Scrubbed["corrupt"][number][] = [];
  let next = Math.min(layout.blocks, first + span);
  let verified = 0;
  for (const lba of sums.written(first, next)) {
    const entry = sums.entryOf(lba);
    const sum = entry?.kind === "written" ? entry.sum : null;
    const data = read(layout.data + BLOCK_SIZE * lba, BLOCK_SIZE);
    if (sum !== sumOfBlock(data)) corrupt.push({ lba, sum });
    verified += 1;
    if (verified === count) {
      next = lba + 1;
      break;
    }
  }
  return { next, corrupt, damagedMetadata: verifyMetadata(read, volume, first, next) };
}

/** Verifies the metadata that describes the blocks from `first` up to `end`. */
function verifyMetadata(
  read: DiskReader["read"],
  { layout, intents, dirty, sums }: OpenVolume,
  first: Lba,
  end: Lba,
): readonly MetadataName[] {
  const readIntents = (offset: number, length: number) => read(layout.intents + offset, length);
  const readDirty = (offset: number, length: number) => read(layout.dirty + offset, length);
  const damaged: MetadataName[] = [];
  if (!intents.verify(readIntents, extentOf(first), extentsOf(end))) damaged.push("intent log");
  if (!dirty.verify(readDirty, first, end)) damaged.push("dirty map");
  if (!sums.verify(first, end)) damaged.push("checksum table");
  return damaged;
}
