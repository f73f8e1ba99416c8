/**
 * Flushed data is read back, whatever a power failure tore or the disk corrupted. The tests damage
 * sectors of an in-memory disk (memory-disk.ts), and cross-check the store with the independent
 * reader of `faultline audit`.
 *
 * The page is the host's protocol metadata, and the applied record names the last durable guest
 * write. Each has two slots that are written in turn. An entry is a block's stored checksum.
 */
import t from "tap";
import { readDisk } from "../../../../harness/check/disk/disk-image.ts";
import { auditDisks } from "../../../../harness/check/disk/divergence.ts";
import { sumOfBlock } from "../../../../node/core/block-sum.ts";
import type { DiskOp } from "../../../../node/core/disk/ops.ts";
import type { Page } from "../../../../node/core/disk/page.ts";
import {
  BOOT,
  block,
  contentsOf,
  copyOf,
  FIRST,
  FULL_PAGE,
  LAYOUT,
  type MemoryDisk,
  memoryDisk,
  opened,
  page,
  SECOND,
} from "../support/memory-disk.ts";

await t.test("a page with every field set is read back, at each sequence number", (t) => {
  const disk = memoryDisk();
  const { store } = opened(disk);
  for (const written of [page(1), FULL_PAGE, page(3), FULL_PAGE]) {
    store.apply([{ op: "page", page: written }]);
    t.same(contentsOf(disk).page, written);
  }
  t.end();
});

await t.test("a page write torn at any sector leaves the older page or the new one", (t) => {
  for (const sequenceBefore of [2, 3]) {
    const disk = memoryDisk();
    const { store } = opened(disk);
    for (let sequence = 2; sequence <= sequenceBefore; sequence += 1) {
      store.apply([{ op: "page", page: { ...FULL_PAGE, starts: sequence } }]);
    }
    const before = copyOf(disk);
    disk.written.length = 0;
    store.apply([{ op: "page", page: { ...FULL_PAGE, starts: 9, hold: null } }]);
    const [write] = disk.written;
    if (write === undefined || disk.written.length > 1) throw new Error("a page is one write");
    const sectors = write.bytes.length / 512;
    t.ok(sectors > 4, `the page has ${sectors} sectors`);
    for (let cut = 0; cut <= sectors; cut += 1) {
      for (const part of ["head", "tail"] as const) {
        const torn = copyOf(before);
        const [from, to] = part === "head" ? [0, cut * 512] : [cut * 512, write.bytes.length];
        torn.bytes.set(write.bytes.subarray(from, to), write.offset + from);
        const isComplete = to - from === write.bytes.length;
        const found = opened(torn);
        t.equal(found.contents.page?.starts, isComplete ? 9 : sequenceBefore, `${part} ${cut}`);
        found.store.apply([{ op: "page", page: page(10) }]);
        t.equal(contentsOf(torn).page?.starts, 10, "and the next page goes to the right slot");
      }
    }
  }
  t.end();
});

await t.test("a disk with both page slots corrupt has no page", (t) => {
  const disk = memoryDisk();
  const { store } = opened(disk);
  store.apply([{ op: "page", page: page(1) }]);
  for (const offset of LAYOUT.page) disk.bytes[offset + 33] = 0;
  t.equal(contentsOf(disk).page, null);
  t.end();
});

await t.test("an intact but invalid page does not fall back to the older one", (t) => {
  for (const wrong of [{ right: "all" }, { vm: "vm2" }, { starts: -1 }, { gen: 4 }, { peer: {} }]) {
    const disk = memoryDisk();
    const { store } = opened(disk);
    const forged: Page = Object.assign({}, page(1), wrong);
    store.apply([{ op: "page", page: forged }]);
    t.equal(contentsOf(disk).page, null, JSON.stringify(wrong));
  }
  t.end();
});

