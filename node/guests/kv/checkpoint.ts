/**
 * Checkpoints keep the log from filling up. A checkpoint, or pass, appends every object to the log
 * again, unless the log has held it in full since the pass began. A boot then needs nothing from
 * before the pass. Its start is written to an anchor block, and once that is flushed the older
 * blocks are free. The work is incremental: a pass appends PACE bytes for each byte that clients
 * log. Two anchors alternate, so a torn one leaves the other. A pass never writes between the
 * records of a transaction. A boot resumes an unfinished pass, because no room was reserved for a
 * new one.
 */
import { block_write, flush } from "../abi";
import { shrinkGap } from "./changes";
import { finish, mixBytes } from "./hash";
import { Entry, entryAt, isEnd, keyOf, LIST, listOf, nodeAt, TEXT, valueOf } from "./heap";
import { BLOCK, BLOCK_BYTES, DIGITS, header, setArgument } from "./layout";
import { elementsIn, endByte, firstByte, seek } from "./lists";
import {
  commitLog,
  FREE_ARGUMENT,
  hasRoom,
  hasRoomForPass,
  isLoggable,
  LIST_MORE,
  LIST_SAVED,
  logBytes,
  PASS,
  prepareLog,
  put,
  putTime,
  SET,
  SET_MORTAL,
  usedBlocks,
} from "./log";

/** States of a pass. */
const IDLE: u32 = 0;
const ON: u32 = 1;
/** Every object is appended, but the anchor is not written yet. */
const DONE: u32 = 2;

export const ANCHOR_MAGIC: u32 = 0x414b4c46; // "FLKA"
/** The 32-bit words of an anchor before its checksum. */
export const ANCHOR_WORDS: u32 = 8;
/** Blocks of the two anchors: this and the next one. */
export const ANCHOR_LBA: u32 = 1;

/** Bytes that a pass appends for each byte that clients log. */
const PACE: u32 = 2;
/** After this many client bytes, the pass advances without waiting for the end of the entry. */
const DEBT_MAX: u32 = 8192;
/** The cost, in bytes of budget, of skipping an object that need not be appended. */
const PASSED: i32 = 16;
/**
 * A pass begins once the log holds this much and three times the live data, or is a quarter full.
 */
const BEGIN_BYTES: u32 = 0x80000;
/** A longer list is saved in parts. */
const WHOLE_BYTES: u32 = 4096;
/** The element bytes in one part, unless a single element is longer. */
const PART_BYTES: u32 = 2048;
/** The most rows of a list in one record. Enough for any list that is saved whole. */
const ROWS_MAX: u32 = 16;
/** The most strings in one record of a pass. */
const TEXTS_MAX: u32 = 14;
/** Arguments of the records of a pass. */
const FIRST: u32 = FREE_ARGUMENT;

/**
 * Whether a change with records of this size fits in the log. Completes checkpoints at once if
 * needed.
 */
export function mayLog(bytes: u32): bool {
  // The room was checked before the transaction began.
  if (header().isGroup) return true;
  if (!isLoggable(bytes)) return false;
  if (hasRoom(bytes)) return true;
  completePass();
  if (hasRoom(bytes)) return true;
  completePass();
  return hasRoom(bytes);
}

/** To be called between two commands. */
@inline
export function payDebt(): void {
  if (header().debt >= DEBT_MAX) goOn();
}

/** Advances the pass by the bytes that are due, and begins one when it is time. */
export function goOn(): void {
  if (header().isGroup) return;
  const debt = header().debt;
  header().debt = 0;
  if (debt == 0) return;
  if (header().pass == IDLE && usedBlocks() * BLOCK_BYTES >= threshold() && hasRoom(0)) beginPass();
  if (header().pass == ON) save(debt * PACE);
}

/**
 * Call after a flush, but not within a transaction: the log could wrap to where less room is free
 * than was checked.
 */
export function endPassWhenDone(): void {
  if (header().pass == DONE && !header().isGroup) writeAnchor();
}

function completePass(): void {
  if (header().pass == IDLE) {
    if (!hasRoomForPass()) return;
    beginPass();
  }
  if (header().pass == ON) save(i32.MAX_VALUE);
  commitLog();
  writeAnchor();
}

function threshold(): u32 {
  return min(max(BEGIN_BYTES, 3 * header().liveBytes), logBytes() >> 2);
}

function beginPass(): void {
  prepareLog();
  header().pass = ON;
  header().passFirst = header().sequence + 1;
  header().passChain = header().chain;
  header().passLba = header().tailLba;
  header().passUsed = header().tailUsed;
  header().colour ^= 1;
  header().cursor = header().heapBase;
  putTime(PASS);
}

/** A replay found the beginning of a pass that has no anchor. */
export function resumePass(): void {
  header().pass = ON;
  header().passFirst = header().sequence + 1;
  header().passChain = header().chain;
  header().passLba = header().logStart + header().replayAt / BLOCK_BYTES;
  header().passUsed = header().replayAt % BLOCK_BYTES;
  header().colour ^= 1;
}

/** Appends objects until it has appended `budget` bytes, or all. No object moves meanwhile. */
function save(budget: i32): void {
  while (budget > 0) {
    if (header().partial != 0) {
      budget -= savePart();
      continue;
    }
    if (header().cursor == header().heapTop) {
      header().pass = DONE;
      header().passLast = header().sequence;
      return;
    }
    const entry = entryAt(header().cursor);
    if (!isUnsaved(entry)) budget -= PASSED;
    else if (entry.kind == LIST) budget -= saveList(changetype<usize>(entry));
    else if (entry.expireAt != 0) budget -= saveMortal(entry);
    else budget -= saveTexts();
    header().cursor += entry.bytes;
  }
}

