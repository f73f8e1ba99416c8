/**
 * Regression tests for lost, replaced and corrupt disks. Scripted on two host cores
 * (support/world.ts); times are virtual milliseconds.
 */
import t from "tap";
import { isInSync, RUNS_STANDALONE, written } from "../../support/courses.ts";
import {
  blocksOf,
  close,
  completeOf,
  input,
  inputEvery,
  kill,
  lackedBy,
  open,
  openAll,
  restart,
  stand,
} from "../../support/world.ts";
import { at, blankDisk, runTo, WAYS } from "../../support/world-state.ts";

await t.test(
  "a disk once found to be a stale snapshot is trusted only after a full resync",
  (t) => {
    // 1. A snapshot of `b`'s disk is taken before the first inputs. 2. `b` restarts, and `a`
    // records the new start. 3. `b` is restored to the snapshot, which its hello reveals (D4).
    // 4. `b` restarts again.
    // Bug: `a` had stored the snapshot's hello as `b`'s latest state, so the next hello looked
    // consistent.
    const world = written();
    let image = blankDisk();
    at(world, 350, () => {
      image = structuredClone(world.hosts.b.disk);
    });
    at(world, 2_000, () => restart(world, "b"));
    at(world, 3_000, () => {
      kill(world, "b");
      world.hosts.b.disk = image;
      restart(world, "b");
    });
    at(world, 4_000, () => restart(world, "b"));
    for (const time of [2_005, 3_005, 4_005]) at(world, time, () => openAll(world));
    at(world, 5_000, () => input(world));
    runTo(world, 2_900);
    isInSync(t, world);
    runTo(world, 3_990);
    t.match(stand(world, "b"), { right: "none", durableRight: "none", running: false });
    t.match(stand(world, "a"), RUNS_STANDALONE);
    runTo(world, 7_000);
    isInSync(t, world);
    t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
    const verdicts = world.notes.flatMap(({ time, note }) =>
      time > 3_000 && note.what === "session" && note.state === "open" ? [note.verdict] : [],
    );
    t.same([...new Set(verdicts)], ["D4", "D16"], "no session after the restore starts in sync");
    const resyncs = world.notes.flatMap(({ note }) =>
      note.what === "resync" && note.state === "started" ? [note.isFull] : [],
    );
    t.ok(resyncs.length > 0 && resyncs.every((isFull) => isFull), "every block was compared");
    t.end();
  },
);

for (const [victim, other] of [
  ["a", "b"],
  ["b", "a"],
] as const) {
  const title =
    victim === "a" ? "its VM is redirected to the other's" : "the active host goes standalone";
  await t.test(`when ${victim}'s disk dies, ${title}`, (t) => {
    // 1. In a new session, each host records the other as armed. 2. One host's disk fails every
    // commit. 3. Input continues.
    // Bug: that host kept sending hellos, so its peer kept reconnecting, and never suspected it or
    // claimed.
    const world = written();
    at(world, 950, () => {
      close(world, "alink0");
      open(world, "alink0");
    });
    at(world, 1_500, () => {
      world.hosts[victim].disk.isDead = true;
    });
    inputEvery(world, 2_600, 5_000, 300);
    runTo(world, 1_490);
    isInSync(t, world);
    runTo(world, 4_500);
    const alone = { right: "sole", durableRight: "sole" };
    t.match(stand(world, other), alone, `${other} is standalone`);
    t.match(stand(world, "a"), { running: true, intake: true }, "the VM never moved");
    t.match(stand(world, "b"), { running: false });
    const before = stand(world, "a").completed;
    runTo(world, 5_500);
    t.ok(stand(world, "a").completed > before, "inputs complete");
    if (victim === "b") return t.end();
    const owed = completeOf(world, "a");
    // The host with the good disk boots only after the session and its promise have ended.
    at(world, 5_600, () => {
      kill(world, "a");
      for (const way of WAYS) close(world, way, "b");
    });
    runTo(world, 7_000);
    t.match(stand(world, "b"), RUNS_STANDALONE, "b boots from its own copy");
    t.ok(owed.size > 3, `${owed.size} blocks were written completely`);
    t.same(lackedBy(world, "b", owed), [], "with every completed write");
    return t.end();
  });
}

