/**
 * Compares two copies of one volume block by block, and verifies each block's checksum (`sum`).
 *
 * A difference is `known` if the hosts will resync it, and otherwise `silent`. Hosts track such
 * blocks in a dirty map (one bit per block written while standalone) and a write-intent log (one
 * bit per extent). A host's metadata `page` stores its `right`, what it may do without its peer:
 * `sole` means that it runs standalone, and `none` that its copy cannot be trusted.
 */
import { crc32 } from "node:zlib";
import { type BlockKind, type BlockMap, BlockMapBuilder } from "../../record/block-map.ts";
import type { Divergence } from "../../record/types.ts";
import { blockSum } from "./block-sum.ts";
import {
  BLOCK_BYTES,
  type BlockContents,
  type DiskBytes,
  readBytes,
  type VmImage,
  type VolumeImage,
} from "./disk-image.ts";

export interface BlockAddress {
  readonly vm: string;
  readonly volume: number;
  readonly lba: number;
}

export interface BadBlock extends BlockAddress {
  readonly side: "left" | "right";
  readonly why: string;
  /**
   * May be torn by a power failure: its intent bit is set, or the copy is `inconsistent` and was
   * written without intents.
   */
  readonly isTorn: boolean;
}

/** Block counts for one volume. */
export interface VolumeFigures {
  readonly vm: string;
  readonly volume: number;
  /** Size of the volume. */
  readonly blocks: number;
  /** Written on either side. */
  readonly compared: number;
  /** Differing blocks that await resync, counted under the first reason that applies. */
  readonly known: {
    /** In the dirty map of a host that is `sole`. */
    readonly dirty: number;
    /** In an extent of either intent log. */
    readonly intents: number;
    /** One of the copies holds no valid data. */
    readonly void: number;
  };
  /** Differing blocks that neither host has marked for resync. */
  readonly silent: number;
  readonly way: Divergence["way"];
  /** Differing blocks by the side that marked them as written. `both` is marked by both sides. */
  readonly changed: { readonly left: number; readonly right: number; readonly both: number };
  /** The first ones, at most `LISTED_MAX`. */
  readonly silentBlocks: readonly BlockAddress[];
  readonly bad: readonly BadBlock[];
  readonly badBlocks: { readonly torn: number; readonly other: number };
  readonly map: BlockMap;
}

/** One side's copy of the volume. */
export interface CopySide {
  readonly disk: DiskBytes;
  readonly vm: VmImage;
  readonly volume: VolumeImage;
}

/** The most blocks of each kind that are listed individually. */
export const LISTED_MAX = 100;

export const SUM_BYTES = 16;
/** Entries of the checksum table that are read at once. */
const CHUNK_BLOCKS = 4_096;
const ZERO_BLOCK = Buffer.alloc(BLOCK_BYTES);
const ZERO_SUMS = Buffer.alloc(SUM_BYTES * CHUNK_BLOCKS);

export function compareVolume(left: CopySide, right: CopySide, perExtent: number): VolumeFigures {
  const pair = { left: sideOf(left), right: sideOf(right) };
  const tally = new Tally(left);
  const { blocks } = left.volume;
  const perChunk = chunkBlocks(perExtent);
  for (let chunk = 0; chunk < blocks; chunk += perChunk) {
    const count = Math.min(perChunk, blocks - chunk);
    const leftSums = readSums(left, chunk, count);
    const rightSums = readSums(right, chunk, count);
    if (isUnwritten(leftSums) && isUnwritten(rightSums)) continue;
    for (let from = 0; from < count; from += perExtent) {
      const to = Math.min(from + perExtent, count);
      const sums = { left: partOf(leftSums, from, to), right: partOf(rightSums, from, to) };
      if (isUnwritten(sums.left) && isUnwritten(sums.right)) continue;
      compareExtent(pair, { first: chunk + from, count: to - from, perExtent, sums }, tally);
    }
  }
  return tally.figures();
}

