/**
 * Goal: a copy that is made equal holds what the other one holds, whatever the guest writes.
 * Method: host cores in the small world of world.ts; its guest ends each block with the CRC-32 of what is before it, as many page formats do. Times are milliseconds of virtual time.
 */
import { crc32 } from "node:zlib";
import t from "tap";
import { BLOCK_SIZE } from "../../../../../node/core/units.ts";
import { createBlockCache } from "../../../../../node/machine/block-cache.ts";
import { createBlockDevice } from "../../../../../node/machine/block-device.ts";
import { die, isDuplex, resyncing } from "../../support/courses.ts";
import { blocksOf, inputEvery, stand } from "../../support/world.ts";
import { runTo, type World } from "../../support/world-state.ts";

/** What a real machine says of a block that its guest writes. */
function sumOf(data: Uint8Array): number {
  const device = createBlockDevice(createBlockCache([{ id: 0, blocks: 1 }], []), {
    written: 0,
    flushes: 0,
  });
  device.write({ volume: 0, lba: 0 }, data, 1);
  return device.take()[0]?.sum ?? 0;
}

/** Pages of `size` bytes, each with its own checksum behind it. */
function sealPages(world: World, size: number): void {
  world.resultOf = (_, result) => {
    const writes = result.writes.map((write) => {
      const data = write.data.slice();
      for (let at = 0; at < BLOCK_SIZE; at += size) {
        const sum = crc32(data.subarray(at, at + size - 4));
        new DataView(data.buffer).setUint32(at + size - 4, sum, true);
      }
      return { ...write, data, sum: sumOf(data) };
    });
    return { ...result, writes };
  };
}

for (const size of [BLOCK_SIZE, 512]) {
  await t.test(`pages of ${size} bytes, each followed by its CRC-32`, (t) => {
    // 1. `b` is away from 10,000 to 11,000; `a` is alone, and its guest writes blocks 0 to 6 anew. 2. `b` is made equal: its sums of these blocks are `a`'s, since the CRC-32 of anything that ends
    // with its own CRC-32 is one and the same number. Nothing is copied. 3. Duplex. 4. `a` dies: `b` serves what was before 10,000.
    const world = resyncing();
    sealPages(world, size);
    inputEvery(world, 10_500, 10_900, 20);
    runTo(world, 13_900);
    isDuplex(t, world, "a");
    const served = blocksOf(world, "a");
    die(world, "a");
    runTo(world, 15_000);
    t.match(stand(world, "b"), { running: true, intake: true }, "`b` took over");
    const { 1000: _, ...kept } = blocksOf(world, "b");
    const { 1000: __, ...owed } = served;
    t.same(kept, owed, "with every write that was answered");
    t.end();
  });
}
