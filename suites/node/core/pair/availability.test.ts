/**
 * The pair serves, with every acknowledged write, whenever one of its hosts could.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - `right` is what a host may do without its peer. An `open` host needs a grant from the quorum
 *   service to continue. An `elected` host may continue unasked, because its peer has `ceded`
 *   (agreed not to). `sole` is standalone.
 * - The page is a host's persisted metadata. A generation is like a data generation UUID in DRBD.
 *   Intents are the bits of the write-intent log.
 * - `alink0` and `alink1` are the replication links. A hello starts or answers a handshake.
 * - A forced host was booted by an operator, without its peer or a quorum service. A barred host
 *   may not boot the VM. `derived` is the state that operators see. Duplex means redundant.
 */
import t from "tap";
import { BLOCK_SIZE } from "../../../../node/core/units.ts";
import {
  alertCodesOf,
  assertDuplex,
  crash,
  FORCE,
  pairWithWrites,
  resyncingPair,
  sendCommand,
} from "../support/schedules.ts";
import {
  closeLink,
  completedWritesOf,
  cutService,
  healService,
  inputEvery,
  kill,
  missingOn,
  openLinks,
  startHost,
  statusOf,
} from "../support/world.ts";
import { at, createWorld, HOSTS, runTo } from "../support/world-state.ts";

for (const fate of ["is cut off from its peer", "has died since"] as const) {
  await t.test(`a forced host restarts, and ${fate} when its peer returns`, (t) => {
    // 1. The quorum service and `a` fail together. `b` is forced, and cannot report that to the
    //    service.
    // 2. `b` restarts and the service returns. `b` connects before its startup page is durable, so
    //    it only subscribes to the service's record.
    // 3. `a` returns.
    // Regression: `a` was granted the generation from before the force, and served a stale copy
    // alongside `b`.
    const world = pairWithWrites();
    at(world, 2_000, () => {
      cutService(world);
      crash(world, "a");
    });
    at(world, 3_000, () => sendCommand(world, "b", FORCE));
    inputEvery(world, 3_500, 4_500, 50);
    at(world, 5_000, () => {
      kill(world, "b");
      healService(world);
      startHost(world, "b");
    });
    runTo(world, 6_900);
    t.match(statusOf(world, "b"), { right: "sole", running: true, acceptsInput: true });
    at(world, 7_000, () => {
      if (fate === "has died since") kill(world, "b");
      startHost(world, "a");
    });
    runTo(world, 10_000);
    t.match(
      statusOf(world, "a"),
      { right: "open", running: false, acceptsInput: false },
      "a is refused",
    );
    t.end();
  });
}

for (const newer of ["neither", "the corrupt one"] as const) {
  await t.test(`an idle block is corrupted and both hosts lose power; ${newer} is newer`, (t) => {
    // 1. The guest is idle, so every write-intent bit is cleared.
    // 2. Block 3 of `a` is corrupted and fails its checksum.
    // 3. Both hosts lose power.
    // 4. They reconnect: both have restarted, and an extent differs that no write-intent bit
    //    covers.
    // Regression: with neither copy newer, the handshake was refused for ever. With `a` newer, it
    // went standalone, found the block at boot and took itself out of service for ever, although
    // `b` had ceded and held everything.
    const world = pairWithWrites();
    runTo(world, 9_990);
    const required = completedWritesOf(world, "a");
    at(world, 10_000, () => {
      for (const host of HOSTS) crash(world, host);
      const { a, b } = world.hosts;
      a.disk.blocks.set(3, new Uint8Array(BLOCK_SIZE).fill(7));
      a.disk.corrupt.add(3);
      const { applied } = b.disk;
      if (newer === "the corrupt one" && applied !== null)
        b.disk.applied = { ...applied, number: applied.number - 1 };
    });
    at(world, 11_000, () => {
      for (const host of HOSTS) startHost(world, host);
    });
    at(world, 11_005, () => openLinks(world));
    runTo(world, 20_000);
    // The resync from `b` ends before either host may boot, so the preferred one does.
    assertDuplex(t, world, "a");
    t.ok(required.has(3), "the block was complete");
    for (const host of HOSTS) t.same(missingOn(world, host, required), [], `and is on ${host}`);
    t.end();
  });
}

