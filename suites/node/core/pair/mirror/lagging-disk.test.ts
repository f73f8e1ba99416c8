/**
 * A standby may acknowledge a write and then lose it, as when its disk is restored from a snapshot.
 * The hosts must notice, even if the active host's slow disk lacks that write too and the two
 * copies look equal.
 *
 * The tests script two host cores, `a` and `b`, on a virtual clock in milliseconds
 * (support/world.ts). Each starts from an in-sync pair in which `a` runs the VM. A block's contents
 * are shown as `boot.write`, so "1.12" is write 12 of the first boot. `duplex` means redundant.
 */
import t, { type Test } from "tap";
import { crash, pairWithWrites, resyncingPair } from "../../support/schedules.ts";
import {
  blocksOf,
  input,
  inputEvery,
  openLinks,
  startHost,
  statusOf,
} from "../../support/world.ts";
import { at, runTo, type World } from "../../support/world-state.ts";

await t.test("a write that a restored standby lost is sent again", (t) => {
  // 1. A snapshot of the disk of `b` is taken.
  // 2. The guest makes write 12. `b` stores and acknowledges it, while the disk of `a` is slow.
  // 3. `b` is restored and reconnects within 40 ms. Neither disk has write 12, so they look
  //    equal.
  // 4. `a` completes the write, replies to the client and dies.
  // The risk: `a` does not send the write again, because `b` has acknowledged it.
  const world = pairWithWrites();
  let snapshot = structuredClone(world.hosts.b.disk);
  at(world, 5_000, () => {
    snapshot = structuredClone(world.hosts.b.disk);
    world.lbaOf = () => 300;
    world.commitTime = (host) => (host === "a" ? 150 : 0.5);
    input(world);
  });
  at(world, 5_020, () => {
    t.match(blocksOf(world, "b"), { 300: "1.12" }, "b has stored it");
    crash(world, "b");
    world.hosts.b.disk = snapshot;
    startHost(world, "b");
  });
  at(world, 5_040, () => openLinks(world));
  at(world, 5_500, () => {
    world.commitTime = () => 0.5;
  });
  runTo(world, 9_000);
  t.match(statusOf(world, "a"), { derived: "duplex", completed: 12 }, "the write is acknowledged");
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
  at(world, 9_000, () => crash(world, "a"));
  runTo(world, 11_000);
  t.match(statusOf(world, "b"), { running: true, acceptsInput: true }, "b serves");
  t.match(blocksOf(world, "b"), { 300: "1.12" }, "with the acknowledged write");
  t.end();
});

await t.test("a write that a restored resync target lost is copied again", (t) => {
  // As above, but `a` is standalone and is resyncing `b`. Write 24 goes to a block that `b`
  // already has, so it is mirrored and not marked dirty.
  const world = resyncingPair();
  inputEvery(world, 10_300, 10_900, 50);
  let snapshot = structuredClone(world.hosts.b.disk);
  let copyBeganAt = 0;
  let hasSnapshot = false;
  world.afterEach = () => {
    const { disk } = world.hosts.b;
    if (copyBeganAt === 0 || hasSnapshot || disk.page?.copy !== "inconsistent") return;
    hasSnapshot = true;
    snapshot = structuredClone(disk);
  };
  world.onSend = (frame, from) => {
    if (copyBeganAt > 0 || from !== "a" || frame.body.kind !== "merged") return frame;
    copyBeganAt = world.now;
    at(world, copyBeganAt + 0.1, () => {
      world.lbaOf = () => 300;
      world.commitTime = (host) => (host === "a" ? 400 : 0.5);
      input(world);
    });
    at(world, copyBeganAt + 20, () => {
      t.match(blocksOf(world, "b"), { 300: "1.24" }, "b has stored it");
      crash(world, "b");
      world.hosts.b.disk = snapshot;
      startHost(world, "b");
    });
    at(world, copyBeganAt + 300, () => openLinks(world));
    return frame;
  };
  runTo(world, 16_000);
  t.match(statusOf(world, "a"), { derived: "duplex", completed: 24 }, "the write is acknowledged");
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
  t.end();
});

/**
 * `b` loses power and some of its data just as the message `pair` ends the resync. It returns at
 * once. By 20,000 the data must be back.
 */
function loseDataAtEndOfResync(t: Test, world: World, lose: (hosts: World["hosts"]) => void): void {
  let isLost = false;
  world.onSend = (frame) => {
    if (isLost || world.now < 12_000 || frame.body.kind !== "pair") return frame;
    isLost = true;
    at(world, world.now, () => {
      crash(world, "b");
      lose(world.hosts);
      startHost(world, "b");
    });
    at(world, world.now + 50, () => openLinks(world));
    return frame;
  };
  runTo(world, 20_000);
  t.ok(isLost, "the fault hit at the intended moment");
  t.match(statusOf(world, "a"), { derived: "duplex" }, "duplex");
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
}

await t.test("a resync target that loses all copied blocks gets them again", (t) => {
  // 1. `a` is standalone and writes. `b` returns and receives all blocks.
  // 2. At the end of the resync `b` reverts to its state at the start, and reconnects.
  // 3. The copies differ only in extents with recent writes on `a`, where that is normal.
  // The risk: the guest is idle, so `a` forgets those extents before the next resync starts.
  const world = resyncingPair();
  inputEvery(world, 10_300, 11_950, 50);
  let snapshot: typeof world.hosts.b.disk | null = null;
  world.afterEach = () => {
    const { disk } = world.hosts.b;
    if (snapshot === null && world.now > 11_000 && disk.page?.copy === "inconsistent")
      snapshot = structuredClone(disk);
  };
  loseDataAtEndOfResync(t, world, ({ b }) => {
    if (snapshot !== null) b.disk = snapshot;
  });
  at(world, 20_000, () => crash(world, "a"));
  runTo(world, 22_000);
  t.match(statusOf(world, "b"), { running: true, acceptsInput: true }, "b serves");
  const { 1000: _, ...acknowledged } = blocksOf(world, "a");
  t.match(blocksOf(world, "b"), acknowledged, "with every acknowledged write");
  t.end();
});

await t.test("a resync target that loses one flushed block gets it again", (t) => {
  // As above, but the power failure loses only one block.
  const world = resyncingPair();
  inputEvery(world, 10_300, 11_950, 50);
  let before: Uint8Array | undefined;
  at(world, 11_500, () => {
    before = world.hosts.b.disk.blocks.get(3);
  });
  loseDataAtEndOfResync(t, world, ({ b }) => {
    if (before !== undefined) b.disk.blocks.set(3, before);
  });
  t.end();
});
