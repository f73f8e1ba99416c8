/**
 * Takes all free space of a mounted file system. The space goes to a file without a name, which no
 * service can see or delete, and which is freed when this process ends.
 */
import { type FileHandle, open, rm, statfs } from "node:fs/promises";
import { join } from "node:path";
import { execa } from "execa";
import { pause } from "../../../bed/process/deadline.ts";
import { filesBelow } from "../../../servers/adapter/devices/files.ts";

const BLOCK = Buffer.alloc(4_096, 1);
/** `fallocate` leaves a few blocks at most. If this many writes succeed, it has not worked. */
const BLOCKS_MAX = 4_096;
/** Longer than the time between two requests at the lowest rate that a run chooses. */
const QUIET_MS = 1_500;
/** A block lasts this long at 140 bytes a second. A slower writer may not notice the fault. */
const GROWTH_MAX_MS = 30_000;

export interface Filler {
  /** A write of one more block failed with ENOSPC. */
  readonly isFull: boolean;
  /** Idempotent. */
  free(): Promise<void>;
}

/** Makes every write so far durable. @param path the PATH of the tools */
export async function syncFileSystem(folder: string, path: string): Promise<void> {
  await execa("sync", ["-f", folder], { env: { PATH: path } });
}

async function appendUntilFull(file: FileHandle): Promise<boolean> {
  const { size } = await file.stat();
  const end = Math.ceil(size / BLOCK.length) * BLOCK.length;
  try {
    // Far from the end, where `fallocate` may have left blocks that the size does not cover.
    for (let count = 0; count < BLOCKS_MAX; count += 1)
      await file.write(BLOCK, 0, BLOCK.length, 2 * end + count * BLOCK.length);
    return false;
  } catch (error: unknown) {
    if ((error as NodeJS.ErrnoException).code === "ENOSPC") return true;
    throw error;
  }
}

/** @param path the PATH of the tools */
export async function fill(folder: string, path: string): Promise<Filler> {
  const name = join(folder, ".faultline-filler");
  const file = await open(name, "wx");
  try {
    await rm(name);
    // Blocks of deleted files become free at the next commit, which would be during the fault.
    await syncFileSystem(folder, path);
    const { blocks, bsize } = await statfs(folder);
    const words = ["--length", String(blocks * bsize), `/proc/${process.pid}/fd/${file.fd}`];
    // It fails when the space has run out, and keeps what it has allocated.
    await execa("fallocate", words, { env: { PATH: path }, reject: false });
    return { isFull: await appendUntilFull(file), free: () => file.close() };
  } catch (error: unknown) {
    await file.close();
    throw error;
  }
}

/** On a full disk, appends still succeed until they have used up the last block of their file. */
export async function untilFilesStopGrowing(
  folders: readonly string[],
  isAborted: () => boolean,
): Promise<void> {
  const deadline = performance.now() + GROWTH_MAX_MS;
  // A file may be deleted while it is listed. The sizes then count as changed.
  const measure = (): Promise<number> =>
    Promise.all(folders.map((folder) => filesBelow(folder))).then(
      (lists) => lists.flat().reduce((sum, { size }) => sum + size, 0),
      () => Number.NaN,
    );
  let before = await measure();
  while (performance.now() < deadline && !isAborted()) {
    await pause(QUIET_MS);
    const after = await measure();
    if (after <= before) return;
    before = after;
  }
}
