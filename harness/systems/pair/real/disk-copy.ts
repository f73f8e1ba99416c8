/**
 * Copies and compares sparse disk files, preserving their holes. real-hardware.ts uses it to take
 * and restore snapshots of a host's disk.
 */
import { type FileHandle, open } from "node:fs/promises";
import { execa } from "execa";
import { writtenChunks } from "../../../check/disk/block-compare.ts";
import { openDiskFile, readDisk } from "../../../check/disk/disk-image.ts";

const BLOCK = 4_096;
const CHUNK = 256 * BLOCK;
const LARGE_HOLE = 8 * CHUNK;
/** Only the disk of a native guest, such as PostgreSQL, is larger. It has one volume. */
const LARGE_FILE = 2 ** 31;
const ZEROS = Buffer.alloc(BLOCK);

/** Copies a file, storing blocks of zeros as holes. Overwrites the target. */
export async function copySparse(from: string, to: string): Promise<void> {
  const source = await open(from, "r");
  try {
    const target = await open(to, "w", 0o600);
    try {
      const { size, blocks } = await source.stat();
      if (size - 512 * blocks > LARGE_HOLE && (await copyBySeeking(from, to))) return;
      await target.truncate(size);
      for (let at = 0; at < size; at += CHUNK) {
        const chunk = await readChunk(source, at);
        for (const { start, end } of runsOf(chunk)) {
          await target.write(chunk, start, end - start, at + start);
        }
      }
    } finally {
      await target.close();
    }
  } finally {
    await source.close();
  }
}

/**
 * A host is paused while its disk is copied, and reading through a large hole takes long enough to
 * cause a failover. GNU cp can seek over holes, which Node cannot. False if that did not work.
 */
async function copyBySeeking(from: string, to: string): Promise<boolean> {
  const { failed } = await execa("cp", ["--sparse=always", "--", from, to], { reject: false });
  return !failed;
}

/** Counts the differing 4 KiB blocks. Bytes past the end are zeros, and null is an empty file. */
export async function countDifferent(left: string | null, right: string | null): Promise<number> {
  const files = await Promise.all(
    [left, right].map(async (path) => (path === null ? null : open(path, "r"))),
  );
  try {
    const sizes = await Promise.all(files.map(async (file) => (await file?.stat())?.size ?? 0));
    let count = 0;
    const used = [left, right].flatMap((path) => (path === null ? [] : usedRanges(path)));
    for (let at = 0; at < Math.max(...sizes); at += CHUNK) {
      if (!used.some(([from, to]) => from < at + CHUNK && to > at)) continue;
      const [one = ZEROS, other = ZEROS] = await Promise.all(
        files.map((file) => readChunk(file, at)),
      );
      for (let start = 0; start < CHUNK; start += BLOCK) {
        const end = start + BLOCK;
        if (!blockOf(one, start, end).equals(blockOf(other, start, end))) count += 1;
      }
    }
    return count;
  } finally {
    await Promise.all(files.map(async (file) => file?.close()));
  }
}

/** Byte ranges outside which a host's disk is unwritten. All of any other file. */
function usedRanges(path: string): readonly (readonly [from: number, to: number])[] {
  const disk = openDiskFile(path);
  try {
    const image = disk.size > LARGE_FILE ? readDisk(disk) : null;
    const volume = image?.kind === "formatted" ? image.vms[0]?.volumes[0] : undefined;
    if (volume === undefined) return [[0, disk.size]];
    const { data } = volume;
    const written = Array.from(
      writtenChunks(disk, volume),
      ({ first, count }) => [data + BLOCK * first, data + BLOCK * (first + count)] as const,
    );
    return [[0, data], ...written];
  } catch {
    return [[0, disk.size]];
  } finally {
    disk.close();
  }
}

function blockOf(chunk: Buffer, start: number, end: number): Buffer {
  const part = chunk.subarray(start, end);
  return part.length === BLOCK ? part : Buffer.concat([part, ZEROS], BLOCK);
}

/** Shorter at the end of the file. */
async function readChunk(file: FileHandle | null, at: number): Promise<Buffer> {
  if (file === null) return Buffer.alloc(0);
  const chunk = Buffer.alloc(CHUNK);
  let filled = 0;
  while (filled < CHUNK) {
    const { bytesRead } = await file.read(chunk, filled, CHUNK - filled, at + filled);
    if (bytesRead === 0) break;
    filled += bytesRead;
  }
  return chunk.subarray(0, filled);
}

/** Yields the ranges of blocks that are not all zeros. */
function* runsOf(chunk: Buffer): Generator<{ readonly start: number; readonly end: number }> {
  let start: number | null = null;
  for (let at = 0; at < chunk.length; at += BLOCK) {
    const end = Math.min(at + BLOCK, chunk.length);
    const isEmpty = chunk.subarray(at, end).equals(ZEROS.subarray(0, end - at));
    if (isEmpty && start !== null) yield { start, end: at };
    if (isEmpty) start = null;
    else start ??= at;
  }
  if (start !== null) yield { start, end: chunk.length };
}
