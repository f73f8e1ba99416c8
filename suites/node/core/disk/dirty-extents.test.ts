/** Marking extents dirty equals marking each of their blocks, in memory and on the disk. */
import fc from "fast-check";
import t from "tap";
import { DirtyMap } from "../../../../node/core/pair/state/dirty-map.ts";
import { extentOf } from "../../../../node/core/units.ts";
import { contentsOf, FIRST, IDENTITY, memoryDisk, opened } from "../support/memory-disk.ts";

const ALL = Array.from({ length: FIRST.blocks }, (_, lba) => lba);
const LAST_EXTENT = extentOf(FIRST.blocks - 1);
/** Extents 62 and 63 lie in different sectors. The last one is short, and the next is outside. */
const EDGES = [0, 62, 63, LAST_EXTENT, LAST_EXTENT + 1];
const CASES = fc.sample(
  fc.tuple(fc.array(fc.nat(FIRST.blocks - 1), { minLength: 50 }), fc.array(fc.nat(LAST_EXTENT))),
  { seed: 1, numRuns: 5 },
);

for (const [blocks, random] of CASES) {
  const extents = [...random, ...EDGES];
  const disk = memoryDisk();
  const dirty = new DirtyMap(IDENTITY.volumes);
  opened(disk).store.apply([...dirty.add(0, blocks), ...dirty.addExtents(0, extents)]);
  const expected = ALL.filter((lba) => blocks.includes(lba) || extents.includes(extentOf(lba)));
  t.equal(ALL.filter((lba) => dirty.has(0, lba)).join(), expected.join(), "in memory");
  t.equal([...(contentsOf(disk).dirty.get(0) ?? [])].join(), expected.join(), "on the disk");
  t.equal(dirty.count, expected.length, "each block counts once");
  t.same(dirty.addExtents(0, extents), [], "dirty extents are not written again");
}
