/**
 * Regression tests for lost, replaced and corrupt disks.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - `right` is what a host may do without its peer. An `open` host that loses its peer claims the
 *   VM from the quorum service, which grants it to one host. `sole` is standalone. `none` is
 *   quarantined.
 * - The pair arms by registering with a quorum service.
 * - The page is a host's persisted metadata, stored in two slots.
 * - `alink0` and `alink1` are the replication links. A hello starts or answers a handshake.
 * - A barred host may not boot the VM.
 *
 * Rule numbers refer to docs/internals/protocol.
 */
import t from "tap";
import { assertInSync, pairWithWrites, RUNS_STANDALONE } from "../../support/schedules.ts";
import {
  blocksOf,
  closeLink,
  completedWritesOf,
  input,
  inputEvery,
  kill,
  missingOn,
  openLink,
  openLinks,
  restart,
  statusOf,
} from "../../support/world.ts";
import { at, blankDisk, LINKS, runTo } from "../../support/world-state.ts";

await t.test(
  "a disk once found to be a stale snapshot is trusted only after a full resync",
  (t) => {
    // 1. A snapshot of `b`'s disk is taken before the first inputs.
    // 2. `b` restarts, and `a` records the new start.
    // 3. `b` is restored to the snapshot, which its hello reveals (reconnect case D4).
    // 4. `b` restarts again.
    // Regression: `a` had stored the snapshot's hello as `b`'s latest state, so the next hello
    // looked consistent. In the verdicts below, D4 is a stale snapshot and D16 the resync of a
    // quarantined copy.
    const world = pairWithWrites();
    let snapshot = blankDisk();
    at(world, 350, () => {
      snapshot = structuredClone(world.hosts.b.disk);
    });
    at(world, 2_000, () => restart(world, "b"));
    at(world, 3_000, () => {
      kill(world, "b");
      world.hosts.b.disk = snapshot;
      restart(world, "b");
    });
    at(world, 4_000, () => restart(world, "b"));
    for (const time of [2_005, 3_005, 4_005]) at(world, time, () => openLinks(world));
    at(world, 5_000, () => input(world));
    runTo(world, 2_900);
    assertInSync(t, world);
    runTo(world, 3_990);
    t.match(statusOf(world, "b"), { right: "none", durableRight: "none", running: false });
    t.match(statusOf(world, "a"), RUNS_STANDALONE);
    runTo(world, 7_000);
    assertInSync(t, world);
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
    // 1. In a new session, each host records the other as armed.
    // 2. One host's disk fails every commit.
    // 3. Input continues.
    // Regression: that host kept sending hellos, so its peer kept reconnecting, and never suspected
    // it or claimed.
    const world = pairWithWrites();
    at(world, 950, () => {
      closeLink(world, "alink0");
      openLink(world, "alink0");
    });
    at(world, 1_500, () => {
      world.hosts[victim].disk.isDead = true;
    });
    inputEvery(world, 2_600, 5_000, 300);
    runTo(world, 1_490);
    assertInSync(t, world);
    runTo(world, 4_500);
    const alone = { right: "sole", durableRight: "sole" };
    t.match(statusOf(world, other), alone, `${other} is standalone`);
    t.match(statusOf(world, "a"), { running: true, acceptsInput: true }, "the VM never moved");
    t.match(statusOf(world, "b"), { running: false });
    const before = statusOf(world, "a").completed;
    runTo(world, 5_500);
    t.ok(statusOf(world, "a").completed > before, "inputs complete");
    if (victim === "b") return t.end();
    const required = completedWritesOf(world, "a");
    // The host with the good disk boots only after the session and the peer's lease have ended.
    at(world, 5_600, () => {
      kill(world, "a");
      for (const link of LINKS) closeLink(world, link, "b");
    });
    runTo(world, 7_000);
    t.match(statusOf(world, "b"), RUNS_STANDALONE, "b boots from its own copy");
    t.ok(required.size > 3, `${required.size} blocks were written completely`);
    t.same(missingOn(world, "b", required), [], "with every completed write");
    return t.end();
  });
}

