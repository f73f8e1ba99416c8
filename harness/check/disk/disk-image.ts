/**
 * Reads a host's disk in any state, without writing. This is a second implementation of
 * docs/internals/protocol/disk-format.md and imports nothing from `node/`, so it cannot share a
 * parser bug with the hosts.
 *
 * For each VM, a disk holds a metadata page in two slots, with the host's persisted protocol state.
 * Each volume has a write-intent log, a dirty map, block checksums and data.
 */

import { closeSync, constants, fstatSync, openSync, readSync } from "node:fs";
import { crc32 } from "node:zlib";
import type { Parsed } from "../../record/parse.ts";
import { HarnessError, messageOf } from "../../support/errors.ts";
import {
  type DiskPage,
  type DiskVm,
  type DiskVolume,
  parsePage,
  parseSuperblock,
} from "./disk-json.ts";

/** Where a disk's bytes come from: a file, or a simulator's memory. */
export interface DiskBytes {
  readonly size: number;
  /** Exactly `length` bytes; those past the end are zero. */
  read(offset: number, length: number): Uint8Array;
  /** Whether a range holds only zeros. Unlike `read`, it allocates nothing. */
  isZero?(offset: number, length: number): boolean;
  /** Replaces `read` for the data blocks of a disk at another site. Null: a block of zeros. */
  digestAt?(offset: number): BlockContents | null;
}

export interface BlockContents {
  /** The block, or a hash that stands for it in a comparison. */
  readonly bytes: Buffer;
  /** Given with a hash: the `blockSum` of the block. */
  readonly sum?: number;
}

export const NO_BYTES: DiskBytes = { size: 0, read: (_offset, length) => new Uint8Array(length) };

export type DiskImage =
  /** The first block is all zero: never formatted. */
  | { readonly kind: "blank" }
  | {
      readonly kind: "formatted";
      readonly cluster: string;
      readonly host: string;
      readonly blocksPerExtent: number;
      readonly vms: readonly VmImage[];
    };

export interface VmImage {
  readonly vm: string;
  /** The newest valid metadata page. Null if neither slot is valid: the copy is then untrusted. */
  readonly page: DiskPage | null;
  /** A page slot was written but is not valid. */
  readonly hasCorruptPage: boolean;
  readonly volumes: readonly VolumeImage[];
}

export interface VolumeImage extends DiskVolume {
  /** One bit per extent. */
  readonly intentBits: Bits;
  /** One bit per block. Valid only while the host is standalone (`page.right` is `sole`). */
  readonly dirtyBits: Bits;
}

export interface Bits {
  /** As a host reads it: every bit of a corrupt sector counts as set. */
  has(index: number): boolean;
  /** The bit is set in a sector with a valid checksum. */
  hasIntact(index: number): boolean;
  readonly corruptSectors: number;
}

export const BLOCK_BYTES = 4_096;
const SECTOR_BYTES = 512;
const SECTOR_BITS = 4_032;
const SLOT_HEAD_BYTES = 32;

/** A file on disk as bytes. The caller closes it. */
export interface DiskFile extends DiskBytes {
  close(): void;
}

/** @throws HarnessError BAD_DISK when it cannot be opened or is no file */
export function openDiskFile(path: string): DiskFile {
  const fail = (cause: unknown): HarnessError =>
    badDisk(`cannot read ${path}: ${messageOf(cause)}`, "Name a host's disk file.", cause);
  const guarded = <T>(act: () => T): T => {
    try {
      return act();
    } catch (cause: unknown) {
      throw fail(cause);
    }
  };
  // Without O_NONBLOCK, opening a FIFO would wait for a writer.
  const file = guarded(() => openSync(path, constants.O_RDONLY | constants.O_NONBLOCK));
  const stat = guarded(() => fstatSync(file));
  if (!stat.isFile()) {
    closeSync(file);
    throw fail(new Error("it is not a regular file"));
  }
  return {
    size: stat.size,
    read(offset, length) {
      const bytes = Buffer.alloc(length);
      let done = 0;
      while (done < length) {
        const count = guarded(() => readSync(file, bytes, done, length - done, offset + done));
        if (count === 0) break;
        done += count;
      }
      return bytes;
    },
    close: () => closeSync(file),
  };
}

