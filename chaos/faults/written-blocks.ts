/** Locates the written blocks on a host's disk, which the disk faults target. */
import * as v from "valibot";
import {
  BLOCK_BYTES,
  readBytes,
  readDisk,
  type VolumeImage,
} from "../../harness/check/disk/disk-image.ts";
import type { DiskSource, RigWith } from "../../harness/rig/rig.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { wholeNumber } from "../../harness/support/input/quantities.ts";

const SUM_BYTES = 16;
const PLACES = 1_000;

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
  const all = volumesOf(disk).flatMap(({ blocks, sums, data }) => {
    const table = readBytes(disk, sums, SUM_BYTES * blocks);
    return Array.from({ length: blocks }, (_, lba) => lba)
      .filter((lba) => table.readUInt16LE(SUM_BYTES * lba + 10) !== 0)
      .map((lba) => data + BLOCK_BYTES * lba);
  });
  const first = Math.floor((all.length * place) / PLACES);
  return [...all.slice(first), ...all.slice(0, first)];
}

function volumesOf(disk: DiskSource): readonly VolumeImage[] {
  const image = readDisk(disk);
  return image.kind === "blank" ? [] : image.vms.flatMap(({ volumes }) => volumes);
}
