/**
 * Tests `flipBits`, which injects bit rot into a disk file. Corrupting the same byte again must
 * never restore it: over 255 flips, the byte repeats no earlier value.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { flipBits } from "../../../harness/bed/local/file-disk.ts";

const OFFSET = 3;

await t.test("each rot flips one bit, and none undoes those before it", (t) => {
  const path = join(t.testdir(), "disk");
  writeFileSync(path, new Uint8Array(8).fill(0x5a));
  const seen = new Set([0x5a]);
  for (let flips = 1; flips < 256; flips += 1) {
    const before = readFileSync(path);
    flipBits(path, [OFFSET]);
    const now = readFileSync(path);
    const changed = (now[OFFSET] ?? 0) ^ (before[OFFSET] ?? 0);
    if (changed === 0 || (changed & (changed - 1)) !== 0) t.fail(`${changed} is not one bit`);
    before[OFFSET] = now[OFFSET] ?? 0;
    if (!now.equals(before)) t.fail("another byte changed");
    seen.add(now[OFFSET] ?? 0);
  }
  t.equal(seen.size, 256);
  t.end();
});
