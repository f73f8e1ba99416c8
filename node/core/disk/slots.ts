/**
 * Encodes and decodes a disk's headers (docs/internals/protocol/disk-format.md).
 *
 * - A slot is a JSON text behind a magic string, a sequence number and a CRC. The superblock and
 *   the metadata page are slots.
 * - The applied record is one sector that names the last durable guest write.
 *
 * The page and the applied record are each stored twice and written in turn, so that a torn write
 * leaves the previous version. Readers decode both and take the `newest`.
 */
import type { RandomId } from "../identity.ts";
import { invariant } from "../invariant.ts";
import { SECTOR_SIZE } from "../units.ts";

/** zlib's CRC-32. `seed` is the checksum of the preceding bytes. */
export type Crc32 = (bytes: Uint8Array, seed?: number) => number;

export interface DiskReader {
  readonly read: (offset: number, length: number) => Uint8Array;
  readonly crc32: Crc32;
}

export const SUPER_MAGIC = "FLSUPER1";
export const PAGE_MAGIC = "FLPAGE01";
const APPLIED_MAGIC = "FLAPPLY1";

const ID_SIZE = 16;
const WORD_SIZE = 4;
const WORD_RANGE = 2 ** 32;

// Offsets of the fields, in bytes. Each CRC covers the fields before it, and a slot's also the
// JSON.
const SEQUENCE_OFFSET = 8;
const SLOT_LENGTH_OFFSET = 16;
const SLOT_CRC_OFFSET = 20;
const HEADER_SIZE = 32;
const APPLIED_BOOT_OFFSET = 16;
const APPLIED_NUMBER_OFFSET = 32;
const APPLIED_CRC_OFFSET = 40;
/** 1 if the file is extended before its blocks are written (file-length.ts). */
export const APPLIED_EXTENDS_OFFSET = 52;

const ENCODER = new TextEncoder();
const DECODER = new TextDecoder();

export interface Slot {
  readonly sequence: number;
  readonly json: string;
}

export interface AppliedSlot {
  readonly sequence: number;
  readonly boot: RandomId;
  readonly number: number;
}

/** @returns only the sectors that the record needs. The rest of the slot is ignored on reading. */
export function encodeSlot(crc32: Crc32, magic: string, slot: Slot, size: number): Uint8Array {
  const body = ENCODER.encode(slot.json);
  const length = HEADER_SIZE + body.length;
  invariant(length <= size, "a record fits its slot");
  const bytes = new Uint8Array(Math.ceil(length / SECTOR_SIZE) * SECTOR_SIZE);
  const view = new DataView(bytes.buffer);
  putAscii(bytes, magic);
  putUint64(view, SEQUENCE_OFFSET, slot.sequence);
  view.setUint32(SLOT_LENGTH_OFFSET, body.length, true);
  view.setUint32(SLOT_CRC_OFFSET, crc32(body, crc32(bytes.subarray(0, SLOT_CRC_OFFSET))), true);
  bytes.set(body, HEADER_SIZE);
  return bytes;
}

/** Returns null if the slot is invalid. */
export function decodeSlot(crc32: Crc32, magic: string, bytes: Uint8Array): Slot | null {
  if (!startsWith(bytes, magic)) return null;
  const view = viewOf(bytes);
  const length = view.getUint32(SLOT_LENGTH_OFFSET, true);
  if (HEADER_SIZE + length > bytes.length) return null;
  const body = bytes.subarray(HEADER_SIZE, HEADER_SIZE + length);
  const crc = crc32(body, crc32(bytes.subarray(0, SLOT_CRC_OFFSET)));
  if (crc !== view.getUint32(SLOT_CRC_OFFSET, true)) return null;
  return { sequence: uint64At(view, SEQUENCE_OFFSET), json: DECODER.decode(body) };
}