await t.test(
  "the applied record also alternates slots, and counts only for the page's boot",
  (t) => {
    const disk = memoryDisk();
    const { store } = opened(disk);
    const applied = (number: number, boot = BOOT.id): DiskOp => ({ op: "applied", boot, number });
    store.apply([{ op: "page", page: FULL_PAGE }, applied(4)]);
    store.apply([applied(2 ** 40)]);
    t.same(contentsOf(disk).applied, { boot: BOOT.id, number: 2 ** 40 });
    const torn = copyOf(disk);
    torn.bytes.fill(0xee, LAYOUT.applied[0], LAYOUT.applied[0] + 512);
    t.same(contentsOf(torn).applied, { boot: BOOT.id, number: 4 }, "the newer one is lost");
    store.apply([applied(1, "0".repeat(32))]);
    t.equal(contentsOf(disk).applied, null);
    t.end();
  },
);

await t.test("bitmaps are read back as written, and only changed sectors are written", (t) => {
  const disk = memoryDisk();
  const { store } = opened(disk);
  store.apply([
    { op: "dirty", volume: 0, set: [0, 7, 4_031, 4_032, 4_999], clear: [] },
    { op: "intents", volume: 0, set: [0, 78], clear: [] },
    { op: "intents", volume: 3, set: [1], clear: [] },
    { op: "dirty", volume: 0, set: [], clear: [7] },
  ]);
  const { dirty, intents } = contentsOf(disk);
  t.same([...(dirty.get(0) ?? [])], [0, 4_031, 4_032, 4_999]);
  t.same([...(intents.get(0) ?? [])], [0, 78]);
  t.same([...(intents.get(3) ?? [])], [1]);
  disk.written.length = 0;
  store.apply([{ op: "dirty", volume: 0, set: [4_033], clear: [4_032] }]);
  t.same(
    disk.written.map(({ offset }) => offset),
    [FIRST.dirty + 512],
  );
  store.apply([{ op: "dirty", volume: 0, set: [4_033], clear: [] }]);
  t.equal(disk.written.length, 1, "a bit that is set is not written again");
  t.end();
});

const BAD_SECTORS: readonly {
  readonly title: string;
  readonly damage: (disk: MemoryDisk) => void;
}[] = [
  {
    title: "corrupt",
    damage: ({ bytes }) => bytes.fill(0x10, FIRST.dirty + 512, FIRST.dirty + 513),
  },
  {
    title: "misdirected",
    damage: ({ bytes }) => bytes.copyWithin(FIRST.dirty + 512, FIRST.dirty, FIRST.dirty + 512),
  },
];

for (const { title, damage } of BAD_SECTORS) {
  await t.test(`a ${title} bitmap sector counts as all set, until its bits are cleared`, (t) => {
    const disk = memoryDisk();
    opened(disk).store.apply([{ op: "dirty", volume: 0, set: [3, 4_040], clear: [] }]);
    damage(disk);
    const { store, contents } = opened(disk);
    const all = Array.from({ length: 968 }, (_, index) => 4_032 + index);
    t.same([...(contents.dirty.get(0) ?? [])], [3, ...all]);
    store.apply([{ op: "dirty", volume: 0, set: [], clear: all.slice(1) }]);
    t.same([...(contentsOf(disk).dirty.get(0) ?? [])], [3, 4_032]);
    t.end();
  });
}

await t.test("a bad last sector sets no bit beyond the volume", (t) => {
  const disk = memoryDisk();
  opened(disk);
  disk.bytes.fill(1, SECOND.intents, SECOND.intents + 512);
  t.same([...(contentsOf(disk).intents.get(3) ?? [])], [0, 1]);
  t.end();
});

await t.test("every block written is read, by volume and address, and no other", (t) => {
  const disk = memoryDisk();
  const { store } = opened(disk);
  store.apply([block(3, 99, 1), block(0, 4_999, 2), block(0, 0, 3), block(0, 31, 4)]);
  store.apply([block(0, 32, 5), block(0, 0, 6)]);
  const { blocks, bad } = opened(disk).store.readAll();
  const found = blocks.map(({ volume, lba, data }) => [volume, lba, data[0], data[4_095]]);
  t.same(found, [
    [0, 0, 6, 6],
    [0, 31, 4, 4],
    [0, 32, 5, 5],
    [0, 4_999, 2, 2],
    [3, 99, 1, 1],
  ]);
  t.same(bad, []);
  t.end();
});