export function isNeverWritten(disk: DiskBytes, { sums, blocks }: VolumeImage): boolean {
  return writtenChunks(disk, { sums, blocks }).next().done === true;
}

/** The ranges of 16 MiB that hold a written block. A thin volume has few. */
export function* writtenChunks(
  disk: DiskBytes,
  { sums, blocks }: Pick<VolumeImage, "sums" | "blocks">,
): Generator<{ readonly first: number; readonly count: number }> {
  for (let first = 0; first < blocks; first += CHUNK_BLOCKS) {
    const count = Math.min(CHUNK_BLOCKS, blocks - first);
    if (!isUnwritten(readBytes(disk, sums + SUM_BYTES * first, SUM_BYTES * count)))
      yield { first, count };
  }
}

export interface UsedExtent {
  readonly first: number;
  readonly bytes: Buffer;
  /** A block fails its checksum, and no write in flight explains that. */
  readonly isCorrupt: boolean;
}

/** Reads and verifies the extents of one copy that hold a written block or had a write in flight. */
export function* usedExtents(copy: CopySide, perExtent: number): Generator<UsedExtent> {
  const side = sideOf(copy);
  const { blocks, data, intentBits } = copy.volume;
  const perChunk = chunkBlocks(perExtent);
  for (let chunk = 0; chunk < blocks; chunk += perChunk) {
    const table = readSums(copy, chunk, Math.min(perChunk, blocks - chunk));
    const isHole = isUnwritten(table);
    for (let first = chunk; first < Math.min(chunk + perChunk, blocks); first += perExtent) {
      const hasIntent = intentBits.has(first / perExtent);
      if (isHole && !hasIntent) continue;
      const sums = partOf(table, first - chunk, first - chunk + perExtent);
      if (isUnwritten(sums) && !hasIntent) continue;
      const length = sums.length / SUM_BYTES;
      const bytes = readBytes(copy.disk, data + BLOCK_BYTES * first, BLOCK_BYTES * length);
      const isBad = (_: unknown, index: number): boolean =>
        readBlock(side, sums, blocksIn(bytes), { index, lba: first + index }).bad !== null;
      const mustMatch = !isUnwritten(sums) && !mayBeTorn(side, first / perExtent);
      yield { first, bytes, isCorrupt: mustMatch && Array.from({ length }).some(isBad) };
    }
  }
}

/** A whole number of extents. */
function chunkBlocks(perExtent: number): number {
  return Math.max(perExtent, CHUNK_BLOCKS - (CHUNK_BLOCKS % perExtent));
}

function mayBeTorn(side: Side, extent: number): boolean {
  return side.isInResync || side.volume.intentBits.hasIntact(extent);
}

interface Side extends CopySide {
  readonly isSole: boolean;
  /** The metadata says that the copy holds no valid data, so every difference is known. */
  readonly isVoid: boolean;
  readonly isInResync: boolean;
}

interface Pair<Of> {
  readonly left: Of;
  readonly right: Of;
}

function sideOf(copy: CopySide): Side {
  const { page } = copy.vm;
  const isVoid = page === null || page.right === "none" || page.copy === "blank";
  const isInResync = page?.copy === "inconsistent";
  return { ...copy, isSole: page?.right === "sole", isVoid, isInResync };
}

function compareExtent(
  pair: Pair<Side>,
  extent: {
    readonly first: number;
    readonly count: number;
    readonly perExtent: number;
    readonly sums: Pair<Buffer>;
  },
  tally: Tally,
): void {
  const { left, right } = pair;
  const { first, count, perExtent, sums } = extent;
  const data = { left: readData(left, first, count), right: readData(right, first, count) };
  const number = Math.floor(first / perExtent);
  const hasIntent = {
    left: left.volume.intentBits.has(number),
    right: right.volume.intentBits.has(number),
  };
  for (let index = 0; index < count; index += 1) {
    const lba = first + index;
    const mine = readBlock(left, sums.left, data.left, { index, lba });
    const theirs = readBlock(right, sums.right, data.right, { index, lba });
    if (!mine.isWritten && !theirs.isWritten) continue;
    tally.noteBad("left", lba, mine.bad, mayBeTorn(left, number));
    tally.noteBad("right", lba, theirs.bad, mayBeTorn(right, number));
    tally.noteCompared(lba);
    if (mine.bytes.equals(theirs.bytes)) continue;
    const isWritten = { left: mine.isWritten, right: theirs.isWritten };
    tally.noteDifference({ pair, lba, hasIntent, isWritten });
  }
}

