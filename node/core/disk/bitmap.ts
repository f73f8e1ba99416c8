/**
 * A bitmap on the disk (docs/internals/protocol/disk-format.md, "Bitmaps"). Each volume has two:
 * the write-intent log and the dirty map. The whole bitmap is held in memory. The store changes
 * bits with `set` and `clear`, and then writes only the sectors that `takeChanged` returns.
 */
import { invariant } from "../invariant.ts";
import { BLOCKS_PER_EXTENT, SECTOR_SIZE } from "../units.ts";
import { type ChangedSector, differingSectors, takeAscending } from "./sectors.ts";
import { type Crc32, type DiskReader, isBlank, viewOf } from "./slots.ts";

export type Bitmap = ReturnType<typeof openBitmap>;

/** A sector holds 504 bytes of bits, then its own index and a CRC-32. */
const BITS_SIZE = 504;
const BITS_PER_SECTOR = 8 * BITS_SIZE;
const INDEX_OFFSET = 504;
const CRC_OFFSET = 508;

export function bitmapSectors(count: number): number {
  return Math.ceil(count / BITS_PER_SECTOR);
}

/**
 * @param stored the bitmap's sectors as they are on the disk. The bitmap copies them
 * @param count number of bits; stored bits beyond it are ignored
 */
export function openBitmap(crc32: Crc32, stored: Uint8Array, count: number) {
  const bytes = stored.slice();
  const changed = new Set<number>();
  for (let sector = 0; sector < bitmapSectors(count); sector += 1) {
    const sectorBytes = sectorOf(bytes, sector);
    // A corrupt sector's bits are unknown. Setting them all only makes a resync copy more.
    if (isBlank(sectorBytes) || isValid(crc32, sectorBytes, sector)) continue;
    sectorBytes.fill(0xff, 0, BITS_SIZE);
    // The next commit rewrites it, even if none of its bits changes.
    changed.add(sector);
  }
  const change = (index: number, isSet: boolean): void => {
    invariant(Number.isInteger(index) && index >= 0 && index < count, "a bit lies in its bitmap");
    const { byte, mask, sector } = positionOf(index);
    const old = bytes[byte] ?? 0;
    const updated = isSet ? old | mask : old & ~mask;
    if (updated === old) return;
    bytes[byte] = updated;
    changed.add(sector);
  };
  // A sector holds a whole number of extents. Only a volume's last extent can be short.
  const setExtent = (extent: number): void => {
    const first = extent * BLOCKS_PER_EXTENT;
    if (first + BLOCKS_PER_EXTENT > count) {
      for (let index = first; index < count; index += 1) change(index, true);
      return;
    }
    const { byte, sector } = positionOf(first);
    bytes.fill(0xff, byte, byte + BLOCKS_PER_EXTENT / 8);
    changed.add(sector);
  };
  return {
    /** For a bitmap that has a bit for each block. */
    setExtents: (extents: readonly number[]): void => extents.forEach(setExtent),
    set: (index: number): void => change(index, true),
    clear: (index: number): void => change(index, false),
    /** Set bits, ascending. */
    indices: (): ReadonlySet<number> => indicesOfSetBits(bytes, count),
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
        .filter((sector) => !changed.has(sector));
      for (const sector of damaged) changed.add(sector);
      return damaged.length === 0;
    },
    /** Sectors changed since the last call, ascending. */
    takeChanged: (): readonly ChangedSector[] =>
      takeAscending(changed).map((sector) => {
        const sectorBytes = sectorOf(bytes, sector);
        writeTrailer(crc32, sectorBytes, sector);
        return { offset: sector * SECTOR_SIZE, bytes: sectorBytes };
      }),
  };
}

function positionOf(index: number): { byte: number; mask: number; sector: number } {
  const sector = Math.floor(index / BITS_PER_SECTOR);
  const byte = sector * SECTOR_SIZE + ((index % BITS_PER_SECTOR) >> 3);
  return { byte, mask: 1 << (index & 7), sector };
}

function indicesOfSetBits(bytes: Uint8Array, count: number): ReadonlySet<number> {
  const found = new Set<number>();
  for (let sector = 0; sector < bitmapSectors(count); sector += 1) {
    if (isBlank(sectorOf(bytes, sector))) continue;
    const end = Math.min(count, (sector + 1) * BITS_PER_SECTOR);
    for (let index = sector * BITS_PER_SECTOR; index < end; index += 1) {
      const { byte, mask } = positionOf(index);
      if (((bytes[byte] ?? 0) & mask) !== 0) found.add(index);
    }
  }
  return found;
}

/** Puts the sector's index and CRC into its last 8 bytes. */
function writeTrailer(crc32: Crc32, sector: Uint8Array, index: number): void {
  const view = viewOf(sector);
  view.setUint32(INDEX_OFFSET, index, true);
  view.setUint32(CRC_OFFSET, crc32(sector.subarray(0, CRC_OFFSET)), true);
}

function isValid(crc32: Crc32, sector: Uint8Array, index: number): boolean {
  const view = viewOf(sector);
  const crc = crc32(sector.subarray(0, CRC_OFFSET));
  return view.getUint32(INDEX_OFFSET, true) === index && view.getUint32(CRC_OFFSET, true) === crc;
}

function sectorOf(bytes: Uint8Array, index: number): Uint8Array {
  return bytes.subarray(index * SECTOR_SIZE, (index + 1) * SECTOR_SIZE);
}