const DAMAGES: readonly { readonly title: string; readonly damage: (bytes: Uint8Array) => void }[] =
  [
    {
      title: "torn data",
      damage: (bytes) => bytes.fill(9, FIRST.data + 4_096, FIRST.data + 4_608),
    },
    {
      title: "a corrupt entry",
      damage: (bytes) => bytes.fill(9, FIRST.sums + 16, FIRST.sums + 17),
    },
    {
      title: "an entry of another address",
      damage: (bytes) => bytes.copyWithin(FIRST.sums + 16, FIRST.sums + 32, FIRST.sums + 48),
    },
    {
      title: "an entry of another volume",
      damage: (bytes) => bytes.copyWithin(FIRST.sums + 16, SECOND.sums + 16, SECOND.sums + 32),
    },
  ];

for (const { title, damage } of DAMAGES) {
  await t.test(`a block with ${title} is returned as read, and reported as bad`, (t) => {
    const disk = memoryDisk();
    opened(disk).store.apply([block(0, 1, 7), block(0, 2, 7), block(3, 1, 7)]);
    damage(disk.bytes);
    const { blocks, bad } = opened(disk).store.readAll();
    const data = disk.read(FIRST.data + 4_096, 4_096);
    t.equal(blocks.length, 3);
    t.same(bad, [{ volume: 0, lba: 1, data, sum: sumOfBlock(data) }]);
    t.same(blocks[0]?.data, data);
    t.end();
  });
}

await t.test("data whose first checksum entry was lost counts as unwritten", (t) => {
  const disk = memoryDisk();
  const { store } = opened(disk);
  disk.bytes.fill(9, FIRST.data, FIRST.data + 4_096);
  t.same(store.readAll(), { blocks: [], bad: [] });
  t.end();
});

await t.test("the audit's reader finds what the store wrote", (t) => {
  const disk = memoryDisk();
  const { store } = opened(disk);
  store.apply([
    { op: "page", page: FULL_PAGE },
    { op: "intents", volume: 0, set: [2], clear: [] },
    { op: "dirty", volume: 0, set: [130, 4_500], clear: [] },
    block(0, 130, 1),
    block(3, 2, 2),
  ]);
  const image = readDisk(disk);
  if (image.kind === "blank") throw new Error("the disk is formatted");
  t.same([image.cluster, image.host, image.blocksPerExtent], ["c-1", "a", 64]);
  const [vm] = image.vms;
  const gen = { n: FULL_PAGE.gen?.n, id: FULL_PAGE.gen?.id, kind: FULL_PAGE.gen?.kind };
  t.same(vm?.page, { right: "sole", copy: "ahead", gen, hold: FULL_PAGE.hold?.kind });
  const [first, second] = vm?.volumes ?? [];
  t.match(first, FIRST);
  t.match(second, SECOND);
  t.same(
    [1, 2, 3].map((index) => first?.intentBits.has(index)),
    [false, true, false],
  );
  t.same(
    [129, 130, 4_500].map((index) => first?.dirtyBits.has(index)),
    [false, true, true],
  );
  const other = copyOf(disk);
  // Both disks claim to be standalone, since one disk is the other's copy.
  const same = auditDisks(disk, other, { isSplitExpected: true });
  t.same([same.check.verdict, same.compared, same.bad], ["pass", 2, []]);
  opened(other).store.apply([block(0, 130, 5), block(3, 9, 6)]);
  const changed = auditDisks(disk, other);
  t.same(changed.divergence, { knownBlocks: 1, silentBlocks: 1, way: "two" });
  t.same(changed.bad, [], "the audit finds its checksums correct");
  t.end();
});
