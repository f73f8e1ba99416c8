/**
 * Serializes a snapshot of a running VM as one byte stream, split into parts that a host sends its
 * peer one at a time. `partsOf` writes the stream, and `readParts` reads it.
 *
 * The order is registers and client sessions, unacknowledged output, volume blocks, memory. Blocks
 * precede memory because the running VM pays for copy-on-write until they are read.
 */
import type { ClientSession } from "../core/client-session/session.ts";
import { invariant } from "../core/invariant.ts";
import type { BootBlock, MachineResult } from "../core/machine/entry.ts";
import { BLOCK_SIZE } from "../core/units.ts";
import type { BlockRegisters } from "./block-device.ts";
import type { ChainState } from "./chain.ts";
import type { EntropyState } from "./entropy.ts";
import { isZeroPage, PAGE_BYTES } from "./guest-memory.ts";
import type { NicCopy } from "./nic.ts";
import type { WallState } from "./wall-clock.ts";

const PART_BYTES = 256 * 1024;
/** Each block is preceded by its volume and address. This volume id marks the end of the blocks. */
const NO_VOLUME = 0xffff_ffff;

/** Machine state other than memory, blocks and sessions. */
export interface Registers {
  readonly exec: number;
  readonly time: number;
  readonly timerAt: number | null;
  readonly trap: MachineResult["trap"];
  readonly entropy: EntropyState;
  readonly wall: WallState | null;
  readonly chain: ChainState;
  readonly blocks: BlockRegisters;
}

export interface MachineCopy {
  readonly registers: Registers;
  readonly nic: NicCopy;
  /** Consume each block before requesting the next. */
  readonly blocks: Iterable<BootBlock>;
  readonly memory: Uint8Array;
}

/** The stream's JSON header: everything except raw bytes. */
interface Head {
  readonly registers: Registers;
  readonly sessions: readonly (Omit<ClientSession, "kept"> & {
    readonly kept: readonly { readonly position: number; readonly length: number }[];
  })[];
  readonly dropped: NicCopy["dropped"];
}

/** Gives the copy's next part at each call; null after the last one. */
export function partsOf(copy: MachineCopy): () => Uint8Array | null {
  const pieces = piecesOf(copy);
  let rest: Uint8Array = NOTHING;
  return () => {
    const part = new Uint8Array(PART_BYTES);
    let filled = 0;
    while (filled < PART_BYTES) {
      if (rest.length === 0) {
        const next = pieces.next();
        if (next.done === true) break;
        rest = next.value;
      }
      const fitting = rest.subarray(0, PART_BYTES - filled);
      part.set(fitting, filled);
      filled += fitting.length;
      rest = rest.subarray(fitting.length);
    }
    if (filled === 0) return null;
    return filled === PART_BYTES ? part : part.slice(0, filled);
  };
}

function* piecesOf({ registers, nic, blocks, memory }: MachineCopy): Generator<Uint8Array, void> {
  const sessions = nic.sessions.map((session) => ({
    ...session,
    kept: session.kept.map(({ position, bytes }) => ({ position, length: bytes.length })),
  }));
  const head: Head = { registers, sessions, dropped: nic.dropped };
  const text = Buffer.from(JSON.stringify(head));
  yield wordsOf(text.length);
  yield text;
  for (const { kept } of nic.sessions) for (const { bytes } of kept) yield bytes;
  for (const { volume, lba, data } of blocks) {
    yield wordsOf(volume, lba);
    yield data;
  }
  yield wordsOf(NO_VOLUME, 0);
  for (const page of pagesOf(memory)) {
    const isEmpty = isZeroPage(page);
    yield Uint8Array.of(isEmpty ? 0 : 1);
    if (!isEmpty) yield page;
  }
}

export interface CopySource extends Pick<MachineCopy, "registers" | "nic"> {
  readonly blocks: readonly BootBlock[];
  /** Overwrites the whole memory. Call it only once. */
  fillMemory(memory: Uint8Array): void;
}

/** Reads what `partsOf` gave. The blocks are views of the parts, so the machine will change those. */
export function readParts(parts: readonly Uint8Array[]): CopySource {
  const { fill, view } = createReader(parts);
  const word = (): number => new DataView(fill(new Uint8Array(4)).buffer).getUint32(0, true);
  const text = Buffer.from(fill(new Uint8Array(word())));
  // The cast is safe: `piecesOf` wrote exactly this.
  const { registers, sessions, dropped } = JSON.parse(text.toString()) as Head;
  const nic: NicCopy = {
    sessions: sessions.map((session) => ({
      ...session,
      kept: session.kept.map(({ position, length }) => ({
        position,
        bytes: fill(new Uint8Array(length)),
      })),
    })),
    dropped,
  };
  const blocks: BootBlock[] = [];
  for (let [volume, lba] = [word(), word()]; volume !== NO_VOLUME; [volume, lba] = [word(), word()])
    blocks.push({ volume, lba, data: view(BLOCK_SIZE) });
  return {
    registers,
    nic,
    blocks,
    fillMemory(memory) {
      const flag = new Uint8Array(1);
      for (const page of pagesOf(memory)) {
        if (fill(flag)[0] === 1) fill(page);
        // The module's data segments may have filled a page that is zero in the snapshot.
        else if (!isZeroPage(page)) page.fill(0);
      }
    },
  };
}

interface PartReader {
  readonly fill: (target: Uint8Array) => Uint8Array;
  /** Copies only bytes that lie in two parts. */
  readonly view: (length: number) => Uint8Array;
}

/** Reads the parts as one stream. */
function createReader(parts: readonly Uint8Array[]): PartReader {
  let index = 0;
  let at = 0;
  const takeUpTo = (length: number): Uint8Array => {
    const part = parts[index];
    invariant(part !== undefined, "a machine's copy is whole");
    const fitting = part.subarray(at, at + length);
    at += fitting.length;
    if (at === part.length) {
      index += 1;
      at = 0;
    }
    return fitting;
  };
  const fill = (target: Uint8Array): Uint8Array => {
    for (let filled = 0; filled < target.length; ) {
      const fitting = takeUpTo(target.length - filled);
      target.set(fitting, filled);
      filled += fitting.length;
    }
    return target;
  };
  const view = (length: number): Uint8Array =>
    at + length <= (parts[index]?.length ?? 0) ? takeUpTo(length) : fill(new Uint8Array(length));
  return { fill, view };
}

function* pagesOf(memory: Uint8Array): Generator<Uint8Array, void> {
  for (let from = 0; from < memory.length; from += PAGE_BYTES)
    yield memory.subarray(from, from + PAGE_BYTES);
}

function wordsOf(...words: readonly number[]): Uint8Array {
  const bytes = new Uint8Array(4 * words.length);
  const view = new DataView(bytes.buffer);
  words.forEach((word, index) => {
    view.setUint32(4 * index, word, true);
  });
  return bytes;
}

const NOTHING = new Uint8Array(0);
