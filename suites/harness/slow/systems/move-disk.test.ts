/**
 * Tests `moveDisk`, which moves a stopped VM's data when its protection level changes. At Level 1
 * the data is on shared storage, and at Levels 2 and 3 it is mirrored on hosts a and b. The move
 * copies the current, intact disk, or changes nothing.
 */
import { closeSync, openSync, readdirSync, writeSync } from "node:fs";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import t from "tap";
import { flipBits, openFileDisk } from "../../../../harness/bed/local/file-disk.ts";
import { moveDisk } from "../../../../harness/systems/pool/move-disk.ts";
import { refuseOtherLevel } from "../../../../harness/vm/real/stored-data.ts";
import { sumOfBlock } from "../../../../node/core/block-sum.ts";
import { layoutOf } from "../../../../node/core/disk/layout.ts";
import { blankPage, type CopyState } from "../../../../node/core/disk/page.ts";
import { createStore } from "../../../../node/core/disk/store.ts";

const VM = { cluster: "c", vm: "vm1", volumes: [{ id: 0, blocks: 8 }] };
const SPEC = { preferred: "b", volumeBlocks: 8 } as const;
const DATA_AT = layoutOf({ ...VM, host: "a" }).volumes[0]?.data ?? 0;

/**
 * Writes a host's disk file in generation `n`, where higher is newer. Block 0 is filled with `n`.
 */
function writeCopy(folder: string, host: string, copy: CopyState, n: number): string {
  const path = join(folder, `${host}.disk`);
  const file = openSync(path, "w");
  const store = createStore(
    {
      read: (_at, length) => new Uint8Array(length),
      write: (at, bytes) => void writeSync(file, bytes, 0, bytes.length, at),
    },
    crc32,
    { ...VM, host },
  );
  const opened = store.open();
  if (opened.ok) opened.finishFormat?.();
  const data = new Uint8Array(4_096).fill(n);
  const gen = { n, id: String(n).repeat(32), kind: "joint", by: host } as const;
  store.apply([
    { op: "block", volume: 0, lba: 0, data, sum: sumOfBlock(data) },
    { op: "page", page: { ...blankPage(VM), gen, copy } },
  ]);
  closeSync(file);
  return path;
}

function firstByte(folder: string, host: string): number | undefined {
  const disk = openFileDisk(host, join(folder, `${host}.disk`));
  const [byte] = disk.read(DATA_AT, 1);
  disk.close();
  return byte;
}

await t.test("the newer copy moves, there and back, and the old files are kept", async (t) => {
  const folder = t.testdir({ "q1.store": "" });
  writeCopy(folder, "a", "in-sync", 4);
  writeCopy(folder, "b", "ahead", 5);
  t.same(readdirSync(moveDisk(folder, 1, SPEC)).sort(), ["a.disk", "b.disk", "q1.store"]);
  const diskOf = (name: string): string => join(folder, `${name}.disk`);
  t.throws(() => refuseOtherLevel(["a", "b"], diskOf), /holds a VM at Level 1/);
  moveDisk(folder, 2, SPEC);
  t.equal(firstByte(folder, "b"), 5);
  t.throws(() => refuseOtherLevel(["storage"], diskOf), /holds a VM at Level 2 or 3/);
});

await t.test("a corrupt copy is replaced by its mirror, but never by a stale one", async (t) => {
  const folder = t.testdir();
  flipBits(writeCopy(folder, "a", "in-sync", 5), [DATA_AT]);
  writeCopy(folder, "b", "in-sync", 4);
  t.throws(() => moveDisk(folder, 1, SPEC), { code: "BAD_DISK" });
  t.same(readdirSync(folder).sort(), ["a.disk", "b.disk"]);
  writeCopy(folder, "b", "in-sync", 5);
  moveDisk(folder, 1, SPEC);
  t.equal(firstByte(folder, "storage"), 5);
});

await t.test("the disk of a VM that was not started is not left behind", async (t) => {
  const folder = t.testdir({ "storage.vm2.disk": "" });
  writeCopy(folder, "storage", "inconsistent", 1);
  t.throws(() => moveDisk(folder, 2, SPEC), /storage\.vm2\.disk holds another VM/);
  t.same(readdirSync(folder).sort(), ["storage.disk", "storage.vm2.disk"]);
});
