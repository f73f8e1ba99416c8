/**
 * Codecs for the binary frames of lockstep, in which the standby runs a copy of the VM. A `log`
 * carries entries (the VM's numbered inputs), and a `machine-part` a piece of a VM snapshot.
 * peer.ts calls them.
 *
 * A `log` has the number of its first entry, and the others follow without gaps. Client data and
 * snapshot parts are views of the received frame.
 */

import { invariant } from "../core/invariant.ts";
import type { Entry, EntryPayload, Segment } from "../core/machine/entry.ts";
import type { BodyOf, PeerFrame } from "../core/pair/contract/frames.ts";
import { countAt, ID_BYTES, idAt, ownBytes, putCount, putId, viewOf, wordOf } from "./bytes.ts";
import { encodeDr, parseCopyRequest } from "./dr.ts";
import { FRAME_TYPE, seal } from "./envelope.ts";
import { type Parsed, refuse } from "./parsed.ts";
import { headOf, openHeaded, vmLengthOf } from "./peer-head.ts";

/** Maximum entries in one `log`. */
export const LOG_ENTRIES_MAX = 256;
/** Maximum payload of one `machine-part`. */
export const PART_BYTES_MAX = 256 * 1024;

const SEED_BYTES = 32;
const COUNT_BYTES = 8;

const LOG = { first: 48, count: 56, zero: 58, vm: 60 } as const;

/** A kind's index is its wire code. */
const KINDS = [
  "boot",
  "input",
  "session",
  "sent-through",
  "tick",
  "seed",
  "digest",
  "wall",
  "dr",
  "checkpoint",
] as const;
const SESSION_WORDS = ["open", "fin", "reset"] as const;
/** Kind and time, which every entry begins with. */
const ENTRY_BYTES = 1 + COUNT_BYTES;
/** Session, position and length, before the bytes of a segment. */
const SEGMENT_BYTES = 2 * COUNT_BYTES + 4;

export function encodeLog(frame: PeerFrame, { entries }: BodyOf<"log">): Uint8Array {
  invariant(entries.length <= LOG_ENTRIES_MAX, "a log frame holds few entries");
  let size = LOG.vm + frame.vm.length;
  for (const entry of entries) size += sizeOf(entry);
  const bytes = openHeaded(FRAME_TYPE.peerLog, frame, size, LOG.vm);
  const first = entries[0]?.i ?? 0;
  putCount(bytes, LOG.first, first);
  bytes.writeUInt16LE(entries.length, LOG.count);
  let at = LOG.vm + frame.vm.length;
  for (const [index, entry] of entries.entries()) {
    invariant(entry.i === first + index, "the log has no gaps");
    bytes[at] = KINDS.indexOf(entry.kind);
    putCount(bytes, at + 1, entry.t);
    putPayload(bytes, at + ENTRY_BYTES, entry);
    at += sizeOf(entry);
  }
  return seal(bytes);
}

function sizeOf(entry: EntryPayload): number {
  switch (entry.kind) {
    case "boot":
      return ENTRY_BYTES + ID_BYTES + COUNT_BYTES + SEED_BYTES;
    case "input": {
      let size = ENTRY_BYTES + 4;
      for (const { bytes } of entry.segments) size += SEGMENT_BYTES + bytes.length;
      return size;
    }
    case "session":
      return ENTRY_BYTES + COUNT_BYTES + 1;
    case "sent-through":
      return ENTRY_BYTES + 2 * COUNT_BYTES;
    case "tick":
      return ENTRY_BYTES;
    case "seed":
      return ENTRY_BYTES + SEED_BYTES;
    case "digest":
      return ENTRY_BYTES + 8;
    case "dr":
      return ENTRY_BYTES + 4 + encodeDr(entry.request).length;
    case "checkpoint":
      return ENTRY_BYTES + 4 + entry.bytes.length;
    case "wall":
      return ENTRY_BYTES + COUNT_BYTES;
  }
}

function putPayload(frame: Buffer, at: number, entry: EntryPayload): void {
  switch (entry.kind) {
    case "boot":
      putId(frame, at, entry.vmBoot.id);
      putCount(frame, at + ID_BYTES, entry.vmBoot.n);
      frame.set(entry.seed, at + ID_BYTES + COUNT_BYTES);
      return;
    case "input":
      putSegments(frame, at, entry.segments);
      return;
    case "session":
      putCount(frame, at, entry.session);
      frame[at + COUNT_BYTES] = SESSION_WORDS.indexOf(entry.what);
      return;
    case "sent-through":
      putCount(frame, at, entry.session);
      putCount(frame, at + COUNT_BYTES, entry.position);
      return;
    case "tick":
      return;
    case "seed":
      frame.set(entry.seed, at);
      return;
    case "digest":
      frame.writeUInt32LE(entry.first, at);
      frame.writeUInt32LE(entry.count, at + 4);
      return;
    case "dr": {
      const request = encodeDr(entry.request);
      frame.set(request, frame.writeUInt32LE(request.length, at));
      return;
    }
    case "checkpoint":
      frame.set(entry.bytes, frame.writeUInt32LE(entry.bytes.length, at));
      return;
    case "wall":
      putCount(frame, at, entry.offset);
      return;
    default:
      entry satisfies never;
  }
}

function putSegments(frame: Buffer, from: number, segments: readonly Segment[]): void {
  frame.writeUInt32LE(segments.length, from);
  let at = from + 4;
  for (const { session, position, bytes } of segments) {
    putCount(frame, at, session);
    putCount(frame, at + COUNT_BYTES, position);
    frame.writeUInt32LE(bytes.length, at + 2 * COUNT_BYTES);
    frame.set(bytes, at + SEGMENT_BYTES);
    at += SEGMENT_BYTES + bytes.length;
  }
}

