/** A tear must not hide a missing fsync by putting back nearly all of an unsynced tail. */
import { statSync, truncateSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { SECTOR_BYTES } from "../../../../../harness/servers/adapter/devices/files.ts";
import {
  cachedFiles,
  tearTail,
} from "../../../../../harness/servers/adapter/devices/torn-tails.ts";

const SYNCED_BYTES = 2 * SECTOR_BYTES;

for (const { unsyncedBytes, least, most } of [
  { unsyncedBytes: 18 * SECTOR_BYTES + 8, least: SECTOR_BYTES, most: 9 * SECTOR_BYTES },
  { unsyncedBytes: SECTOR_BYTES + 8, least: SECTOR_BYTES, most: SECTOR_BYTES },
  { unsyncedBytes: SECTOR_BYTES, least: 0, most: 0 },
]) {
  await t.test(`a tail of ${unsyncedBytes} bytes keeps ${least} to ${most}`, async (t) => {
    const dir = t.testdir({ log: "x".repeat(SYNCED_BYTES + unsyncedBytes) });
    const log = join(dir, "log");
    const [cached] = await cachedFiles(dir);
    const keptAfter = async (below: (count: number) => number): Promise<number> => {
      truncateSync(log, SYNCED_BYTES);
      if (cached !== undefined) await tearTail(dir, cached, { below });
      return statSync(log).size - SYNCED_BYTES;
    };
    t.equal(await keptAfter(() => 0), least, "the lowest draw");
    t.equal(await keptAfter((count) => count - 1), most, "the highest draw");
  });
}
