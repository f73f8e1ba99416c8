/**
 * A disk backed by a sparse file. Unflushed writes stay in this process's memory, so SIGKILL loses
 * them as power loss empties a disk's cache. The kernel's page cache would survive the process.
 *
 * Reads and writes are synchronous: a call into the page cache takes 2 to 5 µs, and a trip through
 * the thread pool ten times that. Only fdatasync, which waits for the medium, runs off the loop.
 */
import {
  closeSync,
  fdatasync,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  openSync,
  readSync,
  writeSync,
  writevSync,
} from "node:fs";
import { dirname } from "node:path";
import { destaged, type SectorRun } from "../../../core/disk/destage.ts";
import { BLOCK_SIZE, SECTOR_SIZE } from "../../../core/units.ts";
import type { RawDisk } from "../../../ports/disk.ts";
import { codeOf, EndProcess } from "../process/end-process.ts";
import { createWriteCache, type ReadSector } from "./write-cache.ts";

type Done = (error: string | null) => void;

/** Counted since the start. */
export interface FlushFigures {
  /** Calls of `flush`. */
  readonly asked: number;
  /** Flushes of the file that served them. */
  readonly made: number;
}

export interface FileDevice extends RawDisk {
  /** True if nothing is cached and no flush is in progress. */
  readonly isIdle: boolean;
  readonly figures: FlushFigures;
  /** Closes the file. Cached writes are lost. */
  close(): void;
}

/**
 * @param destageSeed selects the sectors that reach the file before a flush and so survive a kill.
 *   If null, none do.
 * @throws EndProcess diskFailed when the file can be neither opened nor created
 */
export function openFileDevice(path: string, destageSeed: number | null): FileDevice {
  return new CachedFile(path, destageSeed);
}

class CachedFile implements FileDevice {
  size: number;
  readonly #path: string;
  readonly #cache = createWriteCache();
  readonly #figures = { asked: 0, made: 0 };
  readonly #destageSeed: number | null;
  readonly #readSector: ReadSector = (offset) => readPadded(this.#file, offset, SECTOR_SIZE);
  #file: number;
  #writes = 0;
  #failure: string | null = null;
  #waiting: Done[] = [];
  #isFlushing = false;
  #isUnflushed = false;

  constructor(path: string, destageSeed: number | null) {
    this.#path = path;
    this.#file = openFile(path);
    this.#destageSeed = destageSeed;
    this.size = fstatSync(this.#file).size;
  }

  get isIdle(): boolean {
    return !this.#isFlushing && this.#waiting.length === 0 && !this.#isUnflushed;
  }

  get figures(): FlushFigures {
    return { ...this.#figures };
  }

  read(offset: number, length: number): Uint8Array {
    // After a failure writes are lost, so the file may hold stale data.
    const code = this.#failure;
    if (code !== null) throw Object.assign(new Error(`the disk has failed: ${code}`), { code });
    const bytes = readPadded(this.#file, offset, length);
    this.#cache.overlay(offset, bytes);
    return bytes;
  }

  write(offset: number, bytes: Uint8Array, isGiven = false): void {
    this.size = Math.max(this.size, offset + bytes.length);
    this.#isUnflushed = true;
    const isBlock = offset % BLOCK_SIZE === 0 && bytes.length === BLOCK_SIZE;
    this.#unlessFailed(() => {
      const runs = this.#earlyRuns(offset, bytes);
      for (const { from, count } of runs) {
        const at = from * SECTOR_SIZE;
        const length = count * SECTOR_SIZE;
        // A full disk or a file size limit causes a short write without an error.
        if (writeSync(this.#file, bytes, at, length, offset + at) !== length)
          throw new Error("SHORT_WRITE");
      }
      // A write that only partly reached the file stays cached, and the flush repeats it whole.
      if (runs[0]?.count === bytes.length / SECTOR_SIZE) this.#cache.drop(offset, bytes.length);
      else if (isGiven && isBlock) this.#cache.borrow(offset, bytes);
      else this.#cache.put(offset, bytes, this.#readSector);
    });
  }

  extend(size: number): void {
    if (size <= this.size) return;
    this.size = size;
    this.#isUnflushed = true;
    this.#unlessFailed(() => ftruncateSync(this.#file, size));
  }

  flush(done: Done): void {
    this.#figures.asked += 1;
    this.#waiting.push(done);
    if (!this.#isFlushing) this.#flushNext();
  }

  reopen(): void {
    const former = this.#file;
    this.#file = openDurably(this.#path);
    closeSync(former);
    this.#cache.clear();
    this.size = fstatSync(this.#file).size;
    this.#failure = null;
    this.#isUnflushed = false;
  }

  close(): void {
    closeSync(this.#file);
  }

  /** The sectors that reach the file before a flush, as a disk cache writes back at any time. */
  #earlyRuns(offset: number, { length }: Uint8Array): readonly SectorRun[] {
    if (this.#destageSeed === null || (offset | length) % SECTOR_SIZE !== 0) return [];
    this.#writes += 1;
    return destaged(this.#destageSeed, this.#writes - 1, length / SECTOR_SIZE);
  }

  #unlessFailed(action: () => void): void {
    try {
      if (this.#failure === null) action();
    } catch (error: unknown) {
      this.#failure = codeOf(error);
    }
  }

  #flushNext(): void {
    this.#isFlushing = true;
    const served = this.#waiting;
    this.#waiting = [];
    this.#figures.made += 1;
    // The cache goes to the kernel at once; later writes belong to the next flush.
    this.#unlessFailed(() => {
      for (const { offset, length, buffers } of this.#cache.runs()) {
        if (writevSync(this.#file, buffers, offset) !== length) throw new Error("SHORT_WRITE");
      }
    });
    this.#cache.clear();
    this.#isUnflushed = false;
    const end = (error: unknown): void => {
      if (error !== null) this.#failure ??= codeOf(error);
      // Writes and flushes issued by these callbacks still join the next flush.
      const failure = this.#failure;
      for (const done of served) done(failure);
      this.#isFlushing = false;
      if (this.#waiting.length > 0) this.#flushNext();
    };
    if (this.#failure === null) fdatasync(this.#file, end);
    else setImmediate(end, null);
  }
}

/** Reads zeros past the end of the file. */
function readPadded(file: number, offset: number, length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let filled = 0; filled < length; ) {
    const count = readSync(file, bytes, filled, length - filled, offset + filled);
    if (count === 0) break;
    filled += count;
  }
  return bytes;
}

function openFile(path: string): number {
  try {
    return openDurably(path);
  } catch (error: unknown) {
    throw new EndProcess("diskFailed", `disk file ${path}: ${codeOf(error)}`, error);
  }
}

/** Syncs the folder even for an existing file: its creator may have been killed before it did. */
function openDurably(path: string): number {
  const file = openOrCreate(path);
  try {
    syncFolder(dirname(path));
    return file;
  } catch (error: unknown) {
    closeSync(file);
    throw error;
  }
}

function openOrCreate(path: string): number {
  try {
    return openSync(path, "r+");
  } catch (error: unknown) {
    if (codeOf(error) !== "ENOENT") throw error;
  }
  return openSync(path, "wx+", 0o600);
}

/** Makes a new name in a folder durable. */
export function syncFolder(path: string): void {
  const folder = openSync(path, "r");
  try {
    fsyncSync(folder);
  } finally {
    closeSync(folder);
  }
}
