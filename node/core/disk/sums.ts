/**
 * The checksum table (docs/internals/protocol/disk-format.md, "Checksum table"). It is stored apart
 * from the blocks, so that lost and misdirected writes are detected.
 */
import type { VolumeId } from "../identity.ts";
import { invariant } from "../invariant.ts";
import { type Lba, SECTOR_SIZE } from "../units.ts";
import { type TouchedSector, takeAscending } from "./bitmap.ts";
import { type Crc32, isBlank, viewOf } from "./slots.ts";

/** Bytes per entry. */
export const SUM_SIZE = 16;
const SUMMED_SIZE = 12;
const WRITTEN = 1;

/** Scratch space for one entry. Creating views costs more than checking it. */
const entryBytes = new Uint8Array(SUM_SIZE);
const entryView = viewOf(entryBytes);
const summedBytes = entryBytes.subarray(0, SUMMED_SIZE);

/** One volume's table, held in memory in full: 4 KiB per MiB of volume. */
export interface SumTable {
  set(lba: Lba, sum: number): void;
  /** The number of entries that are not empty. It never decreases. */
  countWritten(): number;
  /** Sectors changed since the last call, ascending. */
  takeTouched(): readonly TouchedSector[];
}

/** The on-disk table entry of a written block. */
export type WrittenEntry =
  /** The entry fails its own checksum or has the wrong address. */
  { readonly kind: "bad" } | { readonly kind: "written"; readonly sum: number };

/** Bytes of a table, up to the end of its last sector. */
export function sumTableSize(blocks: number): number {
  return Math.ceil((blocks * SUM_SIZE) / SECTOR_SIZE) * SECTOR_SIZE;
}

/** @param stored the on-disk table, in whole sectors. The table takes ownership of it. */
export function openSums(
  crc32: Crc32,
  stored: Uint8Array,
  of: { readonly volume: VolumeId; readonly blocks: number },
): SumTable {
  const touched = new Set<number>();
  const view = viewOf(stored);
  const isEmptyAt = (at: number): boolean =>
    (view.getUint32(at) |
      view.getUint32(at + 4) |
      view.getUint32(at + 8) |
      view.getUint32(at + SUMMED_SIZE)) ===
    0;
  let written = 0;
  for (let lba = 0; lba < of.blocks; lba += 1) if (!isEmptyAt(lba * SUM_SIZE)) written += 1;
  return {
    countWritten: () => written,
    set: (lba, sum) => {
      invariant(Number.isInteger(lba) && lba >= 0 && lba < of.blocks, "a block lies in its volume");
      const at = lba * SUM_SIZE;
      if (isEmptyAt(at)) written += 1;
      view.setUint32(at, sum, true);
      view.setUint32(at + 4, lba, true);
      view.setUint16(at + 8, of.volume, true);
      view.setUint16(at + 10, WRITTEN, true);
      view.setUint32(at + SUMMED_SIZE, crc32(stored.subarray(at, at + SUMMED_SIZE)), true);
      touched.add(Math.floor(at / SECTOR_SIZE));
    },
    takeTouched: () =>
      takeAscending(touched).map((sector) => {
        const offset = sector * SECTOR_SIZE;
        return { offset, bytes: stored.subarray(offset, offset + SECTOR_SIZE) };
      }),
  };
}

/**
 * Visits every written block in ascending order. Skips blank table sectors, since most of a new
 * volume is unwritten.
 *
 * @param table the on-disk table
 * @param of the range from `first` (sector-aligned, default 0) up to but excluding `blocks`
 */
export function eachWritten(
  crc32: Crc32,
  table: Uint8Array,
  of: { readonly volume: VolumeId; readonly blocks: number; readonly first?: Lba },
  visit: (lba: Lba, entry: WrittenEntry) => void,
): void {
  const perSector = SECTOR_SIZE / SUM_SIZE;
  for (let first = of.first ?? 0; first < of.blocks; first += perSector) {
    const sector = table.subarray(first * SUM_SIZE, (first + perSector) * SUM_SIZE);
    if (isBlank(sector)) continue;
    const end = Math.min(of.blocks, first + perSector);
    for (let lba = first; lba < end; lba += 1) {
      const at = (lba - first) * SUM_SIZE;
      const entry = readEntry(crc32, sector.subarray(at, at + SUM_SIZE), of.volume, lba);
      if (entry !== null) visit(lba, entry);
    }
  }
}

/** Decodes a 16-byte table entry. Returns null if the block was never written. */
export function readEntry(
  crc32: Crc32,
  bytes: Uint8Array,
  volume: VolumeId,
  lba: Lba,
): WrittenEntry | null {
  entryBytes.set(bytes);
  const sum = entryView.getUint32(0, true);
  const address = entryView.getUint32(4, true);
  const volumeAndFlags = entryView.getUint32(8, true);
  const crc = entryView.getUint32(SUMMED_SIZE, true);
  if ((sum | address | volumeAndFlags | crc) === 0) return null;
  const isOwn = address === lba && volumeAndFlags === (volume | (WRITTEN << 16));
  return isOwn && crc === crc32(summedBytes) ? { kind: "written", sum } : { kind: "bad" };
}
