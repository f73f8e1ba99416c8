/**
 * The file operations of the agent, the program that the harness starts at each site of an `--ssh`
 * run. The agent makes one temporary folder for the run, and reads and writes no file outside it.
 */
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import {
  appendFileSync,
  closeSync,
  existsSync,
  mkdtempSync,
  openSync,
  readSync,
  rmSync,
  statfsSync,
} from "node:fs";
import { open } from "node:fs/promises";
import { basename, join, resolve } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import { invariant } from "../../../../node/core/invariant.ts";
import { BLOCK_BYTES, openDiskFile } from "../../../check/disk/disk-image.ts";
import { type DiskSummary, summarizeDisk } from "../../../check/disk/disk-summary.ts";
import { HarnessError, messageOf } from "../../../support/errors.ts";
import { trashGuard } from "../../process/guard.ts";
import { FILE_PART_BYTES, type FolderCalls, type Workplace } from "../protocol.ts";

/** `f_type` of tmpfs and of ramfs in statfs(2). */
const IN_MEMORY = [0x01021994, 0x858458f6];
/** By `f_type`. FUSE includes GlusterFS and sshfs. */
const REMOTE_FILE_SYSTEMS = new Map([
  [0x6969, "NFS"],
  [0xff534d42, "SMB"],
  [0xfe534d42, "SMB"],
  [0x00c36400, "CephFS"],
  [0x5346414f, "AFS"],
  [0x6b414653, "AFS"],
  [0x01021997, "9P"],
  [0x0bd00bd0, "Lustre"],
  [0x47504653, "GPFS"],
  [0x65735546, "FUSE"],
]);
/** Enough for a p99, unless the disk is so slow that the time ends first. */
const FLUSHES = { count: 300, withinMs: 3_000, blocks: 64 } as const;

export class Folder {
  #path: string | null = null;

  pathOf(file: string): string {
    invariant(this.#path !== null, "the folder is made before it is used");
    invariant(file === basename(file) && !file.startsWith("."), "a file is named without a folder");
    return join(this.#path, file);
  }

  remove(): void {
    // A process that was just killed may still add a file.
    if (this.#path !== null) rmSync(this.#path, { recursive: true, force: true, maxRetries: 5 });
  }

  calls(): FolderCalls {
    return {
      makeFolder: (parent) => this.#make(parent),
      freeBytes: () => freeBytesOf(this.#path ?? "."),
      append: (file, packed, isProgram) =>
        appendFileSync(this.pathOf(file), gunzipSync(Buffer.from(packed, "base64")), {
          mode: isProgram ? 0o700 : 0o600,
        }),
      read: (file, offset) => readPart(this.pathOf(file), offset),
      remove: (file) => rmSync(this.pathOf(file), { force: true }),
      summarize: (file) => summarize(this.pathOf(file)),
      timeFlushes: () => timeFlushes(this.pathOf("flush-test")),
    };
  }

  /** A login starts in the home folder. The new folder is readable only by its owner. */
  #make(parent: string | null): Workplace {
    invariant(this.#path === null, "an agent has one folder");
    const inside = resolve(parent ?? ".");
    try {
      this.#path = mkdtempSync(join(inside, "faultline-run-"));
    } catch (cause: unknown) {
      const message = `cannot make a folder in ${inside}: ${messageOf(cause)}`;
      const hint = "Add <site>.dir=<folder> to --ssh: one that exists, is writable and has space.";
      throw new HarnessError("SITE_FAILED", message, { hint, cause });
    }
    // Removes the folder even if the agent is killed.
    const [shell = "", ...words] = trashGuard(this.#path);
    spawn(shell, words, { stdio: ["pipe", "ignore", "ignore"], detached: true });
    const { type } = statfsSync(this.#path);
    return {
      folder: this.#path,
      nodePath: process.execPath,
      freeBytes: freeBytesOf(this.#path),
      isInMemory: IN_MEMORY.includes(type),
      remoteFileSystem: REMOTE_FILE_SYSTEMS.get(type),
    };
  }
}

function freeBytesOf(path: string): number {
  const { bavail, bsize } = statfsSync(path);
  return bavail * bsize;
}

function readPart(path: string, offset: number): string | null {
  if (!existsSync(path)) return null;
  const part = Buffer.alloc(FILE_PART_BYTES);
  const file = openSync(path, "r");
  try {
    const length = readSync(file, part, 0, part.length, offset);
    return length === 0 ? null : gzipSync(part.subarray(0, length)).toString("base64");
  } finally {
    closeSync(file);
  }
}

async function summarize(path: string): Promise<DiskSummary | null> {
  if (!existsSync(path)) return null;
  const disk = openDiskFile(path);
  try {
    return await summarizeDisk(disk);
  } finally {
    disk.close();
  }
}

/** Overwrites blocks that exist, as a host mostly does. */
async function timeFlushes(path: string): Promise<readonly number[]> {
  const file = await open(path, "w", 0o600);
  try {
    await file.write(randomBytes(FLUSHES.blocks * BLOCK_BYTES));
    await file.sync();
    const times: number[] = [];
    const end = performance.now() + FLUSHES.withinMs;
    while (times.length < FLUSHES.count && performance.now() < end) {
      const position = (times.length % FLUSHES.blocks) * BLOCK_BYTES;
      await file.write(randomBytes(BLOCK_BYTES), 0, BLOCK_BYTES, position);
      const began = performance.now();
      await file.datasync();
      times.push(performance.now() - began);
    }
    return times;
  } finally {
    await file.close();
  }
}
