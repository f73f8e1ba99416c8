/**
 * Tears unflushed appends at a power loss. ext4 alone nearly always drops them whole, since it
 * records a file's size after its data. A machine that was writing back keeps a part. So the ends
 * of the files are read from the page cache before the cut, and a part is put back after it.
 *
 * The part is a prefix that ends at one of the earlier half of the tail's sector boundaries. A tail
 * that came back almost whole would hide a missing fsync. A file never gets zeros or stale bytes at
 * its end, which neither ext4 nor XFS would leave by default.
 */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Random } from "../../../workload/random/forked-random.ts";
import { type DataFile, filesBelow, inodeOf, readAt, SECTOR_BYTES, withFile } from "./files.ts";

/** Linux writes dirty pages back after this long, and commits changes of folders sooner. */
export const WRITEBACK_MS = 30_000;
/** A longer unflushed tail is lost whole. */
const TAIL_BYTES = 256 * 1_024;

export interface CachedFile extends DataFile {
  readonly tail: Buffer;
}

/** The files that changed recently, as the dead server last saw them. */
export async function cachedFiles(dir: string): Promise<readonly CachedFile[]> {
  const cached: CachedFile[] = [];
  for (const it of await filesBelow(dir)) {
    if (it.mtimeMs < Date.now() - WRITEBACK_MS) continue;
    const from = Math.max(0, it.size - TAIL_BYTES);
    const tail = await withFile(join(dir, it.path), "r", (file) => readAt(file, from, it.size));
    cached.push({ ...it, tail });
  }
  return cached;
}

/** Call it on the recovered file system. Says what it did, if anything. */
export async function tearTail(
  dir: string,
  { path, ino, size, tail }: CachedFile,
  random: Random,
): Promise<string | null> {
  if ((await inodeOf(join(dir, path))) !== ino) return null;
  return withFile(join(dir, path), "r", async (file) => {
    const from = size - tail.length;
    const durable = (await file.stat()).size;
    const first = Math.floor(durable / SECTOR_BYTES) + 1;
    const boundaries = Math.ceil(size / SECTOR_BYTES) - first;
    if (durable < from || boundaries < 1) return null;
    const end = (first + random.below(Math.ceil(boundaries / 2))) * SECTOR_BYTES;
    const kept = tail.subarray(durable - from, end - from);
    const isAppend = (await readAt(file, from, durable)).equals(tail.subarray(0, durable - from));
    if (!isAppend || kept.every((byte) => byte === 0)) return null;
    await writeFile(join(dir, path), kept, { flag: "a", flush: true });
    return `kept ${kept.length} of ${size - durable} unsynced bytes of ${path}`;
  });
}
