/**
 * Codecs for the frames between two hosts that carry disk blocks: `write` (a mirrored guest write),
 * `copy` (resync) and `fetched` (the reply to a request for one block). peer.ts calls them.
 *
 * Each has the common header (peer-head.ts), its own fields, the VM's name, and then the blocks. A
 * block that goes straight to disk is a view of the received frame, since it is too short-lived to
 * need a copy.
 */

import { sumOfBlock } from "../core/block-sum.ts";
import {
  type BodyOf,
  COPY_MAX,
  type CopiedBlock,
  type PeerFrame,
} from "../core/pair/contract/frames.ts";
import { BLOCK_SIZE, ZERO_BLOCK_SUM } from "../core/units.ts";
import { countAt, firstUnsafe, ownBlock, putCount, viewOf } from "./bytes.ts";
import { FRAME_TYPE, seal } from "./envelope.ts";
import { type Parsed, refuse } from "./parsed.ts";
import { type Head, headOf, openHeaded, vmLengthOf } from "./peer-head.ts";

const WRITE = {
  write: 48,
  epoch: 56,
  cause: 64,
  lba: 72,
  volume: 76,
  flags: 78,
  sum: 80,
  vm: 84,
} as const;
/** The next frame of the stream is another write of this epoch. */
const IS_MORE_DUE = 1;

export function encodeWrite(frame: PeerFrame, { write, isMoreDue }: BodyOf<"write">): Uint8Array {
  const size = WRITE.vm + frame.vm.length + write.data.length;
  const bytes = openHeaded(FRAME_TYPE.peerWrite, frame, size, WRITE.vm);
  putCount(bytes, WRITE.write, write.number);
  putCount(bytes, WRITE.epoch, write.epoch);
  putCount(bytes, WRITE.cause, write.cause);
  bytes.writeUInt32LE(write.lba, WRITE.lba);
  bytes.writeUInt16LE(write.volume, WRITE.volume);
  bytes.writeUInt16LE(isMoreDue ? IS_MORE_DUE : 0, WRITE.flags);
  bytes.writeUInt32LE(write.sum, WRITE.sum);
  bytes.set(write.data, WRITE.vm + frame.vm.length);
  return seal(bytes);
}

export function parseWrite(frame: Buffer): Parsed<PeerFrame> {
  if (frame.length < WRITE.vm) return refuse("a write without its header");
  const dataAt = WRITE.vm + vmLengthOf(frame);
  if (frame.length !== dataAt + BLOCK_SIZE) return refuse(`a write of ${frame.length} bytes`);
  const flags = frame.readUInt16LE(WRITE.flags);
  if (flags > IS_MORE_DUE) return refuse("wrong reserved bits");
  const head = headOf(frame, WRITE.vm);
  if (!head.ok) return head;
  const counts = {
    write: countAt(frame, WRITE.write),
    epoch: countAt(frame, WRITE.epoch),
    cause: countAt(frame, WRITE.cause),
  };
  const unsafe = firstUnsafe(counts);
  if (unsafe !== null) return refuse(`wrong field ${unsafe}`);
  const data = viewOf(frame, dataAt);
  const sum = frame.readUInt32LE(WRITE.sum);
  if (sumOfBlock(data) !== sum) return refuse("the block is not the one that was summed");
  const write = {
    number: counts.write,
    epoch: counts.epoch,
    cause: counts.cause,
    volume: frame.readUInt16LE(WRITE.volume),
    lba: frame.readUInt32LE(WRITE.lba),
    data,
    sum,
  };
  const body = { kind: "write", write, isMoreDue: flags === IS_MORE_DUE } as const;
  const { vm, session, number, from } = head.value;
  return { ok: true, value: { vm, session, number, from, body } };
}

const COPY = { volume: 48, count: 50, flags: 51, vm: 52 } as const;
/** The header of each block: address and checksum. */
const ENTRY_BYTES = 8;

