/**
 * A resync copies every changed block, whatever it contains. Here the guest ends each block with
 * the CRC-32 of its contents, as many page formats do.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - A machine is one host's instance of the VM.
 * - The page is a host's persisted metadata.
 * - Duplex means redundant.
 */
import { crc32 } from "node:zlib";
import t from "tap";
import { BLOCK_SIZE } from "../../../../../node/core/units.ts";
import { createBlockCache } from "../../../../../node/machine/block-cache.ts";
import { createBlockDevice } from "../../../../../node/machine/block-device.ts";
import { assertDuplex, crash, resyncingPair } from "../../support/schedules.ts";
import { blocksOf, inputEvery, statusOf } from "../../support/world.ts";
import { runTo, type World } from "../../support/world-state.ts";

/** The checksum that a real machine reports for a written block. */
function sumOf(data: Uint8Array): number {
  const device = createBlockDevice(createBlockCache([{ id: 0, blocks: 1 }], []), {
    written: 0,
    flushes: 0,
  });
  device.write({ volume: 0, lba: 0 }, data, 1);
  return device.take()[0]?.sum ?? 0;
}

/** Pages of `size` bytes, each ending with its own checksum. */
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
    // 1. `b` is down from 10,000 to 11,000. `a` is standalone, and its guest rewrites blocks 0 to
    //    6.
    // 2. `b` is resynced, and the pair is duplex.
    // 3. `a` dies.
    // Regression: all data that ends with its own CRC-32 has the same CRC-32. The checksums
    // matched, nothing was copied, and `b` served the data from before 10,000.
    const world = resyncingPair();
    sealPages(world, size);
    inputEvery(world, 10_500, 10_900, 20);
    runTo(world, 13_900);
    assertDuplex(t, world, "a");
    const served = blocksOf(world, "a");
    crash(world, "a");
    runTo(world, 15_000);
    t.match(statusOf(world, "b"), { running: true, acceptsInput: true }, "`b` took over");
    const { 1000: _, ...kept } = blocksOf(world, "b");
    const { 1000: __, ...required } = served;
    t.same(kept, required, "with every acknowledged write");
    t.end();
  });
}
