/**
 * The volatile write cache of a disk file: sectors not yet written to the file, stored as a buffer
 * and a mask of eight sectors per block. file-device.ts puts writes here, overlays them on reads,
 * and writes out `runs` at a flush. As in a disk's cache, a sector written twice between flushes is
 * kept once.
 */
import { BLOCK_SIZE, SECTOR_SIZE } from "../../../core/units.ts";

interface CachedBlock {
  readonly bytes: Uint8Array;
  /** The writer's own bytes, which must not be changed or reused. */
  readonly isBorrowed: boolean;
  /** Bit i is set if sector i of the block is cached. */
  sectors: number;
}

/** Consecutive sectors as one vectored write, with one buffer per block. */
export interface Run {
  readonly offset: number;
  /** Total bytes in `buffers`. */
  length: number;
  readonly buffers: Uint8Array[];
}

export type ReadSector = (offset: number) => Uint8Array;

const SECTORS_PER_BLOCK = BLOCK_SIZE / SECTOR_SIZE;
const WHOLE = (1 << SECTORS_PER_BLOCK) - 1;
/** Free blocks kept for reuse, since allocating one costs more than filling it. */
const SPARES_MAX = 512;
/** Limit of one vectored write (IOV_MAX). */
const BUFFERS_MAX = 1_024;

export function createWriteCache() {
  const blocks = new Map<number, CachedBlock>();
  const spares: CachedBlock[] = [];

  function blockFor(index: number): CachedBlock {
    const cached = blocks.get(index);
    if (cached?.isBorrowed === false) return cached;
    const block = spares.pop() ?? {
      bytes: new Uint8Array(BLOCK_SIZE),
      isBorrowed: false,
      sectors: 0,
    };
    if (cached !== undefined) block.bytes.set(cached.bytes);
    block.sectors = cached?.sectors ?? 0;
    blocks.set(index, block);
    return block;
  }

  function putSector(at: number, piece: Uint8Array, readSector: ReadSector): void {
    const sector = Math.floor(at / SECTOR_SIZE);
    const block = blockFor(Math.floor(sector / SECTORS_PER_BLOCK));
    const bit = 1 << (sector % SECTORS_PER_BLOCK);
    if ((block.sectors & bit) === 0) {
      if (piece.length < SECTOR_SIZE) {
        block.bytes.set(readSector(sector * SECTOR_SIZE), (sector * SECTOR_SIZE) % BLOCK_SIZE);
      }
      block.sectors |= bit;
    }
    block.bytes.set(piece, at % BLOCK_SIZE);
  }

  function forget(block: CachedBlock): void {
    if (block.isBorrowed || spares.length === SPARES_MAX) return;
    spares.push(block);
  }

  return {
    /** Caches a whole, aligned block without a copy. The caller must not change it any more. */
    borrow(offset: number, bytes: Uint8Array): void {
      blocks.set(offset / BLOCK_SIZE, { bytes, isBorrowed: true, sectors: WHOLE });
    },
    /** @param readSector reads an uncached sector that the write covers only in part */
    put(offset: number, bytes: Uint8Array, readSector: ReadSector): void {
      if (offset % BLOCK_SIZE === 0 && bytes.length === BLOCK_SIZE) {
        const block = blockFor(offset / BLOCK_SIZE);
        block.bytes.set(bytes);
        block.sectors = WHOLE;
        return;
      }
      for (let done = 0; done < bytes.length; ) {
        const at = offset + done;
        const length = Math.min(SECTOR_SIZE - (at % SECTOR_SIZE), bytes.length - done);
        putSector(at, bytes.subarray(done, done + length), readSector);
        done += length;
      }
    },
    /** Evicts whole sectors, because the file has newer data. */
    drop(offset: number, length: number): void {
      for (let at = offset; at < offset + length; at += SECTOR_SIZE) {
        const index = Math.floor(at / BLOCK_SIZE);
        const block = blocks.get(index);
        const bit = 1 << ((at % BLOCK_SIZE) / SECTOR_SIZE);
        if (block === undefined || (block.sectors & bit) === 0) continue;
        block.sectors &= ~bit;
        if (block.sectors === 0 && blocks.delete(index)) forget(block);
      }
    },
    /** Puts the cached sectors into `into`, which was read at `offset`. */
    overlay(offset: number, into: Uint8Array): void {
      const last = Math.floor((offset + into.length - 1) / BLOCK_SIZE);
      for (let index = Math.floor(offset / BLOCK_SIZE); index <= last; index += 1) {
        const block = blocks.get(index);
        if (block !== undefined) overlayBlock(block, index * BLOCK_SIZE, offset, into);
      }
    },
    /** All cached sectors, in offset order. */
    runs: (): readonly Run[] => runsOf([...blocks].sort(([left], [right]) => left - right)),
    clear(): void {
      for (const block of blocks.values()) forget(block);
      blocks.clear();
    },
  };
}

function runsOf(ascending: readonly (readonly [index: number, CachedBlock])[]): readonly Run[] {
  const runs: Run[] = [];
  for (const [index, block] of ascending) {
    for (let from = 0; from < SECTORS_PER_BLOCK; ) {
      const to = endOfSpan(block.sectors, from);
      if (to > from)
        addSpan(runs, index * BLOCK_SIZE + from * SECTOR_SIZE, spanOf(block, from, to));
      from = to + 1;
    }
  }
  return runs;
}

function addSpan(runs: Run[], offset: number, bytes: Uint8Array): void {
  const last = runs.at(-1);
  const isNext = last !== undefined && last.offset + last.length === offset;
  if (isNext && last.buffers.length < BUFFERS_MAX) {
    last.buffers.push(bytes);
    last.length += bytes.length;
  } else {
    runs.push({ offset, length: bytes.length, buffers: [bytes] });
  }
}

/** First sector from `from` on that is not cached; `from` itself when it is not. */
function endOfSpan(sectors: number, from: number): number {
  let to = from;
  while (to < SECTORS_PER_BLOCK && (sectors & (1 << to)) !== 0) to += 1;
  return to;
}

function spanOf({ bytes }: CachedBlock, from: number, to: number): Uint8Array {
  const isWhole = from === 0 && to === SECTORS_PER_BLOCK;
  return isWhole ? bytes : bytes.subarray(from * SECTOR_SIZE, to * SECTOR_SIZE);
}

function overlayBlock(block: CachedBlock, blockAt: number, offset: number, into: Uint8Array): void {
  for (let sector = 0; sector < SECTORS_PER_BLOCK; sector += 1) {
    if ((block.sectors & (1 << sector)) === 0) continue;
    const at = blockAt + sector * SECTOR_SIZE;
    const from = Math.max(at, offset);
    const to = Math.min(at + SECTOR_SIZE, offset + into.length);
    if (from < to) into.set(block.bytes.subarray(from - blockAt, to - blockAt), from - offset);
  }
}
