/**
 * Lets disks at two sites be compared without copying them. A summary holds a disk's metadata as it
 * is, and only hashes of its data blocks. They are computed from the stored bytes, so the audit
 * (the block-by-block comparison) still does not trust the checksums that a host wrote.
 */
import { createHash } from "node:crypto";
import { setImmediate } from "node:timers/promises";
import { blockSum } from "./block-sum.ts";
import { BLOCK_BYTES, type DiskBytes, readBytes, readDisk } from "./disk-image.ts";

/** Plain data. Blocks of zeros are left out. Offsets are in bytes, and contents in base64. */
export interface DiskSummary {
  readonly size: number;
  readonly metadata: readonly (readonly [offset: number, bytes: string])[];
  readonly data: readonly (readonly [offset: number, hash: string, sum: number])[];
}

/** The reader also carries its site's links, so it yields after about a millisecond of work. */
const CHUNK_BYTES = 32 * BLOCK_BYTES;
const ZEROS = Buffer.alloc(BLOCK_BYTES);

export async function summarizeDisk(disk: DiskBytes): Promise<DiskSummary> {
  const isData = dataTestOf(disk);
  const metadata: [number, string][] = [];
  const data: [number, string, number][] = [];
  for (let start = 0; start < disk.size; start += CHUNK_BYTES) {
    const chunk = readBytes(disk, start, CHUNK_BYTES);
    for (let at = 0; at < CHUNK_BYTES; at += BLOCK_BYTES) {
      const block = chunk.subarray(at, at + BLOCK_BYTES);
      if (block.equals(ZEROS)) continue;
      if (isData(start + at))
        data.push([
          start + at,
          createHash("sha256").update(block).digest("base64"),
          blockSum(block),
        ]);
      else metadata.push([start + at, block.toString("base64")]);
    }
    await setImmediate();
  }
  return { size: disk.size, metadata, data };
}

/** A disk for the audit. Its data blocks can be reached only through `digestAt`. */
export function diskOfSummary({ size, metadata, data }: DiskSummary): DiskBytes {
  const blocks = new Map(metadata.map(([offset, bytes]) => [offset, Buffer.from(bytes, "base64")]));
  const digests = new Map(
    data.map(([offset, hash, sum]) => [offset, { bytes: Buffer.from(hash, "base64"), sum }]),
  );
  return {
    size,
    read(offset, length) {
      const first = offset - (offset % BLOCK_BYTES);
      const parts: Buffer[] = [];
      for (let at = first; at < offset + length; at += BLOCK_BYTES)
        parts.push(blocks.get(at) ?? ZEROS);
      return Buffer.concat(parts).subarray(offset - first, offset - first + length);
    },
    digestAt: (offset) => digests.get(offset) ?? null,
  };
}

function dataTestOf(disk: DiskBytes): (offset: number) => boolean {
  try {
    const image = readDisk(disk);
    const volumes = image.kind === "blank" ? [] : image.vms.flatMap((vm) => vm.volumes);
    if (volumes.length === 0) return (offset) => offset > 0;
    return (offset) =>
      volumes.some(({ data, blocks }) => offset >= data && offset < data + BLOCK_BYTES * blocks);
  } catch {
    // All of it is sent, so that the audit meets the same error and reports it.
    return () => false;
  }
}