interface Block {
  readonly isWritten: boolean;
  /** The contents as a host reads them: zeros if never written. */
  readonly bytes: Buffer;
  readonly bad: string | null;
}

function readBlock(
  side: Side,
  sums: Buffer,
  contentsOf: (index: number) => BlockContents,
  { index, lba }: { readonly index: number; readonly lba: number },
): Block {
  const sum = partOf(sums, index, index + 1);
  const contents = contentsOf(index);
  const { bytes } = contents;
  if (isUnwritten(sum)) {
    const bad = bytes.equals(ZERO_BLOCK) ? null : "data without a checksum entry";
    return { isWritten: false, bytes: ZERO_BLOCK, bad };
  }
  return { isWritten: true, bytes, bad: badnessOf(side, sum, contents, lba) };
}

function badnessOf(side: Side, sum: Buffer, contents: BlockContents, lba: number): string | null {
  if (sum.readUInt32LE(12) !== crc32(sum.subarray(0, 12)) || (sum.readUInt16LE(10) | 2) !== 3) {
    return "the checksum entry is corrupt";
  }
  if (sum.readUInt32LE(4) !== lba || sum.readUInt16LE(8) !== side.volume.volume) {
    return `the checksum entry belongs to block ${sum.readUInt32LE(4)} of volume ${sum.readUInt16LE(8)}`;
  }
  if (sum.readUInt32LE(0) !== (contents.sum ?? blockSum(contents.bytes)))
    return "the checksum does not match the bytes";
  return null;
}

function readSums({ disk, volume }: CopySide, first: number, count: number): Buffer {
  const offset = volume.sums + SUM_BYTES * first;
  const length = SUM_BYTES * count;
  // Nearly all of a thin volume's table is empty.
  if (length === ZERO_SUMS.length && disk.isZero?.(offset, length) === true) return ZERO_SUMS;
  return readBytes(disk, offset, length);
}

function readData(
  { disk, volume }: CopySide,
  first: number,
  count: number,
): (index: number) => BlockContents {
  const offset = volume.data + BLOCK_BYTES * first;
  if (disk.digestAt !== undefined)
    return (index) => disk.digestAt?.(offset + BLOCK_BYTES * index) ?? { bytes: ZERO_BLOCK };
  return blocksIn(readBytes(disk, offset, BLOCK_BYTES * count));
}

function blocksIn(data: Buffer): (index: number) => BlockContents {
  return (index) => ({ bytes: data.subarray(BLOCK_BYTES * index, BLOCK_BYTES * (index + 1)) });
}

function partOf(sums: Buffer, from: number, to: number): Buffer {
  return sums.subarray(SUM_BYTES * from, SUM_BYTES * to);
}

function isUnwritten(sums: Buffer): boolean {
  return sums === ZERO_SUMS || sums.equals(ZERO_SUMS.subarray(0, sums.length));
}

class Tally {
  #compared = 0;
  readonly #map = new BlockMapBuilder();
  readonly #copy: CopySide;
  readonly #known = { dirty: 0, intents: 0, void: 0 };
  readonly #changed = { left: 0, right: 0, both: 0 };
  readonly #isAhead = { left: false, right: false };
  readonly #silentBlocks: BlockAddress[] = [];
  readonly #bad: BadBlock[] = [];
  readonly #badBlocks = { torn: 0, other: 0 };
  #silent = 0;

  constructor(copy: CopySide) {
    this.#copy = copy;
  }

