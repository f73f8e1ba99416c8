/**
 * Fields of binary headers: little-endian integers, 16-byte ids, and ASCII names whose length is
 * stored separately.
 */
import type { RandomId } from "../core/identity.ts";
import { BLOCK_SIZE } from "../core/units.ts";
import { name as nameCheck } from "./checks.ts";
import { type Parsed, refuse } from "./parsed.ts";

export const ID_BYTES = 16;
const WORD = 2 ** 32;

/**
 * The ids and names last seen. Nearly every frame repeats them, and comparing a few bytes is much
 * cheaper than a native string conversion.
 */
interface Known {
  readonly text: string;
  readonly bytes: Uint8Array;
}
const KNOWN_MAX = 8;
const ids: Known[] = [];
const names: Known[] = [];

function remember(known: Known[], text: string, bytes: Uint8Array): void {
  if (known.unshift({ text, bytes: new Uint8Array(bytes) }) > KNOWN_MAX) known.pop();
}

function recall(known: readonly Known[], frame: Buffer, at: number, length: number): string | null {
  for (const { text, bytes } of known) {
    if (bytes.length !== length) continue;
    let same = 0;
    while (same < length && bytes[same] === frame[at + same]) same += 1;
    if (same === length) return text;
  }
  return null;
}

/** Ids are lower-case hexadecimal. */
const nibble = (code: number): number => (code & 15) + (code >> 6) * 9;

export function putId(frame: Buffer, at: number, id: RandomId): void {
  for (let index = 0; index < ID_BYTES; index += 1) {
    frame[at + index] =
      nibble(id.charCodeAt(2 * index)) * 16 + nibble(id.charCodeAt(2 * index + 1));
  }
}

export function idAt(frame: Buffer, at: number): RandomId {
  const known = recall(ids, frame, at, ID_BYTES);
  if (known !== null) return known;
  const id = frame.toString("hex", at, at + ID_BYTES);
  remember(ids, id, frame.subarray(at, at + ID_BYTES));
  return id;
}

export function putName(frame: Buffer, at: number, name: string): void {
  for (let index = 0; index < name.length; index += 1) frame[at + index] = name.charCodeAt(index);
}

/** Unsigned 64-bit integer below 2^53. */
export function putCount(frame: Buffer, at: number, value: number): void {
  frame.writeUInt32LE(value % WORD, at);
  frame.writeUInt32LE(Math.floor(value / WORD), at + 4);
}

/** The result is not a safe integer if the stored value is 2^53 or more. */
export function countAt(frame: Buffer, at: number): number {
  return frame.readUInt32LE(at) + frame.readUInt32LE(at + 4) * WORD;
}

/** The name of the first field that is not a safe integer, or null. */
export function firstUnsafe(fields: Readonly<Record<string, number>>): string | null {
  return Object.keys(fields).find((field) => !Number.isSafeInteger(fields[field])) ?? null;
}

export function nameAt(frame: Buffer, at: number, length: number): Parsed<string> {
  const known = recall(names, frame, at, length);
  if (known !== null) return { ok: true, value: known };
  const text = frame.toString("latin1", at, at + length);
  if (nameCheck(text) !== null) return refuse("wrong name");
  remember(names, text, frame.subarray(at, at + length));
  return { ok: true, value: text };
}

/** Decodes a code byte. Returns null for an unknown code. */
export function wordOf<Word>(words: readonly Word[], code: number): Word | null {
  return words[code] ?? null;
}

/** A view inside a frame, by default of one block. */
export function viewOf(frame: Buffer, from: number, length = BLOCK_SIZE): Uint8Array {
  return new Uint8Array(frame.buffer, frame.byteOffset + from, length);
}

/** Copies a block into a slab (`Buffer.poolSize`), for a block that outlives its frame. */
export function ownBlock(frame: Buffer, from: number): Uint8Array {
  const own = Buffer.allocUnsafe(BLOCK_SIZE);
  frame.copy(own, 0, from, from + BLOCK_SIZE);
  return new Uint8Array(own.buffer, own.byteOffset, BLOCK_SIZE);
}

/** A copy with a buffer of its own: a message from a socket is a view of a larger one. */
export function ownBytes(frame: Buffer, from: number, to = frame.length): Uint8Array {
  return new Uint8Array(frame.subarray(from, to));
}
