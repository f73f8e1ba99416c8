/**
 * Goal: a write that the standby has answered for, and lost with an old image, is not taken for equal because the runner's own slow disk lacks it as well.
 * Method: host cores in the small world of world.ts. Times are milliseconds of virtual time.
 */
import t, { type Test } from "tap";
import { die, resyncing, written } from "../../support/courses.ts";
import { blocksOf, boot, input, inputEvery, openAll, stand } from "../../support/world.ts";
import { at, runTo, type World } from "../../support/world-state.ts";

await t.test("an image of the standby is put back while the runner's disk is slow", (t) => {
  // 1. An image of `b` is kept. 2. The guest writes to a cold extent: `b` stores write 12 and answers; `a`'s disk takes 150 ms for the intent bit. 3. `b` is killed, the image put back, and it returns within
  // 40 ms. 4. `a`'s digests do not hold write 12 yet, `b`'s neither: equal (D12). `a` does not send it again, for it was answered. 5. `a`'s disk has it: complete, answered. 6. `a` dies.
  const world = written();
  let image = structuredClone(world.hosts.b.disk);
  at(world, 5_000, () => {
    image = structuredClone(world.hosts.b.disk);
    world.lbaOf = () => 300;
    world.commitTime = (host) => (host === "a" ? 150 : 0.5);
    input(world);
  });
  at(world, 5_020, () => {
    t.match(blocksOf(world, "b"), { 300: "1.12" }, "b has stored it");
    die(world, "b");
    world.hosts.b.disk = image;
    boot(world, "b");
  });
  at(world, 5_040, () => openAll(world));
  at(world, 5_500, () => {
    world.commitTime = () => 0.5;
  });
  runTo(world, 9_000);
  t.match(stand(world, "a"), { derived: "duplex", completed: 12 }, "the client has its answer");
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
  at(world, 9_000, () => die(world, "a"));
  runTo(world, 11_000);
  t.match(stand(world, "b"), { running: true, intake: true }, "b serves");
  t.match(blocksOf(world, "b"), { 300: "1.12" }, "with what was answered");
  t.end();
});

await t.test("the same amid a resync", (t) => {
  // As above, but `a` is alone and `b` its target: write 24 goes to a clean block, so it is mirrored and gets no dirty bit. The intent bit is tidied away before the next resync merges the maps.
  const world = resyncing();
  inputEvery(world, 10_300, 10_900, 50);
  let image = structuredClone(world.hosts.b.disk);
  let merged = 0;
  let isKept = false;
  world.afterEach = () => {
    const { disk } = world.hosts.b;
    if (merged === 0 || isKept || disk.page?.copy !== "inconsistent") return;
    isKept = true;
    image = structuredClone(disk);
  };
  world.onSend = (frame, from) => {
    if (merged > 0 || from !== "a" || frame.body.kind !== "merged") return frame;
    merged = world.now;
    at(world, merged + 0.1, () => {
      world.lbaOf = () => 300;
      world.commitTime = (host) => (host === "a" ? 400 : 0.5);
      input(world);
    });
    at(world, merged + 20, () => {
      t.match(blocksOf(world, "b"), { 300: "1.24" }, "b has stored it");
      die(world, "b");
      world.hosts.b.disk = image;
      boot(world, "b");
    });
    at(world, merged + 300, () => openAll(world));
    return frame;
  };
  runTo(world, 16_000);
  t.match(stand(world, "a"), { derived: "duplex", completed: 24 }, "the client has its answer");
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
  t.end();
});

/** `b` loses its power as `pair` is sent after 12,000, and something of its disk with it; it returns at once. By 20,000 all of that is there again. */
function loseAtPair(t: Test, world: World, lose: (hosts: World["hosts"]) => void): void {
  let isLost = false;
  world.onSend = (frame) => {
    if (isLost || world.now < 12_000 || frame.body.kind !== "pair") return frame;
    isLost = true;
    at(world, world.now, () => {
      die(world, "b");
      lose(world.hosts);
      boot(world, "b");
    });
    at(world, world.now + 50, () => openAll(world));
    return frame;
  };
  runTo(world, 20_000);
  t.ok(isLost, "the schedule came about");
  t.match(stand(world, "a"), { derived: "duplex" }, "duplex");
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
}

await t.test("a target loses what was copied to it, and the guest rests", (t) => {
  // 1. `a` is alone, and writes. 2. `b` returns, and has all blocks; `pair` is on its way. 3. `b` loses its power, and what its disk had only acknowledged (or an image from the beginning of the resync is put back). 4. It returns at once: its digests differ in
  // extents that `a`'s intent log names, so they are no silent divergence. 5. The guest rests: the bits are tidied away within the second for which the merge waits. 6. Nothing is dirty: T4.
  const world = resyncing();
  inputEvery(world, 10_300, 11_950, 50);
  let image: typeof world.hosts.b.disk | null = null;
  world.afterEach = () => {
    const { disk } = world.hosts.b;
    if (image === null && world.now > 11_000 && disk.page?.copy === "inconsistent")
      image = structuredClone(disk);
  };
  loseAtPair(t, world, ({ b }) => {
    if (image !== null) b.disk = image;
  });
  at(world, 20_000, () => die(world, "a"));
  runTo(world, 22_000);
  t.match(stand(world, "b"), { running: true, intake: true }, "b serves");
  const { 1000: _, ...answered } = blocksOf(world, "a");
  t.match(blocksOf(world, "b"), answered, "with all that was answered");
  t.end();
});

await t.test(
  "a target loses one block that its disk had acknowledged, and the guest rests",
  (t) => {
    // As above, but one block alone is lost with the power.
    const world = resyncing();
    inputEvery(world, 10_300, 11_950, 50);
    let before: Uint8Array | undefined;
    at(world, 11_500, () => {
      before = world.hosts.b.disk.blocks.get(3);
    });
    loseAtPair(t, world, ({ b }) => {
      if (before !== undefined) b.disk.blocks.set(3, before);
    });
    t.end();
  },
);