  noteCompared(lba: number): void {
    this.#compared += 1;
    this.#map.add(lba, "equal");
  }

  noteBad(side: "left" | "right", lba: number, why: string | null, isTorn: boolean): void {
    if (why === null) return;
    this.#badBlocks[isTorn ? "torn" : "other"] += 1;
    if (!isTorn) this.#map.add(lba, "corrupt");
    if (this.#bad.length < LISTED_MAX)
      this.#bad.push({ ...this.#addressOf(lba), side, why, isTorn });
  }

  noteDifference(found: {
    readonly pair: Pair<Side>;
    readonly lba: number;
    readonly hasIntent: Pair<boolean>;
    readonly isWritten: Pair<boolean>;
  }): void {
    const { pair, lba, hasIntent, isWritten } = found;
    const { left, right } = pair;
    const isDirty = {
      left: left.isSole && left.volume.dirtyBits.has(lba),
      right: right.isSole && right.volume.dirtyBits.has(lba),
    };
    const isNamed = {
      left: isDirty.left || hasIntent.left,
      right: isDirty.right || hasIntent.right,
    };
    if (isNamed.left) this.#changed.left += 1;
    if (isNamed.right) this.#changed.right += 1;
    if (isNamed.left && isNamed.right) this.#changed.both += 1;
    const isSilent = !isNamed.left && !isNamed.right && !left.isVoid && !right.isVoid;
    if (isDirty.left || isDirty.right) this.#known.dirty += 1;
    else if (hasIntent.left || hasIntent.right) this.#known.intents += 1;
    else if (!isSilent) this.#known.void += 1;
    else this.#noteSilent(lba);
    // Intents cover whole extents and outlive a crash, so dirty bits tell better who wrote a block.
    this.#map.add(lba, kindOf(isDirty.left || isDirty.right ? isDirty : hasIntent));
    const ahead = isSilent && !left.isSole && !right.isSole ? isWritten : aheadOf(pair, hasIntent);
    if (ahead.left) this.#isAhead.left = true;
    if (ahead.right) this.#isAhead.right = true;
  }

  figures(): VolumeFigures {
    const { vm, volume } = this.#copy;
    const { dirty, intents, void: beside } = this.#known;
    const isDifferent = dirty + intents + beside + this.#silent > 0;
    const isTwoWay = this.#isAhead.left && this.#isAhead.right;
    return {
      vm: vm.vm,
      volume: volume.volume,
      blocks: volume.blocks,
      compared: this.#compared,
      known: this.#known,
      silent: this.#silent,
      way: isDifferent ? (isTwoWay ? "two" : "one") : "none",
      changed: this.#changed,
      silentBlocks: this.#silentBlocks,
      bad: this.#bad,
      badBlocks: this.#badBlocks,
      map: this.#map.build(),
    };
  }

  #noteSilent(lba: number): void {
    this.#silent += 1;
    this.#map.add(lba, "silent");
    if (this.#silentBlocks.length < LISTED_MAX) this.#silentBlocks.push(this.#addressOf(lba));
  }

  #addressOf(lba: number): BlockAddress {
    return { vm: this.#copy.vm.vm, volume: this.#copy.volume.volume, lba };
  }
}

function kindOf(isMarked: Pair<boolean>): BlockKind {
  if (isMarked.left) return isMarked.right ? "both" : "left";
  return isMarked.right ? "right" : "known";
}

/**
 * The sides with newer data in a block that awaits resync: any standalone side, else the side that
 * has a valid copy, else the only side with an intent. Intents on both sides mean a write in
 * flight.
 */
function aheadOf({ left, right }: Pair<Side>, hasIntent: Pair<boolean>): Pair<boolean> {
  if (left.isSole || right.isSole) return { left: left.isSole, right: right.isSole };
  if (left.isVoid !== right.isVoid) return { left: right.isVoid, right: left.isVoid };
  return {
    left: hasIntent.left && !hasIntent.right,
    right: hasIntent.right && !hasIntent.left,
  };
}
