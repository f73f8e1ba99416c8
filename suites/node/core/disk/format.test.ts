/**
 * A host formats a blank disk once, for any supported VM, and a power failure at any point does no
 * harm. A disk that belongs to another host or cluster is left unchanged. The in-memory disk
 * (memory-disk.ts) has its writes interrupted sector by sector. The page is the host's protocol
 * metadata.
 */

import { crc32 } from "node:zlib";
import t from "tap";
import { type DiskIdentity, layoutOf } from "../../../../node/core/disk/layout.ts";
import { blankPage } from "../../../../node/core/disk/page.ts";
import { createStore } from "../../../../node/core/disk/store.ts";
import { VOLUMES_MAX } from "../../../../node/core/units.ts";
import {
  block,
  contentsOf,
  copyOf,
  FULL_PAGE,
  IDENTITY,
  type MemoryDisk,
  memoryDisk,
  opened,
  PAGE_IDENTITY,
  page,
  type Written,
} from "../support/memory-disk.ts";

/** Their superblock takes more than one sector. */
const MANY_VOLUMES: DiskIdentity = {
  ...IDENTITY,
  volumes: [1, 2, 3, 4, 5].map((id) => ({ id, blocks: 70 })),
};

await t.test("the layout is the one of docs/internals/protocol/disk-format.md", (t) => {
  t.same(layoutOf({ ...IDENTITY, volumes: [{ id: 0, blocks: 16_384 }] }), {
    vm: "vm1",
    page: [4_096, 12_288],
    pageSize: 8_192,
    applied: [20_480, 20_992],
    volumes: [
      { volume: 0, blocks: 16_384, intents: 21_504, dirty: 22_016, sums: 24_576, data: 286_720 },
    ],
  });
  t.end();
});

await t.test("a blank disk is formatted once, with the blank page as sequence 1", (t) => {
  const disk = memoryDisk();
  const { contents } = opened(disk);
  t.same(contents.page, blankPage(PAGE_IDENTITY));
  t.equal(contents.applied, null);
  t.same(
    [...contents.intents],
    [
      [0, new Set()],
      [3, new Set()],
    ],
  );
  t.equal(disk.written.at(-1)?.offset, 0, "the superblock goes last");
  t.equal(disk.bytes[12_288 + 8], 1);
  const writes = disk.written.length;
  t.same(contentsOf(disk), contents);
  t.equal(disk.written.length, writes, "the second open writes nothing");
  t.end();
});

await t.test("formatting leaves nothing of a disk's earlier contents", (t) => {
  const disk = memoryDisk();
  const { store } = opened(disk);
  for (const starts of [1, 2, 3]) store.apply([{ op: "page", page: page(starts) }]);
  store.apply([block(0, 5, 1), { op: "intents", volume: 0, set: [0], clear: [] }]);
  disk.bytes.fill(0, 0, 4_096);
  opened(disk);
  const { store: again, contents } = opened(disk);
  t.equal(contents.page?.starts, 0);
  t.equal(contents.intents.get(0)?.size, 0);
  t.same(again.readAll(), { blocks: [], bad: [] });
  t.end();
});

const SUPERBLOCKS: readonly {
  readonly title: string;
  readonly identity?: Partial<typeof IDENTITY>;
  readonly flip?: number;
  readonly code: "FOREIGN_DISK" | "BAD_SUPERBLOCK";
}[] = [
  { title: "another cluster", identity: { cluster: "c-2" }, code: "FOREIGN_DISK" },
  { title: "another host", identity: { host: "b" }, code: "FOREIGN_DISK" },
  { title: "another VM", identity: { vm: "vm2" }, code: "FOREIGN_DISK" },
  { title: "other volumes", identity: { volumes: [{ id: 0, blocks: 9 }] }, code: "FOREIGN_DISK" },
  { title: "a bad magic", flip: 0, code: "BAD_SUPERBLOCK" },
  { title: "a bad length", flip: 18, code: "BAD_SUPERBLOCK" },
  { title: "corrupt JSON", flip: 40, code: "BAD_SUPERBLOCK" },
];

