/**
 * Tracks what is durable on a simulated disk: the metadata page (the host's persisted protocol
 * state), the write-intent and dirty bitmaps, and the block checksums. The invariants use this
 * instead of the host's own state. A write "lands" when it becomes durable, and is then passed to
 * `land`.
 */
import { crc32 } from "node:zlib";
import { sumOfBlock } from "../../../../node/core/block-sum.ts";
import { ENTRY_SIZE } from "../../../../node/core/disk/checksum-table.ts";
import {
  parseSuperblock,
  type VmLayout,
  type VolumeLayout,
} from "../../../../node/core/disk/layout.ts";
import type { Page } from "../../../../node/core/disk/page.ts";
import { parsePage } from "../../../../node/core/disk/parse-page.ts";
import {
  type AppliedSlot,
  decodeApplied,
  decodeSlot,
  isBlank,
  newest,
  PAGE_MAGIC,
  SUPER_MAGIC,
} from "../../../../node/core/disk/slots.ts";
import {
  BLOCK_SIZE,
  BLOCKS_PER_EXTENT,
  extentOf,
  SECTOR_SIZE,
  ZERO_BLOCK_SUM,
} from "../../../../node/core/units.ts";
import type { DiskSource } from "../../../rig/rig.ts";
import type { LandedRange } from "./watch.ts";

/** A volume and a block address, packed into one number. */
export type BlockKey = number;

const VOLUME_FACTOR = 2 ** 32;
export const keyOf = (volume: number, lba: number): BlockKey => volume * VOLUME_FACTOR + lba;
export const nameOfKey = (key: BlockKey): string =>
  `block ${Math.floor(key / VOLUME_FACTOR)}/${key % VOLUME_FACTOR}`;

/** One change to the durable contents. */
export interface Landing {
  readonly isPage: boolean;
  /** The applied record, which counts the writes on this disk, was written. */
  readonly isApplied: boolean;
  /** A bitmap bit was cleared. */
  readonly isCleared: boolean;
  /** The first block of each extent whose intent bit was cleared. */
  readonly cold: readonly BlockKey[];
  readonly blocks: readonly BlockKey[];
  /** The previous checksum of each of `blocks`; null if it was unwritten. */
  readonly before: readonly (number | null)[];
}

const SECTOR_BITS = 4_032;
const BITS_SIZE = SECTOR_BITS / 8;
const NO_LANDING: Landing = {
  isPage: false,
  isApplied: false,
  isCleared: false,
  cold: [],
  blocks: [],
  before: [],
};

interface Volume {
  readonly layout: VolumeLayout;
  readonly intents: Uint8Array;
  readonly dirty: Uint8Array;
}

export class DiskImage {
  readonly #disk: DiskSource;
  readonly #sums = new Map<BlockKey, number>();
  readonly #torn = new Set<BlockKey>();
  #layout: VmLayout | null = null;
  #volumes: readonly Volume[] = [];
  #page: Page | null = null;
  #pageJson: string | undefined;
  #layoutJson: string | undefined;
  /** The two slots of the applied record, in the order of `VmLayout.applied`. */
  readonly #records: (AppliedSlot | null)[] = [null, null];
  #applied: AppliedSlot | null = null;

  constructor(disk: DiskSource) {
    this.#disk = disk;
  }

  /** The current metadata page; null before the first is written, or if no slot is readable. */
  page(): Page | null {
    return this.#page;
  }

  /** The disk's applied record; null if no slot is valid. */
  applied(): Omit<AppliedSlot, "sequence"> | null {
    return this.#applied;
  }

