/**
 * A host's disk layer splits large jobs. It keeps flushes small, so that a slow disk is not
 * declared dead. It yields during long reads, so that the peer does not declare the host dead. The
 * tests use a device that counts blocks, and a full volume in memory.
 */
import t from "tap";
import { sumOfBlock } from "../../../node/core/block-sum.ts";
import { layoutOf } from "../../../node/core/disk/layout.ts";
import { BLOCK_SIZE } from "../../../node/core/units.ts";
import type { FileDevice } from "../../../node/io/shared/disk/file-device.ts";
import { openHostDisk } from "../../../node/io/shared/disk/host-disk.ts";

const BLOCKS = 4_096;
const OWNER = { cluster: "c-1", host: "a", vm: "vm1", volumes: [{ id: 0, blocks: BLOCKS }] };
const DATA = layoutOf(OWNER).volumes[0]?.data ?? 0;
/** The same limit as for one round of mirrored writes. */
const BLOCKS_A_FLUSH = 256;

await t.test("resync blocks that arrive together are flushed in parts", async (t) => {
  // A resync has 2,048 scattered blocks in flight. If all that arrive during a flush shared the
  // next one, it would take 6 s at 300 scattered blocks a second. After one second the disk would
  // count as dead until a restart, and the resync would never finish.
  const bytes = new Uint8Array(DATA + BLOCK_SIZE * BLOCKS);
  const flushed: number[] = [];
  let given = 0;
  const device: FileDevice = {
    size: bytes.length,
    isIdle: true,
    figures: { asked: 0, made: 0 },
    read: (offset, length) => bytes.slice(offset, offset + length),
    write(offset, part) {
      bytes.set(part, offset);
      if (offset >= DATA) given += 1;
    },
    extend: () => undefined,
    flush(done) {
      flushed.push(given);
      given = 0;
      setImmediate(done, null);
    },
    reopen: () => undefined,
    close: () => undefined,
  };
  const disk = await openHostDisk(device, OWNER);
  const data = new Uint8Array(BLOCK_SIZE).fill(7);
  const sum = sumOfBlock(data);
  const ends = Array.from({ length: 128 }, (_, frame) => {
    const ops = Array.from({ length: 16 }, (_, at) => {
      const lba = 2 * (16 * frame + at);
      return { op: "block", volume: 0, lba, data, sum } as const;
    });
    return new Promise<string | null>((resolve) => disk.commit(ops, resolve));
  });
  t.ok(
    (await Promise.all(ends)).every((error) => error === null),
    "all are durable",
  );
  t.equal(
    flushed.reduce((all, count) => all + count, 0),
    2_048,
  );
  t.ok(Math.max(...flushed) <= BLOCKS_A_FLUSH, `at most ${Math.max(...flushed)} in one flush`);
});

/** A device in memory whose flushes complete at once. */
function memoryDevice(): FileDevice {
  const bytes = new Uint8Array(DATA + BLOCK_SIZE * BLOCKS);
  return {
    size: bytes.length,
    isIdle: true,
    figures: { asked: 0, made: 0 },
    read: (offset, length) => bytes.slice(offset, offset + length),
    write: (offset, part) => bytes.set(part, offset),
    extend: () => undefined,
    flush: (done) => void setImmediate(done, null),
    reopen: () => undefined,
    close: () => undefined,
  };
}

await t.test("a boot reads its volume in slices, from a single point in time", async (t) => {
  // Reading a full volume of 64 MiB at once would block the host for a second, and its peer would
  // take the VM back.
  const disk = await openHostDisk(memoryDevice(), OWNER);
  const blockOf = (lba: number, fill: number) => {
    const data = new Uint8Array(BLOCK_SIZE).fill(fill);
    return { op: "block", volume: 0, lba, data, sum: sumOfBlock(data) } as const;
  };
  const commit = (lbas: readonly number[], fill: number): Promise<string | null> =>
    new Promise((resolve) =>
      disk.commit(
        lbas.map((lba) => blockOf(lba, fill)),
        resolve,
      ),
    );
  const all = Array.from({ length: BLOCKS }, (_, lba) => lba);
  await commit(all, 7);
  for (const isWritten of [false, true]) {
    let turns = 0;
    const count = (): void => {
      turns += 1;
      timer = setImmediate(count);
    };
    let timer = setImmediate(count);
    const reading = new Promise<Parameters<Parameters<typeof disk.readAll>[0]>[0]>((resolve) =>
      disk.readAll(resolve),
    );
    if (isWritten) await commit([0, BLOCKS - 1], 8);
    const read = await reading;
    clearImmediate(timer);
    if ("error" in read) throw new Error(read.error);
    t.same([read.blocks.length, read.bad.length], [BLOCKS, 0]);
    const ends = [read.blocks[0], read.blocks.at(-1)].map((block) => block?.data[0]);
    t.same(ends, isWritten ? [8, 8] : [7, 7]);
    if (!isWritten) t.ok(turns > BLOCKS / 128, `${turns} other turns meanwhile`);
  }
});