/** @throws HarnessError BAD_DISK when the superblock is neither blank nor readable */
export function readDisk(disk: DiskBytes): DiskImage {
  const first = readBytes(disk, 0, BLOCK_BYTES);
  if (first.every((byte) => byte === 0)) return { kind: "blank" };
  const slot = readSlot(first, "FLSUPER1");
  if (slot === null) {
    throw badDisk(
      "the superblock's magic, length or checksum is wrong",
      "Check that this is a host's disk file, and that it was copied completely.",
    );
  }
  const superblock = validated(parseSuperblock(slot.json), "superblock");
  const { cluster, host, blocksPerExtent } = superblock;
  const vms = superblock.vms.map((vm) => readVm(disk, vm, blocksPerExtent));
  return { kind: "formatted", cluster, host, blocksPerExtent, vms };
}

/** Bytes of a disk; a source that gives fewer than asked for is padded with zeros. */
export function readBytes(disk: DiskBytes, offset: number, length: number): Buffer {
  const bytes = disk.read(offset, length);
  const view = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (view.length === length) return view;
  const padded = Buffer.alloc(length);
  view.copy(padded, 0, 0, Math.min(length, view.length));
  return padded;
}

export function badDisk(message: string, hint: string, cause?: unknown): HarnessError {
  return new HarnessError("BAD_DISK", message, { hint, cause });
}

function readVm(disk: DiskBytes, vm: DiskVm, blocksPerExtent: number): VmImage {
  const written = vm.page
    .map((offset) => readBytes(disk, offset, vm.pageSize))
    .filter((bytes) => bytes.some((byte) => byte !== 0));
  const slots = written.flatMap((bytes) => readSlot(bytes, "FLPAGE01") ?? []);
  slots.sort((left, right) => (left.sequence < right.sequence ? 1 : -1));
  const [inForce] = slots;
  return {
    vm: vm.vm,
    page: inForce ? validated(parsePage(inForce.json), `metadata page of ${vm.vm}`) : null,
    hasCorruptPage: slots.length < written.length,
    volumes: vm.volumes.map((volume) => ({
      ...volume,
      intentBits: readBits(disk, volume.intents, Math.ceil(volume.blocks / blocksPerExtent)),
      dirtyBits: readBits(disk, volume.dirty, volume.blocks),
    })),
  };
}

/** The record's checksum is valid, so an invalid one is not a torn write. */
function validated<Value>(parsed: Parsed<Value>, record: string): Value {
  if (parsed.ok) return parsed.value;
  const hint = "Compare it with docs/internals/protocol/disk-format.md.";
  throw badDisk(`invalid ${record}: ${parsed.why}`, hint);
}

/** Null: not valid. */
function readSlot(bytes: Buffer, magic: string): { sequence: bigint; json: string } | null {
  if (bytes.toString("latin1", 0, 8) !== magic) return null;
  const length = bytes.readUInt32LE(16);
  if (SLOT_HEAD_BYTES + length > bytes.length) return null;
  const json = bytes.subarray(SLOT_HEAD_BYTES, SLOT_HEAD_BYTES + length);
  if (crc32(json, crc32(bytes.subarray(0, 20))) !== bytes.readUInt32LE(20)) return null;
  return { sequence: bytes.readBigUInt64LE(8), json: json.toString("utf8") };
}

function readBits(disk: DiskBytes, offset: number, count: number): Bits {
  const sectors = Math.ceil(count / SECTOR_BITS);
  const bits = Buffer.alloc(sectors * (SECTOR_BITS / 8));
  const corrupt = new Set<number>();
  const blank = Buffer.alloc(SECTOR_BYTES);
  for (let index = 0; index < sectors; index += 1) {
    const sector = readBytes(disk, offset + index * SECTOR_BYTES, SECTOR_BYTES);
    const target = index * (SECTOR_BITS / 8);
    if (isBitSector(sector, index)) sector.copy(bits, target, 0, SECTOR_BITS / 8);
    else if (!sector.equals(blank)) corrupt.add(index);
  }
  const hasIntact = (index: number): boolean =>
    (((bits[index >> 3] ?? 0) >> (index & 7)) & 1) === 1;
  return {
    has: (index) => hasIntact(index) || corrupt.has(Math.floor(index / SECTOR_BITS)),
    hasIntact,
    corruptSectors: corrupt.size,
  };
}

function isBitSector(sector: Buffer, index: number): boolean {
  return (
    sector.readUInt32LE(504) === index &&
    sector.readUInt32LE(508) === crc32(sector.subarray(0, 508))
  );
}