for (const how of ["blank", "unreadable"] as const) {
  await t.test(
    `a standby returns with a page that is ${how}; the active host continues and resyncs it`,
    (t) => {
      // 1. The standby restarts within 5 ms, before it is suspected, with a blank disk or two
      //    unreadable page slots.
      // 2. It reconnects.
      // Regression: the refused handshake barred the active host too. Its lease expired, it could
      // not claim, and the VM hung.
      const world = pairWithWrites();
      at(world, 2_000, () => {
        kill(world, "b");
        const { disk } = world.hosts.b;
        world.hosts.b.disk = how === "blank" ? blankDisk() : { ...disk, page: null, applied: null };
        restart(world, "b");
      });
      at(world, 2_005, () => openLinks(world));
      inputEvery(world, 2_100, 6_000, 300);
      runTo(world, 5_000);
      assertInSync(t, world);
      const before = statusOf(world, "a").completed;
      runTo(world, 7_500);
      t.ok(statusOf(world, "a").completed > before, "inputs complete");
      t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
      t.end();
    },
  );
}

await t.test("when the preferred host cannot boot, the peer takes over", (t) => {
  // 1. `a` dies, and a block of its disk is corrupted.
  // 2. `a` restarts, reconnects in sync, and should boot.
  // 3. It finds the block and bars itself.
  // Regression: it kept sending heartbeats as the preferred host. `b` renewed `a`'s lease with each
  // one, and waited for ever.
  const world = pairWithWrites();
  at(world, 3_000, () => {
    kill(world, "a");
    world.hosts.a.disk.corrupt.add(3);
    restart(world, "a");
  });
  // The peer's copy of the block is unusable too.
  world.onSend = (frame) =>
    frame.body.kind === "fetched" ? { ...frame, body: { ...frame.body, block: null } } : frame;
  at(world, 3_005, () => openLinks(world));
  runTo(world, 4_900);
  t.match(statusOf(world, "a"), { running: false, barred: "bad-block" });
  t.match(statusOf(world, "b"), RUNS_STANDALONE, "b serves standalone");
  t.end();
});

await t.test("a corrupt block found at boot is fetched from the in-sync peer", (t) => {
  const world = pairWithWrites();
  at(world, 3_000, () => {
    kill(world, "a");
    world.hosts.a.disk.corrupt.add(3);
    restart(world, "a");
  });
  at(world, 3_005, () => openLinks(world));
  runTo(world, 8_000);
  assertInSync(t, world);
  t.notOk(world.hosts.a.disk.corrupt.has(3), "the block is repaired");
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
  const codes = world.notes.flatMap(({ note }) => (note.what === "alert" ? [note.code] : []));
  t.ok(codes.includes("bad-block"), "and an alert was raised");
  t.end();
});

await t.test("the peer's acknowledgement never completes a write that it stored wrongly", (t) => {
  // 1. Inputs arrive faster than the peer acknowledges.
  // 2. `b`'s `wrote` frame has a wrong checksum for write 20.
  // Regression: the write was resent after newer writes to its block. The next `wrote` completed it
  // unverified, and the peer had older data over newer.
  const world = pairWithWrites();
  let forgedAt = 0;
  let isUnproven = false;
  let wasStandalone = false;
  world.onSend = (frame, from) => {
    const { body } = frame;
    const isTarget = body.kind === "wrote" && body.sums.some(([number]) => number === 20);
    if (forgedAt > 0 || from !== "b" || !isTarget) return frame;
    forgedAt = world.now;
    const sums = body.sums.map(([number, sum]) => [number, number === 20 ? sum + 1 : sum] as const);
    return { ...frame, body: { ...body, sums } };
  };
  world.afterEach = () => {
    const { right, completed } = statusOf(world, "a");
    wasStandalone ||= right === "sole";
    if (!wasStandalone && completed >= 20) isUnproven = true;
  };
  at(world, 1_000, () => {
    world.delay = () => 2;
  });
  inputEvery(world, 1_500, 1_510, 0.4);
  runTo(world, 1_520);
  t.ok(forgedAt > 0, "the checksum was forged");
  runTo(world, 4_000);
  t.notOk(isUnproven, "with a peer it stays incomplete");
  t.ok(wasStandalone, "a went standalone");
  t.ok(statusOf(world, "a").completed >= 20, "standalone, it completes");
  assertInSync(t, world);
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "the resync made the copies equal");
  t.end();
});