export function encodeCopy(
  frame: PeerFrame,
  { volume, blocks }: Omit<Blocks, "head">,
  type: number = FRAME_TYPE.peerCopy,
): Uint8Array {
  const size = COPY.vm + frame.vm.length + blocks.length * (ENTRY_BYTES + BLOCK_SIZE);
  const bytes = openHeaded(type, frame, size, COPY.vm);
  bytes.writeUInt16LE(volume, COPY.volume);
  bytes[COPY.count] = blocks.length;
  let at = COPY.vm + frame.vm.length;
  for (const { lba, sum, data } of blocks) {
    bytes.writeUInt32LE(lba, at);
    bytes.writeUInt32LE(sum, at + 4);
    bytes.set(data, at + ENTRY_BYTES);
    at += ENTRY_BYTES + BLOCK_SIZE;
  }
  return seal(bytes);
}

export function parseCopy(frame: Buffer): Parsed<PeerFrame> {
  const parsed = parseBlocks(frame, viewOf);
  if (!parsed.ok) return parsed;
  const { head, volume, blocks } = parsed.value;
  if (frame.readUInt8(COPY.flags) !== 0) return refuse("wrong reserved bits");
  return { ok: true, value: { body: { kind: "copy", volume, blocks }, ...head } };
}

interface Blocks {
  readonly head: Head;
  readonly volume: number;
  readonly blocks: readonly CopiedBlock[];
}

function parseBlocks(
  frame: Buffer,
  take: (frame: Buffer, from: number) => Uint8Array,
): Parsed<Blocks> {
  if (frame.length < COPY.vm) return refuse("blocks without their header");
  const count = frame.readUInt8(COPY.count);
  if (count > COPY_MAX) return refuse(`${count} blocks in one frame`);
  const start = COPY.vm + vmLengthOf(frame);
  if (frame.length !== start + count * (ENTRY_BYTES + BLOCK_SIZE))
    return refuse(`${count} blocks in ${frame.length} bytes`);
  const head = headOf(frame, COPY.vm);
  if (!head.ok) return head;
  const blocks: CopiedBlock[] = [];
  for (let at = start; at < frame.length; at += ENTRY_BYTES + BLOCK_SIZE) {
    const sum = frame.readUInt32LE(at + 4);
    const data = take(frame, at + ENTRY_BYTES);
    if (sumOfBlock(data) !== sum) return refuse("a block is not the one that was summed");
    blocks.push({ lba: frame.readUInt32LE(at), sum, data });
  }
  return {
    ok: true,
    value: { head: head.value, volume: frame.readUInt16LE(COPY.volume), blocks },
  };
}

/** Flag of a `fetched` without a block: its only entry carries the address, and zeros. */
const IS_MISSING = 1;

export function encodeFetched(frame: PeerFrame, body: BodyOf<"fetched">): Uint8Array {
  const { volume, lba, block } = body;
  const content = block ?? { lba, sum: ZERO_BLOCK_SUM, data: ZEROS };
  const bytes = Buffer.from(
    encodeCopy(frame, { volume, blocks: [content] }, FRAME_TYPE.peerFetched),
  );
  if (block !== null) return bytes;
  bytes[COPY.flags] = IS_MISSING;
  return seal(bytes);
}

const ZEROS = new Uint8Array(BLOCK_SIZE);

export function parseFetched(frame: Buffer): Parsed<PeerFrame> {
  const parsed = parseBlocks(frame, ownBlock);
  if (!parsed.ok) return parsed;
  const { head, volume, blocks } = parsed.value;
  const [block] = blocks;
  const flags = frame.readUInt8(COPY.flags);
  if (block === undefined || blocks.length !== 1 || flags > IS_MISSING)
    return refuse("a fetched frame has one block");
  const found = flags === IS_MISSING ? null : block;
  const body = { kind: "fetched", volume, lba: block.lba, block: found } as const;
  return { ok: true, value: { ...head, body } };
}