/** @param bytes the sector to fill and return. It must have held only applied records. */
export function encodeApplied(
  crc32: Crc32,
  applied: AppliedSlot,
  bytes: Uint8Array = new Uint8Array(SECTOR_SIZE),
): Uint8Array {
  const view = viewOf(bytes);
  putAscii(bytes, APPLIED_MAGIC);
  putUint64(view, SEQUENCE_OFFSET, applied.sequence);
  putId(bytes, APPLIED_BOOT_OFFSET, applied.boot);
  putUint64(view, APPLIED_NUMBER_OFFSET, applied.number);
  view.setUint32(APPLIED_CRC_OFFSET, crc32(bytes.subarray(0, APPLIED_CRC_OFFSET)), true);
  view.setUint8(APPLIED_EXTENDS_OFFSET, 1);
  return bytes;
}

/** Returns null if the record is invalid. */
export function decodeApplied(crc32: Crc32, bytes: Uint8Array): AppliedSlot | null {
  if (!startsWith(bytes, APPLIED_MAGIC)) return null;
  const view = viewOf(bytes);
  const crc = crc32(bytes.subarray(0, APPLIED_CRC_OFFSET));
  if (crc !== view.getUint32(APPLIED_CRC_OFFSET, true)) return null;
  return {
    sequence: uint64At(view, SEQUENCE_OFFSET),
    boot: idAt(bytes, APPLIED_BOOT_OFFSET),
    number: uint64At(view, APPLIED_NUMBER_OFFSET),
  };
}

/** The valid slot with the higher sequence; null when none is valid. */
export function newest<T extends { readonly sequence: number }>(
  slots: readonly (T | null)[],
): T | null {
  let found: T | null = null;
  for (const slot of slots) {
    if (slot !== null && (found === null || slot.sequence > found.sequence)) found = slot;
  }
  return found;
}

/**
 * True if all bytes are zero. Compares 32-bit words for speed, since every boot scans a blank disk
 * or a mostly empty volume.
 */
export function isBlank(bytes: Uint8Array): boolean {
  const { buffer, byteOffset, length } = bytes;
  const words = byteOffset % WORD_SIZE === 0 ? Math.floor(length / WORD_SIZE) : 0;
  const view = new Uint32Array(buffer, words === 0 ? 0 : byteOffset, words);
  for (let index = 0; index < words; index += 1) if (view[index] !== 0) return false;
  for (let offset = WORD_SIZE * words; offset < length; offset += 1)
    if (bytes[offset] !== 0) return false;
  return true;
}

export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

function startsWith(bytes: Uint8Array, magic: string): boolean {
  for (let index = 0; index < magic.length; index += 1) {
    if (bytes[index] !== magic.charCodeAt(index)) return false;
  }
  return true;
}

/** Unsigned 64-bit integer below 2^53. */
function putUint64(view: DataView, offset: number, value: number): void {
  view.setUint32(offset, value % WORD_RANGE, true);
  view.setUint32(offset + 4, Math.floor(value / WORD_RANGE), true);
}

function uint64At(view: DataView, offset: number): number {
  return view.getUint32(offset, true) + view.getUint32(offset + 4, true) * WORD_RANGE;
}

function putAscii(bytes: Uint8Array, text: string): void {
  for (let index = 0; index < text.length; index += 1) bytes[index] = text.charCodeAt(index);
}

function putId(bytes: Uint8Array, offset: number, id: RandomId): void {
  invariant(id.length === 2 * ID_SIZE, "a random id has 32 hexadecimal digits");
  for (let index = 0; index < ID_SIZE; index += 1) {
    bytes[offset + index] = 16 * digitAt(id, 2 * index) + digitAt(id, 2 * index + 1);
  }
}

function digitAt(id: RandomId, index: number): number {
  const code = id.charCodeAt(index);
  if (code >= 0x30 && code <= 0x39) return code - 0x30;
  invariant(code >= 0x61 && code <= 0x66, "a random id has hexadecimal digits");
  return code - 0x61 + 10;
}

const HEX = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"));

function idAt(bytes: Uint8Array, offset: number): RandomId {
  let id = "";
  for (let index = offset; index < offset + ID_SIZE; index += 1) id += HEX[bytes[index] ?? 0];
  return id;
}
