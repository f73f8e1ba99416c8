/**
 * Goal: a resync ends, however slow the target's disk is, beside a guest that writes the same block with every commit.
 * Method: host cores in the small world of world.ts. Times are milliseconds of virtual time.
 */
import t from "tap";
import { isDuplex, resyncing } from "../../support/courses.ts";
import { inputEvery, stand } from "../../support/world.ts";
import { runTo } from "../../support/world-state.ts";

for (const [own, flush] of [
  [0.5, 0.5],
  [12, 12],
  [20, 0.5],
  [0.5, 110],
] as const) {
  await t.test(`the source's disk takes ${own} ms for a flush, the target's ${flush}`, (t) => {
    // 1. `a` is alone, and its guest writes block 0 with every commit, each 4 ms. 2. `b` is back. Block 0 is all that differs. It is copied when no write of it waits for `a`'s disk, and touched before
    // `b` has it. 3. After a second the guest's input waits for 100 ms: but eight epochs wait for `a`'s disk, a flush each, and the copy for two flushes of `b`'s. 4. The same again, for as long as the
    // load lasts. 5. `a` dies: nobody serves.
    const world = resyncing();
    world.lbaOf = () => 0;
    inputEvery(world, 10_500, 20_000, 4);
    world.commitTime = (host) => {
      if (world.now <= 11_500) return 0.5;
      return host === "a" ? own : flush;
    };
    runTo(world, 19_900);
    t.match(stand(world, "a"), { right: "open", running: true }, "8 s later `a` has a peer again");
    t.match(stand(world, "b"), { right: "open" }, "which could take over");
    runTo(world, 24_000);
    isDuplex(t, world, "a");
    t.end();
  });
}