await t.test("a VM that becomes ready during the handshake keeps serving", (t) => {
  // 1. There is no quorum service, and `a` is elected. The VM moves to `b`, which has ceded.
  // 2. alink0 closes during the boot. `b` replies to the next hello that no VM runs.
  // 3. The VM becomes ready, accepts input under its lease, and writes to extents without a
  //    write-intent bit.
  // 4. The session opens with the outdated state of both hellos.
  // Regression: `b` cleared the intents of writes in flight, and sent the writes before the
  // heartbeat that names their boot. `a` attributed the first to an older boot and closed the
  // session. At the next handshake, extents differed that no intent covered. `b` could not go
  // standalone and `a` acknowledged no heartbeat, so the VM hung although hosts and links were
  // healthy.
  const world = pairWithWrites(
    createWorld(undefined, { release: "received", mismatch: "keep-active", bootDelay: 50 }),
  );
  at(world, 1_500, () => cutService(world));
  at(world, 4_000, () => sendCommand(world, "a", { op: "switch-over" }));
  let isDue = true;
  world.afterEach = () => {
    if (!isDue || world.now < 4_000) return;
    const boots = world.notes.find(
      ({ host, note }) => host === "b" && note.what === "vm" && note.state === "booting",
    );
    if (boots === undefined) return;
    isDue = false;
    const { time } = boots;
    world.lbaOf = (number) => 64 * ((number % 8) + 1);
    at(world, time + 40, () => {
      world.delay = () => 5;
    });
    // In ms after the boot begins: the hello arrives at 49, the VM is ready at 51, and the
    // session's first frame arrives at 59.
    at(world, time + 44, () => closeLink(world, "alink0"));
    inputEvery(world, time + 52, time + 59, 1);
    at(world, time + 300, () => {
      world.delay = () => 0.3;
    });
  };
  runTo(world, 8_000);
  t.notOk(isDue, "the VM was moved");
  t.match(statusOf(world, "b"), { running: true, acceptsInput: true }, "b serves");
  t.same(alertCodesOf(world, 4_000), [], "and no divergence alert is raised");
  t.end();
});

await t.test("a corrupt block found between sessions does not bar the elected host", (t) => {
  // 1. There is no quorum service. `a` is elected, and the VM runs on `b`.
  // 2. A block of `a` is corrupted while `a` runs.
  // 3. The VM moves back. While `a` reads its volumes, alink0 closes; the next session takes a
  //    round trip.
  // 4. `a` finds the block with no session open.
  // Regression: `a` barred itself until a restart. `b` had ceded, so no host ever served.
  const world = pairWithWrites();
  at(world, 1_500, () => cutService(world));
  at(world, 4_000, () => sendCommand(world, "a", { op: "switch-over" }));
  at(world, 5_000, () => world.hosts.a.disk.corrupt.add(3));
  at(world, 6_000, () => sendCommand(world, "b", { op: "switch-over" }));
  let isDue = true;
  world.afterEach = () => {
    if (!isDue || world.now < 6_000) return;
    const boots = world.notes.find(
      ({ time, host, note }) =>
        time >= 6_000 && host === "a" && note.what === "vm" && note.state === "booting",
    );
    if (boots === undefined) return;
    isDue = false;
    // The volumes are read 1 ms after the boot begins.
    at(world, boots.time + 0.6, () => {
      world.delay = () => 5;
      closeLink(world, "alink0");
    });
    at(world, boots.time + 30, () => {
      world.delay = () => 0.3;
    });
  };
  runTo(world, 8_900);
  t.notOk(isDue, "the VM was moved back");
  t.match(statusOf(world, "a"), {
    right: "elected",
    running: true,
    acceptsInput: true,
    barred: null,
  });
  at(world, 9_000, () => healService(world));
  runTo(world, 15_000);
  assertDuplex(t, world, "a");
  t.notOk(world.hosts.a.disk.corrupt.has(3), "the block is repaired");
  t.end();
});

await t.test("a block that is rewritten faster than it can be copied still resyncs", (t) => {
  // 1. `a` is standalone. Its guest writes block 3 with every commit, like a database header.
  // 2. `b` returns. Block 3 is dirty, so its writes are not mirrored, and each invalidates the copy
  //    in flight.
  // Regression: the block was copied again for as long as the load lasted. If `a` died hours later,
  // `b` was still inconsistent.
  const world = resyncingPair();
  world.lbaOf = (number) => (number <= 12 ? number % 7 : 3);
  inputEvery(world, 10_500, 15_500, 1);
  runTo(world, 15_400);
  t.match(statusOf(world, "a"), {
    right: "open",
    derived: "duplex",
    running: true,
    acceptsInput: true,
  });
  t.match(statusOf(world, "b"), { right: "open", derived: "duplex" });
  t.end();
});
