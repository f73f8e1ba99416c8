/**
 * Damages one sector in a chosen part of a host's disk (docs/internals/protocol/disk-format.md).
 * `rot-disk` does so while the host runs, and `damage-disk` while it is stopped. The result is a
 * `Proof`, whose `hasBitten` says that the bytes changed.
 */
import { BLOCK_BYTES, readBytes } from "../../harness/check/disk/disk-image.ts";
import type { DiskSource, RigWith } from "../../harness/rig/rig.ts";
import { unreachable } from "../../harness/support/errors.ts";
import type { Proof } from "./fault.ts";
import { lookAt, PLACES, SUM_BYTES, volumesOf, writtenIn } from "./written-blocks.ts";

/**
 * `headers` are the host's persisted protocol state: the metadata pages and the applied record.
 * `bitmaps` are the write-intent log (`intents`) and the map of blocks to resync (`dirty-map`)
 * together.
 */
export const DISK_PARTS = [
  "headers",
  "bitmaps",
  "checksums",
  "data",
  "intents",
  "dirty-map",
  "superblock",
] as const;
type DiskPart = (typeof DISK_PARTS)[number];
export const PART_FLAG = { flag: "--part <name>", help: DISK_PARTS.join(", ") } as const;

/** `flip` changes one bit, `zero` erases a sector and `garble` changes every byte of one. */
export const SECTOR_DAMAGES = ["flip", "zero", "garble"] as const;
export const SECTOR_BYTES = 512;

export interface Damage {
  readonly how: (typeof SECTOR_DAMAGES)[number] | "truncate";
  readonly part: DiskPart;
  /** The position among the part's used bytes, in thousandths. */
  readonly place: number;
}

export interface DamageProof extends Proof {
  /** Offsets of bytes that changed, one in each damaged place. */
  readonly offsets: readonly number[];
}

export async function damagePart(
  host: string,
  { how, part, place }: Damage,
  rig: RigWith<"disks">,
): Promise<DamageProof> {
  const offset = lookAt(host, rig, (disk) => {
    // An empty bitmap has nothing to erase, but it can be garbled.
    const unused = how === "garble" ? rangesOf(disk, part)[0]?.[0] : undefined;
    return usedOffsetIn(disk, part, place) ?? unused ?? null;
  });
  if (offset === null)
    return { hasBitten: false, why: `${host} has not written any ${part}`, offsets: [] };
  const sector = offset - (offset % SECTOR_BYTES);
  const read = (): Buffer =>
    lookAt(host, rig, (disk) => {
      const length = Math.min(SECTOR_BYTES, Math.max(0, disk.size - sector));
      return Buffer.from(disk.read(sector, length));
    });
  const before = read();
  if (how === "flip") await rig.rotDisk(host, [offset]);
  else if (how === "garble") await rig.rotDisk(host, offsetsOfSector(sector));
  else if (how === "zero") await rig.eraseDisk(host, { offset: sector, length: SECTOR_BYTES });
  else await rig.eraseDisk(host, { offset, length: null });
  const hasBitten = !before.equals(read());
  const outcome = hasBitten ? "changed" : "did not change";
  return {
    hasBitten,
    why: `${how} at byte ${offset} ${outcome} the ${part} of ${host}`,
    offsets: hasBitten ? [offset] : [],
  };
}

function offsetsOfSector(sector: number): readonly number[] {
  return Array.from({ length: SECTOR_BYTES }, (_, index) => sector + index);
}

type Range = readonly [from: number, to: number];

/** Selects a byte that is not zero, since most of a disk is unused. Null if the part has none. */
function usedOffsetIn(disk: DiskSource, part: DiskPart, place: number): number | null {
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
  const ofWrittenBlocks = (table: "data" | "sums", size: number): readonly Range[] =>
    volumes.flatMap((volume) =>
      writtenIn(disk, volume).map((lba): Range => {
        const from = volume[table] + size * lba;
        return [from, from + size];
      }),
    );
  switch (part) {
    case "superblock":
      return [[0, BLOCK_BYTES]];
    case "headers":
      return volumes.slice(0, 1).map(({ intents }) => [BLOCK_BYTES, intents]);
    case "bitmaps":
      return volumes.map(({ intents, sums }) => [intents, sums]);
    case "intents":
      return volumes.map(({ intents, dirty }) => [intents, dirty]);
    case "dirty-map":
      return volumes.map(({ dirty, sums }) => [dirty, sums]);
    case "checksums":
      return ofWrittenBlocks("sums", SUM_BYTES);
    case "data":
      return ofWrittenBlocks("data", BLOCK_BYTES);
    default:
      return unreachable(part);
  }
}