  hasIntent(key: BlockKey): boolean {
    return hasBit(this.#volumes, key, "intents");
  }

  hasDirty(key: BlockKey): boolean {
    return hasBit(this.#volumes, key, "dirty");
  }

  /** CRC-32 of the block's bytes; null: nothing was ever written there. */
  sum(key: BlockKey): number | null {
    return this.#sums.get(key) ?? null;
  }

  /**
   * The block mixes sectors of its last write with earlier contents, and equals neither. The mix
   * may equal another version of the block, so its checksum does not identify it.
   */
  isTorn(key: BlockKey): boolean {
    return this.#torn.has(key);
  }

  /** Every block that was ever written. */
  blocks(): Iterable<BlockKey> {
    return this.#sums.keys();
  }

  /** The checksum of the block as a host reads it: zeros if it has no checksum entry. */
  sumRead(key: BlockKey): number {
    const layout = this.#layoutOf(key);
    if (layout === undefined) return ZERO_BLOCK_SUM;
    const entry = this.#disk.read(layout.sums + ENTRY_SIZE * (key % VOLUME_FACTOR), ENTRY_SIZE);
    return isBlank(entry) ? ZERO_BLOCK_SUM : (this.sum(key) ?? ZERO_BLOCK_SUM);
  }

  /** The block has a valid checksum entry, and its bytes do not match that. */
  isBad(key: BlockKey): boolean {
    const layout = this.#layoutOf(key);
    if (layout === undefined) return false;
    const offset: number = layout.sums + ENTRY_SIZE * (key % VOLUME_FACTOR);
    const entry: Buffer = Buffer.from(this.#disk.read(offset, ENTRY_SIZE));
    const isValid: boolean = entry.readUInt32LE(12) === crc32(entry.subarray(0, 12));
    return isValid && entry.readUInt32LE(0) !== (this.sum(key) ?? ZERO_BLOCK_SUM);
  }

  /** The file ended before the end of this block when the image was made. */
  isCutOff(key: BlockKey): boolean {
    const data: number = this.#layoutOf(key)?.data ?? 0;
    return data + BLOCK_SIZE * ((key % VOLUME_FACTOR) + 1) > this.#disk.size;
  }

  #layoutOf(key: BlockKey): VolumeLayout | undefined {
    const id = Math.floor(key / VOLUME_FACTOR);
    return this.#layout?.volumes.find(({ volume }) => volume === id);
  }

  /** The size of all volumes, in blocks. */
  countBlocks(): number {
    return this.#volumes.reduce((sum, { layout }) => sum + layout.blocks, 0);
  }

  /** Blocks of the data area that these bytes touch. A write stays within one area of the disk. */
  blocksIn(offset: number, length: number): readonly BlockKey[] {
    const volume = this.#volumeAt(offset);
    if (volume === null) return [];
    const { data, volume: id } = volume.layout;
    const first = keyOf(id, Math.floor((offset - data) / BLOCK_SIZE));
    const last = keyOf(id, Math.floor((offset + length - 1 - data) / BLOCK_SIZE));
    if (first === last) return [first];
    return Array.from({ length: last - first + 1 }, (_, index) => first + index);
  }

  land(ranges: readonly LandedRange[]): Landing {
    if (this.#layout === null || ranges.some(({ offset }) => offset === 0)) this.#readLayout();
    const layout = this.#layout;
    if (layout === null) return NO_LANDING;
    const pageEnd = layout.page[0] + 2 * layout.pageSize;
    const appliedEnd = layout.applied[1] + SECTOR_SIZE;
    const blocks: BlockKey[] = [];
    const before: (number | null)[] = [];
    let isPage = false;
    let isApplied = false;
    const cold: BlockKey[] = [];
    let isCleared = false;
    for (const range of ranges) {
      const { offset } = range;
      if (offset < pageEnd) isPage = true;
      if (offset < appliedEnd && this.#landRecord(layout, range)) isApplied = true;
      if (this.#landBits(range, cold)) isCleared = true;
      this.#landBlocks(range, blocks, before);
    }
    if (isPage) this.#readPage(layout);
    if (isApplied) this.#applied = newest(this.#records);
    return { isPage, isApplied, isCleared, cold, blocks, before };
  }

  #readLayout(): void {
    const slot = decodeSlot(crc32, SUPER_MAGIC, this.#disk.read(0, BLOCK_SIZE));
    // A host tests its disk by rewriting the superblock unchanged.
    if (slot?.json === this.#layoutJson) return;
    this.#layoutJson = slot?.json;
    const parsed = slot === null ? null : parseSuperblock(slot.json);
    this.#layout = parsed?.ok === true ? (parsed.value.vms[0] ?? null) : null;
    this.#volumes = (this.#layout?.volumes ?? []).map((volume) => ({
      layout: volume,
      intents: new Uint8Array(bitmapBytes(extentOf(volume.blocks) + 1)),
      dirty: new Uint8Array(bitmapBytes(volume.blocks)),
    }));
  }

  #readPage({ page: slots, pageSize }: VmLayout): void {
    const read = (at: number): Uint8Array => this.#disk.read(at, pageSize);
    const slot = newest(slots.map((at) => decodeSlot(crc32, PAGE_MAGIC, read(at))));
    if (slot?.json === this.#pageJson) return;
    this.#pageJson = slot?.json;
    const parsed = slot === null ? null : parsePage(slot.json);
    this.#page = parsed?.ok === true ? parsed.value : null;
  }

  /** @returns whether the range overlaps a slot of the applied record */
  #landRecord({ applied }: VmLayout, { offset, bytes }: LandedRange): boolean {
    let isReached = false;
    for (const [index, at] of applied.entries()) {
      if (offset >= at + SECTOR_SIZE || offset + bytes.length <= at) continue;
      const isWhole = offset === at && bytes.length === SECTOR_SIZE;
      const sector = isWhole ? bytes : this.#disk.read(at, SECTOR_SIZE);
      this.#records[index] = decodeApplied(crc32, sector);
      isReached = true;
    }
    return isReached;
  }

  #volumeAt(offset: number): Volume | null {
    const isAround = ({ data, blocks }: VolumeLayout): boolean =>
      offset >= data && offset < data + BLOCK_SIZE * blocks;
    return this.#volumes.find(({ layout }) => isAround(layout)) ?? null;
  }

  /** @returns whether a bit was cleared */
  #landBits(range: LandedRange, cold: BlockKey[]): boolean {
    let isCleared = false;
    for (const { layout, intents, dirty } of this.#volumes) {
      if (range.offset >= layout.sums) continue;
      for (const extent of readBits(this.#disk, intents, layout.intents, range)) {
        cold.push(keyOf(layout.volume, extent * BLOCKS_PER_EXTENT));
      }
      if (readBits(this.#disk, dirty, layout.dirty, range).length > 0) isCleared = true;
    }
    return isCleared || cold.length > 0;
  }

  /** Updates the checksums. A partly covered block is read from the disk. */
  #landBlocks(range: LandedRange, blocks: BlockKey[], before: (number | null)[]): void {
    const volume = this.#volumeAt(range.offset);
    if (volume === null) return;
    for (const key of this.blocksIn(range.offset, range.bytes.length)) {
      const start = volume.layout.data + BLOCK_SIZE * (key % VOLUME_FACTOR);
      const from = start - range.offset;
      const isWhole = from >= 0 && from + BLOCK_SIZE <= range.bytes.length;
      const bytes = isWhole
        ? range.bytes.subarray(from, from + BLOCK_SIZE)
        : this.#disk.read(start, BLOCK_SIZE);
      if (blocks.at(-1) !== key) {
        blocks.push(key);
        before.push(this.sum(key));
      }
      const sum = sumOfBlock(bytes);
      const { partOf } = range;
      if (partOf === undefined || Buffer.compare(bytes, partOf) === 0) this.#torn.delete(key);
      else if (sum !== (this.sum(key) ?? ZERO_BLOCK_SUM)) this.#torn.add(key);
      this.#sums.set(key, sum);
    }
  }
}

function bitmapBytes(count: number): number {
  return Math.ceil(count / SECTOR_BITS) * BITS_SIZE;
}

function hasBit(volumes: readonly Volume[], key: BlockKey, map: "intents" | "dirty"): boolean {
  const id = Math.floor(key / VOLUME_FACTOR);
  const lba = key - id * VOLUME_FACTOR;
  const bit = map === "intents" ? extentOf(lba) : lba;
  for (const volume of volumes) {
    if (volume.layout.volume === id) return (((volume[map][bit >> 3] ?? 0) >> (bit & 7)) & 1) === 1;
  }
  return false;
}

/** Rereads the bitmap sectors in the range and returns the bits that were cleared. */
function readBits(
  disk: DiskSource,
  bits: Uint8Array,
  start: number,
  range: LandedRange,
): readonly number[] {
  const sectors = bits.length / BITS_SIZE;
  const from = Math.max(0, Math.floor((range.offset - start) / SECTOR_SIZE));
  const end = Math.min(
    sectors,
    Math.ceil((range.offset + range.bytes.length - start) / SECTOR_SIZE),
  );
  const cleared: number[] = [];
  for (let index = from; index < end; index += 1) {
    const sector = Buffer.from(disk.read(start + index * SECTOR_SIZE, SECTOR_SIZE));
    const isValid =
      sector.readUInt32LE(BITS_SIZE) === index &&
      sector.readUInt32LE(BITS_SIZE + 4) === crc32(sector.subarray(0, BITS_SIZE + 4));
    const fresh = sector.subarray(0, BITS_SIZE);
    if (!isValid && !isBlank(sector)) fresh.fill(0xff);
    const known = bits.subarray(index * BITS_SIZE, (index + 1) * BITS_SIZE);
    noteCleared(known, fresh, index * SECTOR_BITS, cleared);
    known.set(fresh);
  }
  return cleared;
}

/** Appends to `cleared` the bits that are set in `before` but not in `after`. */
function noteCleared(
  before: Uint8Array,
  after: Uint8Array,
  first: number,
  cleared: number[],
): void {
  for (let at = 0; at < before.length; at += 1) {
    const gone = (before[at] ?? 0) & ~(after[at] ?? 0);
    if (gone === 0) continue;
    for (let bit = 0; bit < 8; bit += 1) {
      if ((gone & (1 << bit)) !== 0) cleared.push(first + 8 * at + bit);
    }
  }
}