export function parseLog(frame: Buffer): Parsed<PeerFrame> {
  if (frame.length < LOG.vm) return refuse("a log without its header");
  const count = frame.readUInt16LE(LOG.count);
  if (count > LOG_ENTRIES_MAX) return refuse(`${count} entries in one frame`);
  if (frame.readUInt16LE(LOG.zero) !== 0) return refuse("wrong reserved bits");
  const start = LOG.vm + vmLengthOf(frame);
  if (frame.length < start) return refuse("a log without its name");
  const head = headOf(frame, LOG.vm);
  if (!head.ok) return head;
  const first = countAt(frame, LOG.first);
  if (!Number.isSafeInteger(first + count)) return refuse("wrong field first");
  if (count === 0 && first !== 0) return refuse("the number of an entry that is not there");
  const rest = new EntryReader(frame, start);
  const entries: Entry[] = [];
  try {
    while (entries.length < count) entries.push(rest.entry(first + entries.length));
  } catch (error: unknown) {
    if (error instanceof WrongEntry) return refuse(`wrong entry ${entries.length}`);
    throw error;
  }
  if (rest.at !== frame.length) return refuse("bytes after the last entry");
  return { ok: true, value: { body: { kind: "log", entries }, ...head.value } };
}

class WrongEntry extends Error {}

/** Reads entries in order. Throws WrongEntry if the frame is truncated or invalid. */
class EntryReader {
  at: number;
  readonly #frame: Buffer;

  constructor(frame: Buffer, at: number) {
    this.#frame = frame;
    this.at = at;
  }

  entry(i: number): Entry {
    const kind = this.#word(KINDS);
    return { i, t: this.#count(), ...this.#payload(kind) };
  }

  #payload(kind: EntryPayload["kind"]): EntryPayload {
    switch (kind) {
      case "boot": {
        const id = idAt(this.#frame, this.#take(ID_BYTES));
        return { kind, vmBoot: { id, n: this.#count() }, seed: this.#seed() };
      }
      case "input":
        return { kind, segments: this.#segments() };
      case "session":
        return { kind, session: this.#count(), what: this.#word(SESSION_WORDS) };
      case "sent-through":
        return { kind, session: this.#count(), position: this.#count() };
      case "tick":
        return { kind };
      case "seed":
        return { kind, seed: this.#seed() };
      case "digest":
        return { kind, first: this.#uint32(), count: this.#uint32() };
      case "dr": {
        const parsed = parseCopyRequest(this.#bytes());
        if (!parsed.ok) throw new WrongEntry();
        return { kind, request: parsed.value };
      }
      case "checkpoint":
        return { kind, bytes: this.#bytes() };
      case "wall":
        return { kind, offset: this.#count() };
    }
  }

  #segments(): Segment[] {
    const segments: Segment[] = [];
    for (let left = this.#uint32(); left > 0; left -= 1)
      segments.push({ session: this.#count(), position: this.#count(), bytes: this.#bytes() });
    return segments;
  }

  /** Consumes `size` bytes and returns their offset. */
  #take(size: number): number {
    if (size > this.#frame.length - this.at) throw new WrongEntry();
    this.at += size;
    return this.at - size;
  }

  #word<Word>(words: readonly Word[]): Word {
    const word = wordOf(words, this.#frame.readUInt8(this.#take(1)));
    if (word === null) throw new WrongEntry();
    return word;
  }

  #count(): number {
    const count = countAt(this.#frame, this.#take(COUNT_BYTES));
    if (!Number.isSafeInteger(count)) throw new WrongEntry();
    return count;
  }

  #uint32(): number {
    return this.#frame.readUInt32LE(this.#take(4));
  }

  #bytes(): Uint8Array {
    const length = this.#uint32();
    return viewOf(this.#frame, this.#take(length), length);
  }

  /** Copies the seed, since a 32-byte view would keep the whole frame allocated. */
  #seed(): Uint8Array {
    return ownBytes(this.#frame, this.#take(SEED_BYTES), this.at);
  }
}

const PART = { flags: 48, zero: 49, vm: 52 } as const;
const IS_LAST = 1;

export function encodeMachinePart(
  frame: PeerFrame,
  { bytes: part, isLast }: BodyOf<"machine-part">,
): Uint8Array {
  invariant(part.length <= PART_BYTES_MAX, "a part of a machine fits into its limit");
  const partAt = PART.vm + frame.vm.length;
  const bytes = openHeaded(FRAME_TYPE.peerMachinePart, frame, partAt + part.length, PART.vm);
  bytes[PART.flags] = isLast ? IS_LAST : 0;
  bytes.set(part, partAt);
  return seal(bytes);
}

export function parseMachinePart(frame: Buffer): Parsed<PeerFrame> {
  if (frame.length < PART.vm) return refuse("a part without its header");
  const flags = frame.readUInt8(PART.flags);
  if (flags > IS_LAST || frame.readUIntLE(PART.zero, 3) !== 0) return refuse("wrong reserved bits");
  const partAt = PART.vm + vmLengthOf(frame);
  const length = frame.length - partAt;
  if (length < 0) return refuse("a part without its name");
  if (length > PART_BYTES_MAX) return refuse(`${length} bytes in one part`);
  const head = headOf(frame, PART.vm);
  if (!head.ok) return head;
  // A buffer of its own can move to the machine's thread, where a view would be copied twice more.
  const bytes = ownBytes(frame, partAt, partAt + length);
  const body = { kind: "machine-part", bytes, isLast: flags === IS_LAST } as const;
  return { ok: true, value: { body, ...head.value } };
}