for (const how of ["blank", "unreadable"] as const) {
  await t.test(
    `a standby returns with a page that is ${how}; the active host continues and resyncs it`,
    (t) => {
      // 1. The standby restarts within 5 ms, before it is suspected, with a blank disk or two
      // unreadable page slots. 2. It reconnects.
      // Bug: the refused handshake barred the active host too. Its lease expired, it could not
      // claim, and the VM hung.
      const world = written();
      at(world, 2_000, () => {
        kill(world, "b");
        const { disk } = world.hosts.b;
        world.hosts.b.disk = how === "blank" ? blankDisk() : { ...disk, page: null, applied: null };
        restart(world, "b");
      });
      at(world, 2_005, () => openAll(world));
      inputEvery(world, 2_100, 6_000, 300);
      runTo(world, 5_000);
      isInSync(t, world);
      const before = stand(world, "a").completed;
      runTo(world, 7_500);
      t.ok(stand(world, "a").completed > before, "inputs complete");
      t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
      t.end();
    },
  );
}

await t.test("when the preferred host cannot boot, the peer takes over", (t) => {
  // 1. `a` dies, and a block of its disk is corrupted. 2. `a` restarts, reconnects in sync, and
  // should boot. 3. It finds the block and bars itself.
  // Bug: it kept sending heartbeats as the preferred host. `b` renewed its promise with each one,
  // and waited for ever.
  const world = written();
  at(world, 3_000, () => {
    kill(world, "a");
    world.hosts.a.disk.rotten.add(3);
    restart(world, "a");
  });
  // The peer's copy of the block is unusable too.
  world.onSend = (frame) =>
    frame.body.kind === "fetched" ? { ...frame, body: { ...frame.body, block: null } } : frame;
  at(world, 3_005, () => openAll(world));
  runTo(world, 4_900);
  t.match(stand(world, "a"), { running: false, barred: "bad-block" });
  t.match(stand(world, "b"), RUNS_STANDALONE, "b serves standalone");
  t.end();
});

await t.test("a corrupt block found at boot is fetched from the in-sync peer", (t) => {
  const world = written();
  at(world, 3_000, () => {
    kill(world, "a");
    world.hosts.a.disk.rotten.add(3);
    restart(world, "a");
  });
  at(world, 3_005, () => openAll(world));
  runTo(world, 8_000);
  isInSync(t, world);
  t.notOk(world.hosts.a.disk.rotten.has(3), "the block is repaired");
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
  const codes = world.notes.flatMap(({ note }) => (note.what === "alert" ? [note.code] : []));
  t.ok(codes.includes("bad-block"), "and an alert was raised");
  t.end();
});

await t.test("the peer's acknowledgement never completes a write that it stored wrongly", (t) => {
  // 1. Inputs arrive faster than the peer acknowledges. 2. `b`'s `wrote` frame has a wrong checksum
  // for write 20.
  // Bug: the write was resent after newer writes to its block. The next `wrote` completed it
  // unverified, and the peer had older data over newer.
  const world = written();
  let forgedAt = 0;
  let isUnproven = false;
  let wasAlone = false;
  world.onSend = (frame, from) => {
    const { body } = frame;
    const isTarget = body.kind === "wrote" && body.sums.some(([number]) => number === 20);
    if (forgedAt > 0 || from !== "b" || !isTarget) return frame;
    forgedAt = world.now;
    const sums = body.sums.map(([number, sum]) => [number, number === 20 ? sum + 1 : sum] as const);
    return { ...frame, body: { ...body, sums } };
  };
  world.afterEach = () => {
    const { right, completed } = stand(world, "a");
    wasAlone ||= right === "sole";
    if (!wasAlone && completed >= 20) isUnproven = true;
  };
  at(world, 1_000, () => {
    world.delay = () => 2;
  });
  inputEvery(world, 1_500, 1_510, 0.4);
  runTo(world, 1_520);
  t.ok(forgedAt > 0, "the checksum was forged");
  runTo(world, 4_000);
  t.notOk(isUnproven, "with a peer it stays incomplete");
  t.ok(wasAlone, "a went standalone");
  t.ok(stand(world, "a").completed >= 20, "standalone, it completes");
  isInSync(t, world);
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "the resync made them equal");
  t.end();
});
