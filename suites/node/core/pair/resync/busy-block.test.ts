/**
 * A resync finishes, however slow the target's disk is, while the guest rewrites one block with
 * every commit.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - `right` is what a host may do without its peer. An `open` host needs a grant from the quorum
 *   service to continue.
 * - Duplex means redundant.
 */
import t from "tap";
import { sampled } from "../../../../support/size.ts";
import { assertDuplex, resyncingPair } from "../../support/schedules.ts";
import { inputEvery, statusOf } from "../../support/world.ts";
import { runTo } from "../../support/world-state.ts";

for (const [own, flush] of sampled(
  [
    [0.5, 0.5],
    [12, 12],
    [20, 0.5],
    [0.5, 110],
  ],
  1,
)) {
  await t.test(`the source's disk takes ${own} ms for a flush, the target's ${flush}`, (t) => {
    // 1. `a` is standalone, and its guest writes block 0 with every commit, every 4 ms.
    // 2. `b` returns, and only block 0 differs. It is copied when no write to it is queued on `a`,
    //    and rewritten before `b` has it.
    // 3. After a second, input pauses for 100 ms.
    // Regression: that was too short for `a`'s eight queued batches of writes, a flush each, plus
    // two flushes on `b`. The cycle repeated while the load lasted, and if `a` died no host could
    // serve.
    const world = resyncingPair();
    world.lbaOf = () => 0;
    inputEvery(world, 10_500, 20_000, 4);
    world.commitTime = (host) => {
      if (world.now <= 11_500) return 0.5;
      return host === "a" ? own : flush;
    };
    runTo(world, 19_900);
    t.match(
      statusOf(world, "a"),
      { right: "open", running: true },
      "8 s later `a` has a peer again",
    );
    t.match(statusOf(world, "b"), { right: "open" }, "which could take over");
    runTo(world, 24_000);
    assertDuplex(t, world, "a");
    t.end();
  });
}
