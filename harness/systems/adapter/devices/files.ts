/** The files in a node's folder. */
import { type FileHandle, lstat, open, readdir } from "node:fs/promises";
import { join, relative } from "node:path";

/** The unit that a disk writes atomically. */
export const SECTOR_BYTES = 512;

export interface DataFile {
  /** Relative to the folder. */
  readonly path: string;
  readonly ino: number;
  readonly size: number;
  readonly mtimeMs: number;
}

/** Regular files in the order of their paths. Links are not followed. */
export async function filesBelow(dir: string): Promise<readonly DataFile[]> {
  const entries = await readdir(dir, { recursive: true, withFileTypes: true });
  const paths = entries.filter((it) => it.isFile()).map((it) => join(it.parentPath, it.name));
  return Promise.all(
    paths.sort().map(async (path) => {
      const { ino, size, mtimeMs } = await lstat(path);
      return { path: relative(dir, path), ino, size, mtimeMs };
    }),
  );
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
