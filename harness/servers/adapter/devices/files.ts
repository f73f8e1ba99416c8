/** Lists and reads the files in a server's data folder, for the faults that damage or tear them. */
import { type FileHandle, lstat, open, readdir } from "node:fs/promises";
import { join } from "node:path";

/** The unit that a disk writes atomically. */
export const SECTOR_BYTES = 512;

export interface DataFile {
  /** Relative to the folder. */
  readonly path: string;
  readonly ino: number;
  readonly size: number;
  readonly mtimeMs: number;
}

/**
 * Regular files in the order of their paths. Links are not followed.
 *
 * `withFileTypes` would call lstatSync on fuse2fs, which reports no types. That deadlocks the
 * process that serves the disk.
 */
export async function filesBelow(dir: string, folder = ""): Promise<readonly DataFile[]> {
  const found: DataFile[] = [];
  for (const name of (await readdir(join(dir, folder))).sort()) {
    const path = join(folder, name);
    const stats = await lstat(join(dir, path));
    if (stats.isDirectory()) found.push(...(await filesBelow(dir, path)));
    if (stats.isFile())
      found.push({ path, ino: stats.ino, size: stats.size, mtimeMs: stats.mtimeMs });
  }
  return found;
}

/** Undefined if there is no such file. */
export async function inodeOf(path: string): Promise<number | undefined> {
  return (await lstat(path).catch(() => undefined))?.ino;
}

export async function withFile<Result>(
  path: string,
  flags: "r" | "r+",
  use: (file: FileHandle) => Promise<Result>,
): Promise<Result> {
  const file = await open(path, flags);
  try {
    return await use(file);
  } finally {
    await file.close();
  }
}

export async function readAt(file: FileHandle, from: number, to: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.alloc(to - from), 0, to - from, from);
  return buffer.subarray(0, bytesRead);
}
