/**
 * The checksum table (docs/internals/protocol/disk-format.md, "Checksum table"). It is stored apart
 * from the blocks, so that lost and misdirected writes are detected.
 */
import type { VolumeId } from "../identity.ts";
import { invariant } from "../invariant.ts";
import { type Lba, SECTOR_SIZE } from "../units.ts";
import { type TouchedSector, takeAscending } from "./bitmap.ts";
import { type Crc32, type DiskReader, isBlank, viewOf } from "./slots.ts";

/** Bytes per entry. */
export const SUM_SIZE = 16;
const SUMMED_SIZE = 12;
const WRITTEN = 1;

/** Scratch space for one entry. Creating views costs more than checking it. */
const entryBytes = new Uint8Array(SUM_SIZE);
const entryView = viewOf(entryBytes);
const summedBytes = entryBytes.subarray(0, SUMMED_SIZE);

/** Entries that are read and held together: 64 KiB. */
const CHUNK_BLOCKS = 4_096;
const CHUNK_SIZE = CHUNK_BLOCKS * SUM_SIZE;

/** One volume's table. Its written parts are held in memory: 4 KiB per MiB of data. */
export type SumTable = ReturnType<typeof openSums>;

/** The on-disk table entry of a written block. */
export type WrittenEntry =
  /** The entry fails its own checksum or has the wrong address. */
  { readonly kind: "bad" } | { readonly kind: "written"; readonly sum: number };

/** Bytes of a table, up to the end of its last sector. */
export function sumTableSize(blocks: number): number {
  return Math.ceil((blocks * SUM_SIZE) / SECTOR_SIZE) * SECTOR_SIZE;
}

export function openSums(
  { read, crc32 }: DiskReader,
  of: { readonly volume: VolumeId; readonly blocks: number; readonly sums: number },
) {
  const touched = new Set<number>();
  const size = sumTableSize(of.blocks);
  const chunks: (DataView | undefined)[] = [];
  for (let at = 0; at < size; at += CHUNK_SIZE) {
    const bytes = read(of.sums + at, Math.min(CHUNK_SIZE, size - at));
    chunks.push(isBlank(bytes) ? undefined : viewOf(bytes));
  }
  const viewAt = (offset: number): DataView =>
    (chunks[Math.floor(offset / CHUNK_SIZE)] ??= new DataView(
      new ArrayBuffer(Math.min(CHUNK_SIZE, size)),
    ));
  const bytesAt = (offset: number, length: number): Uint8Array => {
    const { buffer, byteOffset } = viewAt(offset);
    return new Uint8Array(buffer, byteOffset + (offset % CHUNK_SIZE), length);
  };
  const sumOf = (lba: Lba): number | null => sumIn(chunks[Math.floor(lba / CHUNK_BLOCKS)], lba);
  let count = 0;
  for (const _ of writtenIn(chunks, of.blocks)) count += 1;
  return {
    /** The checksum in a block's entry, intact or not. Null if the block was never written. */
    sumOf,
    /** As `readEntry`. */
    entryOf: (lba: Lba): WrittenEntry | null =>
      readEntry(crc32, bytesAt(lba * SUM_SIZE, SUM_SIZE), of.volume, lba),
    /** Blocks whose entry is not empty, ascending. */
    written: (): Iterable<Lba> => writtenIn(chunks, of.blocks),
    /** The number of entries that are not empty. It never decreases. */
    countWritten: (): number => count,
    set: (lba: Lba, sum: number): void => {
      invariant(Number.isInteger(lba) && lba >= 0 && lba < of.blocks, "a block lies in its volume");
      if (sumOf(lba) === null) count += 1;
      const offset = lba * SUM_SIZE;
      const [view, at] = [viewAt(offset), offset % CHUNK_SIZE];
      view.setUint32(at, sum, true);
      view.setUint32(at + 4, lba, true);
      view.setUint16(at + 8, of.volume, true);
      view.setUint16(at + 10, WRITTEN, true);
      view.setUint32(at + SUMMED_SIZE, crc32(bytesAt(offset, SUMMED_SIZE)), true);
      touched.add(Math.floor(offset / SECTOR_SIZE));
    },
    /** Sectors changed since the last call, ascending. */
    takeTouched: (): readonly TouchedSector[] =>
      takeAscending(touched).map((sector) => {
        const offset = sector * SECTOR_SIZE;
        return { offset, bytes: bytesAt(offset, SECTOR_SIZE) };
      }),
  };
}

function sumIn(chunk: DataView | undefined, lba: Lba): number | null {
  if (chunk === undefined) return null;
  const at = (lba % CHUNK_BLOCKS) * SUM_SIZE;
  const sum = chunk.getUint32(at, true);
  const rest =
    chunk.getUint32(at + 4) | chunk.getUint32(at + 8) | chunk.getUint32(at + SUMMED_SIZE);
  return (sum | rest) === 0 ? null : sum;
}

function* writtenIn(chunks: readonly (DataView | undefined)[], blocks: number): Generator<Lba> {
  for (const [index, chunk] of chunks.entries()) {
    const end = chunk === undefined ? 0 : Math.min(blocks, (index + 1) * CHUNK_BLOCKS);
    for (let lba = index * CHUNK_BLOCKS; lba < end; lba += 1)
      if (sumIn(chunk, lba) !== null) yield lba;
  }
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
