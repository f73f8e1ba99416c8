/** Reads a host's disk file for the comparison of replicas, and corrupts it for disk faults. */
import { closeSync, fstatSync, ftruncateSync, openSync, readSync, writeSync } from "node:fs";
import type { DiskSource } from "../../rig/rig.ts";
import { HarnessError, messageOf } from "../../support/errors.ts";

const ZEROS = Buffer.alloc(65_536);
const SCRATCH = Buffer.alloc(ZEROS.length);

/**
 * A host's disk file, read for the audit.
 *
 * @throws HarnessError BAD_DISK when it cannot be opened
 */
export function openFileDisk(host: string, path: string): DiskSource {
  let file: number;
  try {
    file = openSync(path, "r");
  } catch (cause: unknown) {
    throw new HarnessError("BAD_DISK", `disk of host ${host}: ${messageOf(cause)}`, {
      hint: `Read ${host}.log in the run folder: the host may never have opened its disk.`,
      cause,
    });
  }
  let isOpen = true;
  return {
    host,
    size: fstatSync(file).size,
    read(offset, length) {
      const bytes = new Uint8Array(length);
      let filled = 0;
      while (filled < length) {
        const count = readSync(file, bytes, filled, length - filled, offset + filled);
        if (count === 0) break;
        filled += count;
      }
      return bytes;
    },
    isZero(offset, length) {
      for (let done = 0; done < length; ) {
        const wanted = Math.min(SCRATCH.length, length - done);
        const count = readSync(file, SCRATCH, 0, wanted, offset + done);
        if (count === 0) break;
        if (SCRATCH.compare(ZEROS, 0, count, 0, count) !== 0) return false;
        done += count;
      }
      return true;
    },
    close() {
      if (isOpen) closeSync(file);
      isOpen = false;
    },
  };
}

/** Flips a bit at each offset of a disk file, even while its host has it open. */
export function flipBits(path: string, offsets: readonly number[]): void {
  const file = openSync(path, "r+");
  try {
    const byte = new Uint8Array(1);
    for (const offset of offsets) {
      readSync(file, byte, 0, 1, offset);
      byte[0] = withNextFlip(byte[0] ?? 0);
      writeSync(file, byte, 0, 1, offset);
    }
  } finally {
    closeSync(file);
  }
}

/** Zeroes `length` bytes of a disk file, or truncates it at `offset` for null. */
export function eraseRange(path: string, offset: number, length: number | null): void {
  const file = openSync(path, "r+");
  try {
    if (length === null) ftruncateSync(file, offset);
    else writeSync(file, new Uint8Array(length), 0, length, offset);
  } finally {
    closeSync(file);
  }
}

/** The byte's successor in Gray code, so that a second corruption does not undo the first. */
function withNextFlip(byte: number): number {
  let ones = 0;
  for (let left = byte; left !== 0; left &= left - 1) ones += 1;
  if (ones % 2 === 0) return byte ^ 1;
  const lowest = byte & -byte;
  return byte ^ (lowest === 0x80 ? 0x80 : lowest << 1);
}

/** An empty disk. */
export function blankDisk(host: string): DiskSource {
  return {
    host,
    size: 0,
    read: (_offset, length) => new Uint8Array(length),
    close: () => undefined,
  };
}
