/**
 * A native guest is an ordinary program that runs as the protected VM. It reads its host's disk
 * through `HostVolume`, and must never get a corrupt or stale block.
 */
import { closeSync, openSync, writeSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { sumOfBlock } from "../../../node/core/block-sum.ts";
import { layoutOf } from "../../../node/core/disk/layout.ts";
import { BLOCK_SIZE, VOLUME_BLOCKS_MAX } from "../../../node/core/units.ts";
import { openFileDevice } from "../../../node/io/file-device.ts";
import { openHostDisk } from "../../../node/io/host-disk.ts";
import { HostVolume } from "../../../node/io/stored-volume.ts";

const OWNER = {
  cluster: "c",
  host: "a",
  vm: "vm1",
  volumes: [{ id: 0, blocks: VOLUME_BLOCKS_MAX }],
};
const LBA = VOLUME_BLOCKS_MAX - 2;

await t.test("reads are verified, on a thin volume of 16 GiB", async (t) => {
  const path = join(t.testdir(), "a.disk");
  const device = openFileDevice(path, null);
  t.teardown(() => device.close());
  const disk = await openHostDisk(device, OWNER);
  const asked: unknown[] = [];
  const volume = new HostVolume(disk, 0, {
    onCorrupt: (_, found) => asked.push(...found),
    onGiveUp: (why) => t.fail(why),
  });
  const data = new Uint8Array(BLOCK_SIZE).fill(7);
  const block = { op: "block", volume: 0, lba: LBA, data, sum: sumOfBlock(data) } as const;
  const write = () => new Promise((done) => disk.commit([block], done));
  const damage = (lba: number): void => {
    const file = openSync(path, "r+");
    writeSync(file, "x", Number(layoutOf(OWNER).volumes[0]?.data) + BLOCK_SIZE * lba);
    closeSync(file);
  };
  t.ok(volume.isEmpty);
  await write();
  damage(LBA - 1);
  t.same([volume.isEmpty, volume.isWritten(LBA), volume.isWritten(LBA - 1)], [false, true, false]);
  const expected = Buffer.concat([Buffer.alloc(BLOCK_SIZE), data]);
  t.ok(expected.equals(volume.read(LBA - 1, 2)), "bytes without a checksum read as zeros");

  damage(LBA);
  t.throws(() => volume.read(LBA - 1, 2), /block \d+ is corrupt/);
  t.same(asked, [{ lba: LBA, sum: block.sum }]);
  const atBoot = (only: readonly { volume: number; lba: number }[]) =>
    new Promise((done) => disk.readAll(done, only));
  t.match(await atBoot([block]), { blocks: { length: 0 }, bad: [{ lba: LBA }] });
  t.same(await atBoot([]), { blocks: [], bad: [] }, "a boot loads nothing");
  await write();
  t.ok(expected.equals(volume.read(LBA - 1, 2)), "the repair ends the wait");

  volume.detach();
  t.throws(() => volume.read(LBA, 1), /has failed/, "a disk that has failed stays stale");
});
