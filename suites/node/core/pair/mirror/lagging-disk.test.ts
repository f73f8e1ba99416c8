/**
 * If the standby acknowledges a write and then loses it to a stale snapshot, the copies must not
 * count as equal just because the active host's slow disk lacks the write too. Scripted on two host
 * cores (support/world.ts); times are virtual milliseconds.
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

await t.test("the standby is restored to a snapshot while the active host's disk is slow", (t) => {
  // 1. A snapshot of `b` is taken. 2. The guest writes to a cold extent. `b` stores and
  // acknowledges write 12, while `a`'s disk takes 150 ms for the intent bit. 3. `b` is killed,
  // restored, and returns within 40 ms. 4. Neither host's digests include write 12, so they match
  // (D12). 5. `a` completes the write and replies to the client. 6. `a` dies.
  // Bug: `a` had not resent the write, because it was acknowledged.
  const world = pairWithWrites();
  let image = structuredClone(world.hosts.b.disk);
  at(world, 5_000, () => {
    image = structuredClone(world.hosts.b.disk);
    world.lbaOf = () => 300;
    world.commitTime = (host) => (host === "a" ? 150 : 0.5);
    input(world);
  });
  at(world, 5_020, () => {
    t.match(blocksOf(world, "b"), { 300: "1.12" }, "b has stored it");
    crash(world, "b");
    world.hosts.b.disk = image;
    startHost(world, "b");
  });
  at(world, 5_040, () => openLinks(world));
  at(world, 5_500, () => {
    world.commitTime = () => 0.5;
  });
  runTo(world, 9_000);
  t.match(statusOf(world, "a"), { derived: "duplex", completed: 12 }, "the client has its answer");
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
  at(world, 9_000, () => crash(world, "a"));
  runTo(world, 11_000);
  t.match(statusOf(world, "b"), { running: true, acceptsInput: true }, "b serves");
  t.match(blocksOf(world, "b"), { 300: "1.12" }, "with the acknowledged write");
  t.end();
});

await t.test("the same during a resync", (t) => {
  // As above, but `a` is standalone and `b` is its resync target. Write 24 goes to a clean block,
  // so it is mirrored and gets no dirty bit. Its intent bit is cleared before the next resync
  // merges the maps.
  const world = resyncingPair();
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
      crash(world, "b");
      world.hosts.b.disk = image;
      startHost(world, "b");
    });
    at(world, merged + 300, () => openLinks(world));
    return frame;
  };
  runTo(world, 16_000);
  t.match(statusOf(world, "a"), { derived: "duplex", completed: 24 }, "the client has its answer");
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
  t.end();
});

/**
 * `b` loses power, and some of its data, when `pair` is sent after 12,000. It returns at once. By
 * 20,000 the data must be back.
 */
function loseAtPair(t: Test, world: World, lose: (hosts: World["hosts"]) => void): void {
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

await t.test("a resync target loses the copied blocks, and the guest is idle", (t) => {
  // 1. `a` is standalone, and writes. 2. `b` returns and receives all blocks. `pair` is in flight.
  // 3. `b` loses power, and with it writes that its disk had acknowledged (or it is restored to the
  // start of the resync). 4. It returns at once. Its digests differ only in extents that `a`'s
  // intent log covers, so they raise no suspicion.
  // Bug: with an idle guest, those bits were cleared during the second that the merge waits.
  // Nothing was dirty, so the hosts paired (T4).
  const world = resyncingPair();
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
  at(world, 20_000, () => crash(world, "a"));
  runTo(world, 22_000);
  t.match(statusOf(world, "b"), { running: true, acceptsInput: true }, "b serves");
  const { 1000: _, ...answered } = blocksOf(world, "a");
  t.match(blocksOf(world, "b"), answered, "with every acknowledged write");
  t.end();
});

await t.test("a resync target loses one flushed block, and the guest is idle", (t) => {
  // As above, but the power failure loses only one block.
  const world = resyncingPair();
  inputEvery(world, 10_300, 11_950, 50);
  let before: Uint8Array | undefined;
  at(world, 11_500, () => {
    before = world.hosts.b.disk.blocks.get(3);
  });
  loseAtPair(t, world, ({ b }) => {
    if (before !== undefined) b.disk.blocks.set(3, before);
  });
  t.end();
});
