/**
 * Byte-range helpers for the simulated disk (`disk.ts`): splitting a cached write into sectors,
 * testing for overlap, and choosing what survives a power failure during a flush.
 */
import type { SectorRun } from "../../../node/core/disk/destage.ts";
import { BLOCK_SIZE, SECTOR_SIZE } from "../../../node/core/units.ts";
import type { Draws } from "./draws.ts";

/** Bytes that have become durable. */
export interface LandedRange {
  readonly offset: number;
  readonly bytes: Uint8Array;
  /** All bytes of the write, if this range is only some of its sectors. */
  readonly partOf?: Uint8Array;
}

/** The part of a write that is only in the cache. */
export interface Cached extends LandedRange {
  /** The sequence number of the write. */
  readonly write: number;
}

/** The parts of a range that the sector runs select. A run that covers it all returns it as is. */
export function piecesOf(range: Cached, runs: readonly SectorRun[]): readonly Cached[] {
  const [first] = runs;
  if (first?.count === range.bytes.length / SECTOR_SIZE) return [range];
  return runs.map(({ from, count }): Cached => {
    const at = from * SECTOR_SIZE;
    const bytes = range.bytes.subarray(at, at + count * SECTOR_SIZE);
    return { offset: range.offset + at, bytes, write: range.write, partOf: range.bytes };
  });
}

export function areOverlapping(one: LandedRange, other: LandedRange): boolean {
  return (
    one.offset < other.offset + other.bytes.length && other.offset < one.offset + one.bytes.length
  );
}

/** The sectors that may be written back early. 0 for an unaligned write: it waits for its flush. */
export function wholeSectors({ offset, bytes }: LandedRange): number {
  return offset % SECTOR_SIZE === 0 ? Math.floor(bytes.length / SECTOR_SIZE) : 0;
}

/** Small copies come from Node's Buffer pool; a separate allocation costs ten times as much. */
export function copyOf(bytes: Uint8Array): Uint8Array {
  return bytes.length < BLOCK_SIZE ? Buffer.from(bytes) : new Uint8Array(bytes);
}

/** The parts of a cached range that a newer one does not cover. */
export function without(range: Cached, newer: LandedRange): readonly Cached[] {
  const { offset, bytes, write, partOf = bytes } = range;
  const end = offset + bytes.length;
  const newerEnd = newer.offset + newer.bytes.length;
  if (!areOverlapping(range, newer)) return [range];
  const left: Cached[] = [];
  if (newer.offset > offset)
    left.push({ offset, bytes: bytes.subarray(0, newer.offset - offset), write, partOf });
  if (newerEnd < end)
    left.push({ offset: newerEnd, bytes: bytes.subarray(newerEnd - offset), write, partOf });
  return left;
}

/** An interrupted flush keeps nothing, everything, or each sector with a random probability. */
export function remainsOf(flushed: readonly LandedRange[], draws: Draws): readonly LandedRange[] {
  const extent = draws.below(3);
  if (extent === 0) return [];
  if (extent === 1) return flushed;
  const perMille = draws.between(0, 1_000);
  return flushed.flatMap(({ offset, bytes, partOf = bytes }) => {
    const pieces: LandedRange[] = [];
    for (let from = 0; from < bytes.length; ) {
      const end = Math.min(bytes.length, from + SECTOR_SIZE - ((offset + from) % SECTOR_SIZE));
      if (draws.chance(perMille))
        pieces.push({ offset: offset + from, bytes: bytes.subarray(from, end), partOf });
      from = end;
    }
    return pieces;
  });
}
