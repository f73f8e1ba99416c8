/**
 * A start can tell two kinds of damage from a torn write (rule P48): a block beyond the end of the
 * file, and a block that was marked as corrupt.
 */
import t from "tap";
import type { DiskOp } from "../../../../node/core/disk/ops.ts";
import { APPLIED_EXTENDS_OFFSET } from "../../../../node/core/disk/slots.ts";
import type { DiskBytes } from "../../../../node/core/disk/store.ts";
import { BLOCK_SIZE } from "../../../../node/core/units.ts";
import {
  BOOT,
  block,
  FIRST,
  FULL_PAGE,
  LAYOUT,
  memoryDisk,
  opened,
} from "../support/memory-disk.ts";

const INTENT: DiskOp = { op: "intents", volume: 0, set: [0], clear: [] };
const APPLIED: DiskOp = { op: "applied", boot: BOOT.id, number: 1 };
const startOf = (lba: number): number => FIRST.data + BLOCK_SIZE * lba;
const mark = (set: number[], clear: number[] = []): DiskOp => {
  return { op: "corrupt", volume: 0, set, clear };
};

/** A file that grows. Blocks 1 and 2 are written in a round each, and their intent bit is set. */
function writtenFile() {
  const { bytes } = memoryDisk();
  const file = {
    size: 0,
    read: (offset: number, length: number): Uint8Array => bytes.slice(offset, offset + length),
    write(offset: number, part: Uint8Array): void {
      bytes.set(part, offset);
      file.extend(offset + part.length);
    },
    extend(size: number): void {
      file.size = Math.max(file.size, size);
    },
    truncate(size: number): void {
      bytes.fill(0, size, file.size);
      file.size = size;
    },
  };
  const { store } = opened(file);
  store.apply([{ op: "page", page: FULL_PAGE }, INTENT]);
  const sizeWithIntent: number = file.size;
  for (const lba of [1, 2]) store.apply([block(0, lba, 7), APPLIED]);
  return { file, bytes, store, sizeWithIntent };
}

/** The bad blocks in the intent log, by address, and whether each is marked. */
function marksIn(file: DiskBytes): object {
  const { torn } = opened(file).contents;
  return Object.fromEntries(torn.map(({ lba, isMarked = false }) => [lba, isMarked]));
}

await t.test("the file covers an extent as soon as its intent bit is set", async (t) => {
  t.equal(writtenFile().sizeWithIntent, startOf(64));
});

await t.test("a truncated block is marked, and stays so when the file grows", async (t) => {
  const { file } = writtenFile();
  file.truncate(startOf(3) - 1);
  t.same(marksIn(file), { 2: true });
  opened(file).store.apply([]);
  t.equal(file.size, startOf(64), "the first commit covers the intent log again");
  t.same(marksIn(file), { 2: true });
});

await t.test("a block whose data a crash has lost is not marked", async (t) => {
  const { file, bytes } = writtenFile();
  bytes.fill(0, startOf(2), startOf(3));
  t.same(marksIn(file), { 2: false });
});

await t.test("a file that was not extended in advance may lack its last round", async (t) => {
  const cutAt = (lba: number): object => {
    const { file, bytes } = writtenFile();
    for (const slot of LAYOUT.applied) bytes[slot + APPLIED_EXTENDS_OFFSET] = 0;
    file.truncate(startOf(lba));
    return marksIn(file);
  };
  t.same(cutAt(2), { 2: false });
  t.same(cutAt(1), { 1: true, 2: true }, "but no more than that");
});

await t.test("a mark outlasts a torn write of its block, until it is cleared", async (t) => {
  const { file, bytes, store } = writtenFile();
  const loseData = (): void => void bytes.fill(9, startOf(1), startOf(2));
  loseData();
  store.apply([mark([1])]);
  t.same(marksIn(file), { 1: true });
  store.apply([block(0, 1, 8)]);
  loseData();
  t.same(marksIn(file), { 1: true });
  store.apply([mark([], [1])]);
  t.same(marksIn(file), { 1: false });
});

await t.test("a start clears the mark of an intact block", async (t) => {
  const { file, bytes, store } = writtenFile();
  store.apply([mark([1])]);
  t.same(marksIn(file), {});
  bytes.fill(9, startOf(1), startOf(2));
  t.same(marksIn(file), { 1: false });
});
