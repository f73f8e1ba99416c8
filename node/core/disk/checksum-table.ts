/**
 * A volume's table of block checksums (docs/internals/protocol/disk-format.md, "Checksum table").
 * It is stored apart from the blocks, so that lost and misdirected writes are detected. The disk
 * store (store.ts) calls `set` for each block that it writes, and then writes the sectors that
 * `takeChanged` returns. Readers verify a block against `entryOf`.
 */
import type { VolumeId } from "../identity.ts";
import { invariant } from "../invariant.ts";
import { type Lba, SECTOR_SIZE } from "../units.ts";
import { type ChangedSector, differingSectors, takeAscending } from "./sectors.ts";
import { type Crc32, type DiskReader, isBlank, viewOf } from "./slots.ts";

/** An entry holds the block's checksum, address and volume, flags, and a CRC-32 of those. */
export const ENTRY_SIZE = 16;
const CRC_OFFSET = 12;
const FLAGS_OFFSET = 10;
const WRITTEN_FLAG = 1;
/** The block was found corrupt, so a mismatch at a later start is not a torn write. */
const CORRUPT_FLAG = 2;

/** Scratch space for one entry. Creating views costs more than checking it. */
const entryBytes = new Uint8Array(ENTRY_SIZE);
const entryView = viewOf(entryBytes);
const crcInput = entryBytes.subarray(0, CRC_OFFSET);

/** Entries that are read and held together: 64 KiB. */
const CHUNK_BLOCKS = 4_096;
const CHUNK_SIZE = CHUNK_BLOCKS * ENTRY_SIZE;
const EMPTY_CHUNK = new Uint8Array(CHUNK_SIZE);

/** A table's volume, its number of entries and its offset on the disk. */
interface TablePlace {
  readonly volume: VolumeId;
  readonly blocks: number;
  readonly sums: number;
}

/** The on-disk table entry of a written block. */
export type WrittenEntry =
  /** The entry fails its own checksum or has the wrong address. */
  { readonly kind: "bad" } | { readonly kind: "written"; readonly sum: number };

/** Bytes of a table, up to the end of its last sector. */
function tableSize(blocks: number): number {
  return Math.ceil((blocks * ENTRY_SIZE) / SECTOR_SIZE) * SECTOR_SIZE;
}

/**
 * One volume's table. Its written parts are held in memory: 4 KiB per MiB of data. While the disk
 * is open, the table in memory is authoritative: an entry that is erased on the disk would
 * otherwise pass for a block that was never written.
 */
export class ChecksumTable {
  readonly #reader: DiskReader;
  readonly #place: TablePlace;
  readonly #size: number;
  /** Undefined for a chunk without entries. */
  readonly #chunks: (DataView | undefined)[] = [];
  /** Sectors that the disk lacks, by index. */
  readonly #changed = new Set<number>();
  #writtenCount = 0;

  constructor(reader: DiskReader, place: TablePlace) {
    this.#reader = reader;
    this.#place = place;
    this.#size = tableSize(place.blocks);
  }

  /** Reads the table from the disk, one chunk in each turn. Call it first. */
  *load(): Generator<void> {
    const { sums, blocks } = this.#place;
    for (let offset = 0; offset < this.#size; offset += CHUNK_SIZE) {
      const bytes = this.#reader.read(sums + offset, Math.min(CHUNK_SIZE, this.#size - offset));
      this.#chunks.push(isBlank(bytes) ? undefined : viewOf(bytes));
      const first = offset / ENTRY_SIZE;
      for (const _ of this.written(first, Math.min(blocks, first + CHUNK_BLOCKS)))
        this.#writtenCount += 1;
      yield;
    }
  }

  /** The checksum in a block's entry, intact or not. Null if the block was never written. */
  sumOf(lba: Lba): number | null {
    return checksumIn(this.#chunks[Math.floor(lba / CHUNK_BLOCKS)], lba);
  }

  /** Null if the block was never written. */
  entryOf(lba: Lba): WrittenEntry | null {
    if (this.sumOf(lba) === null) return null;
    const bytes = this.#bytesAt(lba * ENTRY_SIZE, ENTRY_SIZE);
    return decodeEntry(this.#reader.crc32, bytes, this.#place.volume, lba);
  }

  /** Blocks from `first` up to `end` whose entry is not empty, ascending. */
  *written(first: Lba = 0, end: Lba = this.#place.blocks): Generator<Lba> {
    for (let index = Math.floor(first / CHUNK_BLOCKS); index * CHUNK_BLOCKS < end; index += 1) {
      const chunk = this.#chunks[index];
      if (chunk === undefined) continue;
      const chunkEnd = Math.min(end, (index + 1) * CHUNK_BLOCKS);
      for (let lba = Math.max(first, index * CHUNK_BLOCKS); lba < chunkEnd; lba += 1)
        if (checksumIn(chunk, lba) !== null) yield lba;
    }
  }

  /** The byte ranges of the disk that hold entries. The rest of the table is all zeros. */
  filledRanges(): readonly (readonly [start: number, end: number])[] {
    const { sums } = this.#place;
    return this.#chunks.flatMap((chunk, index) => {
      const start = sums + index * CHUNK_SIZE;
      return chunk === undefined ? [] : [[start, start + chunk.byteLength] as const];
    });
  }

