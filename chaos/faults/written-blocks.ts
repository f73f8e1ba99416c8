/**
 * Locates the written blocks on a host's disk, which the disk faults target. It reads the disk's
 * checksum table, `sums` (docs/internals/protocol/disk-format.md). A `place` is a position among
 * the written blocks, in thousandths.
 */
import * as v from "valibot";
import { blockSum } from "../../harness/check/disk/block-sum.ts";
import {
  BLOCK_BYTES,
  readBytes,
  readDisk,
  type VolumeImage,
} from "../../harness/check/disk/disk-image.ts";
import type { DiskSource, RigWith } from "../../harness/rig/rig.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { wholeNumber } from "../../harness/support/input/quantities.ts";

/** The size of one block's entry in the checksum table. */
export const SUM_BYTES = 16;
export const PLACES = 1_000;

/** Applies `read` to the host's disk as a power loss would leave it now. */
export function lookAt<T>(
  host: string,
  rig: Pick<RigWith<"disks">, "disks">,
  read: (disk: DiskSource) => T,
): T {
  const disks = rig.disks();
  try {
    const disk = disks.find((one) => one.host === host);
    if (disk !== undefined) return read(disk);
    throw new HarnessError("BAD_SCENARIO", `${host} has no disk`, { hint: "Name a host." });
  } finally {
    for (const disk of disks) disk.close();
  }
}

/** Selects a written block by its position among all written blocks, in thousandths. */
export const placeEntry = v.optional(wholeNumber(0, PLACES - 1), 0);
export const PLACE_FLAG = { flag: "--place <0-999>", help: "position in the data" } as const;

/**
 * Offsets of all blocks ever written, ascending within each volume, and rotated to start at
 * `place`.
 */
export function writtenBlocks(disk: DiskSource, place: number): readonly number[] {
  const all = volumesOf(disk).flatMap((volume) =>
    writtenIn(disk, volume).map((lba) => volume.data + BLOCK_BYTES * lba),
  );
  const first = Math.floor((all.length * place) / PLACES);
  return [...all.slice(first), ...all.slice(0, first)];
}

/** Whether a written block differs from its stored checksum. */
export function hasBadBlock(disk: DiskSource): boolean {
  return volumesOf(disk).some((volume) =>
    writtenIn(disk, volume).some((lba) => {
      const stored = readBytes(disk, volume.sums + SUM_BYTES * lba, SUM_BYTES).readUInt32LE(0);
      return stored !== blockSum(readBytes(disk, volume.data + BLOCK_BYTES * lba, BLOCK_BYTES));
    }),
  );
}

/** Addresses of the blocks ever written, ascending. Byte 10 of an entry is its written flag. */
export function writtenIn(disk: DiskSource, { blocks, sums }: VolumeImage): readonly number[] {
  const table = readBytes(disk, sums, SUM_BYTES * blocks);
  const written: number[] = [];
  for (let lba = 0; lba < blocks; lba += 1)
    if (table.readUInt16LE(SUM_BYTES * lba + 10) !== 0) written.push(lba);
  return written;
}

export function volumesOf(disk: DiskSource): readonly VolumeImage[] {
  const image = readDisk(disk);
  return image.kind === "blank" ? [] : image.vms.flatMap(({ volumes }) => volumes);
}