@inline
function isUnsaved(entry: Entry): bool {
  return (entry.kind == TEXT || entry.kind == LIST) && entry.colour != <u8>header().colour;
}

/** Saves strings without an expiry, from the cursor on, in one record. */
function saveTexts(): i32 {
  let at = <usize>header().cursor;
  const top = <usize>header().heapTop;
  let count: u32 = 0;
  let bytes: u32 = 0;
  while (at < top && count < TEXTS_MAX && bytes < PART_BYTES) {
    const entry = entryAt(at);
    const next = at + entry.bytes;
    if (isUnsaved(entry)) {
      if (entry.kind == LIST || entry.expireAt != 0) break;
      entry.colour = <u8>header().colour;
      setArgument(FIRST + (count << 1), keyOf(at), entry.keyBytes);
      setArgument(FIRST + (count << 1) + 1, valueOf(at), entry.valueBytes);
      bytes += entry.keyBytes + entry.valueBytes;
      count++;
    }
    at = next;
  }
  return put(SET, FIRST, count << 1);
}

function saveMortal(entry: Entry): i32 {
  const at = changetype<usize>(entry);
  entry.colour = <u8>header().colour;
  setArgument(FIRST, at + offsetof<Entry>("expireAt"), 8);
  setArgument(FIRST + 1, keyOf(at), entry.keyBytes);
  setArgument(FIRST + 2, valueOf(at), entry.valueBytes);
  return put(SET_MORTAL, FIRST, 3);
}

/** Saves a short list whole, and of a longer one only the header. */
function saveList(entry: usize): i32 {
  entryAt(entry).colour = <u8>header().colour;
  const list = listOf(entry);
  const isWhole = list.content <= WHOLE_BYTES;
  store<i64>(DIGITS, entryAt(entry).expireAt);
  store<u32>(DIGITS, header().passFirst, 8);
  store<u32>(DIGITS, isWhole ? 0 : list.count, 12);
  setArgument(FIRST, DIGITS, 16);
  setArgument(FIRST + 1, keyOf(entry), entryAt(entry).keyBytes);
  if (!isWhole) {
    header().partial = <u32>entry;
    header().gap = list.count;
    header().isGapMissing = 0;
    return put(LIST_SAVED, FIRST, 2);
  }
  let count: u32 = 2;
  for (let node = list.first; !isEnd(node); node = nodeAt(node).after) {
    const row = firstByte(nodeAt(node));
    setArgument(FIRST + count, row, <u32>(endByte(nodeAt(node)) - row));
    count++;
  }
  return put(LIST_SAVED, FIRST, count);
}

function savePart(): i32 {
  const list = listOf(header().partial);
  seek(list, list.count - header().gap);
  let node = header().foundNode;
  let row: usize = header().foundAt;
  store<u32>(DIGITS, header().passFirst);
  setArgument(FIRST, DIGITS, 4);
  let count: u32 = 1;
  let bytes: u32 = 0;
  let elements: u32 = 0;
  while (bytes < PART_BYTES && count <= ROWS_MAX) {
    const length = <u32>(endByte(nodeAt(node)) - row);
    setArgument(FIRST + count, row, length);
    count++;
    bytes += length;
    elements += elementsIn(row, length);
    node = nodeAt(node).after;
    if (isEnd(node)) break;
    row = firstByte(nodeAt(node));
  }
  const size = put(LIST_MORE, FIRST, count);
  shrinkGap(elements);
  return size;
}

/** A flush precedes the anchor, so the whole pass is durable whenever the anchor is. */
function writeAnchor(): void {
  header().anchors++;
  memory.fill(BLOCK, 0, BLOCK_BYTES);
  store<u32>(BLOCK, ANCHOR_MAGIC);
  store<u32>(BLOCK, header().anchors, 4);
  store<u32>(BLOCK, header().passFirst, 8);
  store<u32>(BLOCK, header().passChain, 12);
  store<u32>(BLOCK, header().passLba, 16);
  store<u32>(BLOCK, header().passUsed, 20);
  store<u32>(BLOCK, header().passLast, 24);
  store<u32>(BLOCK, anchorSum(), ANCHOR_WORDS * 4);
  block_write(0, ANCHOR_LBA + (header().anchors & 1), BLOCK);
  flush();
  header().pass = IDLE;
  header().keepLba = header().passLba;
  header().wantsJump = wantsJump() ? 1 : 0;
}

/**
 * The checksum of the anchor in the scratch block. It is seeded with the superblock's, so that no
 * anchor from an earlier use of the volume matches.
 */
export function anchorSum(): u32 {
  return finish(mixBytes(header().superSum, BLOCK, ANCHOR_WORDS * 4), ANCHOR_WORDS * 4);
}

/**
 * Whether to wrap the log: the free blocks at its start can hold everything until the next pass
 * ends.
 */
function wantsJump(): bool {
  if (header().tailLba < header().keepLba) return false;
  const free = (header().keepLba - header().logStart) * BLOCK_BYTES;
  return free > threshold() + 2 * header().liveBytes + BEGIN_BYTES / 2;
}
