/**
 * An on-disk bitmap (docs/internals/protocol/disk-format.md, "Bitmaps"). It is held in memory in
 * full, and only changed sectors are written.
 */
import { invariant } from "../invariant.ts";
import { SECTOR_SIZE } from "../units.ts";
import { differingSectors } from "./sectors.ts";
import { type Crc32, type DiskReader, isBlank, viewOf } from "./slots.ts";

export type Bitmap = ReturnType<typeof openBitmap>;

export interface TouchedSector {
  /** Byte offset within the bitmap or table. */
  readonly offset: number;
  /** A view, which must be written before the next change. */
  readonly bytes: Uint8Array;
}

const BITS_SIZE = 504;
const BITS_PER_SECTOR = 8 * BITS_SIZE;
const INDEX_OFFSET = 504;
const SUM_OFFSET = 508;

export function bitmapSectors(count: number): number {
  return Math.ceil(count / BITS_PER_SECTOR);
}

/**
 * @param stored the bitmap's sectors as they are on the disk; not kept
 * @param count number of bits; stored bits beyond it are ignored
 */
export function openBitmap(crc32: Crc32, stored: Uint8Array, count: number) {
  const bytes = stored.slice();
  const touched = new Set<number>();
  for (let sector = 0; sector < bitmapSectors(count); sector += 1) {
    const own = sectorOf(bytes, sector);
    // A corrupt sector's bits are unknown. Setting them all ("may differ", "peer lacks") is safe.
    if (isBlank(own) || isValid(crc32, own, sector)) continue;
    own.fill(0xff, 0, BITS_SIZE);
    // The next commit rewrites it, even if none of its bits changes.
    touched.add(sector);
  }
  const change = (index: number, isSet: boolean): void => {
    invariant(Number.isInteger(index) && index >= 0 && index < count, "a bit lies in its bitmap");
    const { at, mask, sector } = placeOf(index);
    const old = bytes[at] ?? 0;
    const changed = isSet ? old | mask : old & ~mask;
    if (changed === old) return;
    bytes[at] = changed;
    touched.add(sector);
  };
  return {
    set: (index: number): void => change(index, true),
    clear: (index: number): void => change(index, false),
    /** Set bits, ascending. */
    indices: (): ReadonlySet<number> => setBits(bytes, count),
    /**
     * Compares the sectors that hold the bits from `first` up to `end` with the disk. Those that
     * differ are written again with the next changes.
     *
     * @param read reads the bitmap on the disk, by offset within it
     * @returns false if a sector differs
     */
    verify: (read: DiskReader["read"], first: number, end: number): boolean => {
      const from = Math.floor(first / BITS_PER_SECTOR) * SECTOR_SIZE;
      const expected = bytes.subarray(from, bitmapSectors(end) * SECTOR_SIZE);
      const damaged = differingSectors(read(from, expected.length), expected)
        .map((offset) => (from + offset) / SECTOR_SIZE)
        .filter((sector) => !touched.has(sector));
      for (const sector of damaged) touched.add(sector);
      return damaged.length === 0;
    },
    /** Sectors changed since the last call, ascending. */
    takeTouched: (): readonly TouchedSector[] =>
      takeAscending(touched).map((sector) => {
        const own = sectorOf(bytes, sector);
        seal(crc32, own, sector);
        return { offset: sector * SECTOR_SIZE, bytes: own };
      }),
  };
}

/** Empties the set. */
export function takeAscending(touched: Set<number>): readonly number[] {
  if (touched.size === 0) return NOTHING;
  const sectors = [...touched].sort((left, right) => left - right);
  touched.clear();
  return sectors;
}

const NOTHING: readonly number[] = [];

function placeOf(index: number): { at: number; mask: number; sector: number } {
  const sector = Math.floor(index / BITS_PER_SECTOR);
  const at = sector * SECTOR_SIZE + ((index % BITS_PER_SECTOR) >> 3);
  return { at, mask: 1 << (index & 7), sector };
}

function setBits(bytes: Uint8Array, count: number): ReadonlySet<number> {
  const found = new Set<number>();
  for (let sector = 0; sector < bitmapSectors(count); sector += 1) {
    if (isBlank(sectorOf(bytes, sector))) continue;
    const end = Math.min(count, (sector + 1) * BITS_PER_SECTOR);
    for (let index = sector * BITS_PER_SECTOR; index < end; index += 1) {
      const { at, mask } = placeOf(index);
      if (((bytes[at] ?? 0) & mask) !== 0) found.add(index);
    }
  }
  return found;
}

/** Puts index and checksum into the sector. */
function seal(crc32: Crc32, sector: Uint8Array, index: number): void {
  const view = viewOf(sector);
  view.setUint32(INDEX_OFFSET, index, true);
  view.setUint32(SUM_OFFSET, crc32(sector.subarray(0, SUM_OFFSET)), true);
}

function isValid(crc32: Crc32, sector: Uint8Array, index: number): boolean {
  const view = viewOf(sector);
  const sum = crc32(sector.subarray(0, SUM_OFFSET));
  return view.getUint32(INDEX_OFFSET, true) === index && view.getUint32(SUM_OFFSET, true) === sum;
}

function sectorOf(bytes: Uint8Array, index: number): Uint8Array {
  return bytes.subarray(index * SECTOR_SIZE, (index + 1) * SECTOR_SIZE);
}