for (const { title, identity, flip, code } of SUPERBLOCKS) {
  await t.test(`a superblock with ${title} is ${code}, and nothing is written`, (t) => {
    const formatted = memoryDisk();
    const { store, contents } = opened(formatted, { ...IDENTITY, ...identity });
    store.apply([{ op: "page", page: { ...(contents.page ?? page(0)), starts: 1 } }]);
    const disk = copyOf(formatted);
    if (flip !== undefined) disk.bytes[flip] = (disk.bytes[flip] ?? 0) ^ 1;
    const result = createStore(disk, crc32, IDENTITY).open();
    t.equal(result.ok ? null : result.code, code);
    t.same(disk.written, []);
    t.end();
  });
}

/** Keeps only the sectors of the writes that `keeps` selects. */
function interrupted(
  before: MemoryDisk,
  writes: readonly Written[],
  keeps: (write: number, sector: number) => boolean,
): MemoryDisk {
  const disk = copyOf(before);
  for (const [index, { offset, bytes }] of writes.entries()) {
    for (let sector = 0; sector < bytes.length / 512; sector += 1) {
      const at = sector * 512;
      if (keeps(index, sector)) disk.bytes.set(bytes.subarray(at, at + 512), offset + at);
    }
  }
  return disk;
}

await t.test(
  "a first format that is interrupted anywhere gives a fresh disk at the next start",
  (t) => {
    const small = (): MemoryDisk => memoryDisk(new Uint8Array(2 * 1024 * 1024));
    const used = small();
    opened(used, MANY_VOLUMES).store.apply([{ op: "page", page: FULL_PAGE }, block(1, 5, 1)]);
    used.bytes.fill(0, 0, 4_096);
    for (const before of [small(), used]) {
      const whole = copyOf(before);
      const result = createStore(whole, crc32, MANY_VOLUMES).open();
      if (!result.ok || result.finishFormat === null) throw new Error("a blank disk is formatted");
      const format = [...whole.written];
      const withoutSuperblock = copyOf(whole);
      whole.written.length = 0;
      result.finishFormat();
      const superblock = [...whole.written];
      t.ok((superblock[0]?.bytes.length ?? 0) > 512, "the superblock has several sectors");
      for (let round = 0; round < 64; round += 1) {
        const torn = [
          interrupted(
            before,
            format,
            (write, sector) => ((round >> ((write + sector) % 6)) & 1) === 1,
          ),
          interrupted(
            withoutSuperblock,
            superblock,
            (_write, sector) => ((round >> sector) & 1) === 1,
          ),
        ];
        for (const disk of torn) {
          const { contents } = opened(disk, MANY_VOLUMES);
          t.equal(contents.page?.copy, "blank");
          t.equal(contents.torn.length, 0);
          t.ok(Buffer.from(disk.bytes).equals(whole.bytes), "as if nothing had happened");
        }
      }
    }
    t.end();
  },
);

await t.test("a disk with the maximum number of volumes is formatted and reopened", (t) => {
  // A superblock has 4,064 bytes for its JSON, and a volume takes more than 80.
  const volumes = Array.from({ length: VOLUMES_MAX }, (_, id) => ({ id, blocks: 70 }));
  const identity = { cluster: "c-1", host: "a", vm: "vm1", volumes };
  const last = layoutOf(identity).volumes.at(-1);
  const disk = memoryDisk(new Uint8Array((last?.data ?? 0) + 4_096 * 70));
  const first = createStore(disk, crc32, identity).open();
  t.ok(first.ok);
  if (first.ok) first.finishFormat?.();
  const again = createStore(disk, crc32, identity).open();
  t.ok(again.ok && again.finishFormat === null, "it is no longer blank");
  t.end();
});