  /** The number of entries that are not empty. It never decreases. */
  countWritten(): number {
    return this.#writtenCount;
  }

  isMarkedCorrupt(lba: Lba): boolean {
    const chunk = this.#chunks[Math.floor(lba / CHUNK_BLOCKS)];
    const flags = chunk?.getUint16((lba % CHUNK_BLOCKS) * ENTRY_SIZE + FLAGS_OFFSET, true);
    return flags === (WRITTEN_FLAG | CORRUPT_FLAG);
  }

  /** Leaves an empty or damaged entry as it is. */
  markCorrupt(lba: Lba, isCorrupt: boolean): void {
    const entry = this.entryOf(lba);
    if (entry?.kind === "written" && this.isMarkedCorrupt(lba) !== isCorrupt)
      this.#put(lba, entry.sum, isCorrupt);
  }

  /** The mark of a corrupt block stays, because the new entry may be durable before its data. */
  set(lba: Lba, sum: number): void {
    this.#put(lba, sum, this.isMarkedCorrupt(lba));
  }

  #put(lba: Lba, sum: number, isCorrupt: boolean): void {
    const { blocks, volume } = this.#place;
    invariant(Number.isInteger(lba) && lba >= 0 && lba < blocks, "a block lies in its volume");
    if (this.sumOf(lba) === null) this.#writtenCount += 1;
    const offset = lba * ENTRY_SIZE;
    const chunk = this.#chunkAt(offset);
    const start = offset % CHUNK_SIZE;
    chunk.setUint32(start, sum, true);
    chunk.setUint32(start + 4, lba, true);
    chunk.setUint16(start + 8, volume, true);
    chunk.setUint16(start + FLAGS_OFFSET, WRITTEN_FLAG | (isCorrupt ? CORRUPT_FLAG : 0), true);
    const crc = this.#reader.crc32(this.#bytesAt(offset, CRC_OFFSET));
    chunk.setUint32(start + CRC_OFFSET, crc, true);
    this.#changed.add(Math.floor(offset / SECTOR_SIZE));
  }

  /**
   * Compares the sectors that hold the entries from `first` up to `end` with the disk. Those that
   * differ are written again with the next changes.
   *
   * @returns false if a sector differs
   */
  verify(first: Lba, end: Lba): boolean {
    const endOffset = tableSize(end);
    let offset = Math.floor((first * ENTRY_SIZE) / SECTOR_SIZE) * SECTOR_SIZE;
    let isIntact = true;
    while (offset < endOffset) {
      const length = Math.min(CHUNK_SIZE - (offset % CHUNK_SIZE), endOffset - offset);
      const stored = this.#reader.read(this.#place.sums + offset, length);
      const isUnwritten = this.#chunks[Math.floor(offset / CHUNK_SIZE)] === undefined;
      const expected = isUnwritten ? EMPTY_CHUNK : this.#bytesAt(offset, length);
      for (const start of differingSectors(stored, expected)) {
        this.#changed.add((offset + start) / SECTOR_SIZE);
        isIntact = false;
      }
      offset += length;
    }
    return isIntact;
  }

  /** Sectors changed since the last call, ascending. */
  takeChanged(): readonly ChangedSector[] {
    return takeAscending(this.#changed).map((sector) => {
      const offset = sector * SECTOR_SIZE;
      return { offset, bytes: this.#bytesAt(offset, SECTOR_SIZE) };
    });
  }

  /** Allocates the chunk if it has no entries yet. */
  #chunkAt(offset: number): DataView {
    const index = Math.floor(offset / CHUNK_SIZE);
    this.#chunks[index] ??= new DataView(new ArrayBuffer(Math.min(CHUNK_SIZE, this.#size)));
    return this.#chunks[index];
  }

  #bytesAt(offset: number, length: number): Uint8Array {
    const { buffer, byteOffset } = this.#chunkAt(offset);
    return new Uint8Array(buffer, byteOffset + (offset % CHUNK_SIZE), length);
  }
}

function checksumIn(chunk: DataView | undefined, lba: Lba): number | null {
  if (chunk === undefined) return null;
  const start = (lba % CHUNK_BLOCKS) * ENTRY_SIZE;
  const sum = chunk.getUint32(start, true);
  const rest =
    chunk.getUint32(start + 4) | chunk.getUint32(start + 8) | chunk.getUint32(start + CRC_OFFSET);
  return (sum | rest) === 0 ? null : sum;
}

/** Decodes a table entry that is not empty. */
function decodeEntry(crc32: Crc32, bytes: Uint8Array, volume: VolumeId, lba: Lba): WrittenEntry {
  entryBytes.set(bytes);
  const sum = entryView.getUint32(0, true);
  const address = entryView.getUint32(4, true);
  const volumeAndFlags = entryView.getUint32(8, true) & ~(CORRUPT_FLAG << 16);
  const crc = entryView.getUint32(CRC_OFFSET, true);
  const isOwn = address === lba && volumeAndFlags === (volume | (WRITTEN_FLAG << 16));
  return isOwn && crc === crc32(crcInput) ? { kind: "written", sum } : { kind: "bad" };
}
