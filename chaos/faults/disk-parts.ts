/** Locates a byte in each part of a host's disk (docs/internals/protocol/disk-format.md). */
import { BLOCK_BYTES, readBytes } from "../../harness/check/disk/disk-image.ts";
import type { DiskSource } from "../../harness/rig/rig.ts";
import { PLACES, SUM_BYTES, volumesOf, writtenIn } from "./written-blocks.ts";

/** `headers` are the metadata pages and the applied record, but not the superblock. */
export const DISK_PARTS = ["headers", "bitmaps", "checksums", "data"] as const;
export type DiskPart = (typeof DISK_PARTS)[number];

type Range = readonly [from: number, to: number];

/**
 * Selects one of the part's bytes that are not zero, since most of a disk is unused.
 *
 * @param place the byte's position among them, in thousandths
 * @returns null if there is none
 */
export function offsetIn(disk: DiskSource, part: DiskPart, place: number): number | null {
  const ranges = rangesOf(disk, part);
  const usedIn = ([from, to]: Range): readonly number[] =>
    [...readBytes(disk, from, to - from)].flatMap((byte, at) => (byte === 0 ? [] : [from + at]));
  const position = (ranges.length * place) / PLACES;
  const first = Math.floor(position);
  for (const range of [...ranges.slice(first), ...ranges.slice(0, first)]) {
    const used = usedIn(range);
    if (used.length > 0) return used[Math.floor(used.length * (position - first))] ?? null;
  }
  return null;
}

function rangesOf(disk: DiskSource, part: DiskPart): readonly Range[] {
  const volumes = volumesOf(disk);
  if (part === "headers") return volumes.slice(0, 1).map(({ intents }) => [BLOCK_BYTES, intents]);
  if (part === "bitmaps") return volumes.map(({ intents, sums }) => [intents, sums]);
  return volumes.flatMap((volume) => {
    const [start, size] = part === "data" ? [volume.data, BLOCK_BYTES] : [volume.sums, SUM_BYTES];
    return writtenIn(disk, volume).map(
      (lba): Range => [start + size * lba, start + size * (lba + 1)],
    );
  });
}
