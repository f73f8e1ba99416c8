/**
 * Goal: a pair serves, from a copy that holds all that was acknowledged, wherever one of its hosts could: schedules found by attacks on the finished core.
 * Method: host cores in the small world of world.ts. Times are milliseconds of virtual time.
 */
import t from "tap";
import { BLOCK_SIZE } from "../../../../node/core/units.ts";
import { ask, codesOf, die, FORCE, isDuplex, resyncing, written } from "../support/courses.ts";
import {
  boot,
  close,
  completeOf,
  cutService,
  healService,
  inputEvery,
  kill,
  lackedBy,
  openAll,
  stand,
} from "../support/world.ts";
import { at, createWorld, HOSTS, runTo } from "../support/world-state.ts";

for (const fate of ["is cut off from its peer", "has died since"] as const) {
  await t.test(`a forced host started again, and ${fate} when the other one returns`, (t) => {
    // 1. Service and `a` are lost together; `b` is forced, and nobody can be told. 2. `b` starts again, and the service is back. It is connected before the page of the start is
    // durable, and then hears `watch` alone. 3. `a` returns, and was granted the generation from before the force: it served an old copy, beside `b`.
    const world = written();
    at(world, 2_000, () => {
      cutService(world);
      die(world, "a");
    });
    at(world, 3_000, () => ask(world, "b", FORCE));
    inputEvery(world, 3_500, 4_500, 50);
    at(world, 5_000, () => {
      kill(world, "b");
      healService(world);
      boot(world, "b");
    });
    runTo(world, 6_900);
    t.match(stand(world, "b"), { right: "sole", running: true, intake: true });
    at(world, 7_000, () => {
      if (fate === "has died since") kill(world, "b");
      boot(world, "a");
    });
    runTo(world, 10_000);
    t.match(stand(world, "a"), { right: "open", running: false, intake: false }, "a is refused");
    t.end();
  });
}

for (const newer of ["neither", "the rotten one"] as const) {
  await t.test(`a cold block rots, both hosts lose their power; ${newer} is newer`, (t) => {
    // 1. The guest rests, every intent is cleared. 2. Block 3 of `a` rots: its bytes do not match its own checksum any more. 3. Both lose their power. 4. They meet: an extent
    // differs that no log names, and both have restarted. Neither newer: refused for ever. `a` newer: it went alone, found the block at its boot, and was silent for ever beside
    // a `b` that had ceded and holds everything.
    const world = written();
    runTo(world, 9_990);
    const owed = completeOf(world, "a");
    at(world, 10_000, () => {
      for (const host of HOSTS) die(world, host);
      const { a, b } = world.hosts;
      a.disk.blocks.set(3, new Uint8Array(BLOCK_SIZE).fill(7));
      a.disk.rotten.add(3);
      const { applied } = b.disk;
      if (newer === "the rotten one" && applied !== null)
        b.disk.applied = { ...applied, number: applied.number - 1 };
    });
    at(world, 11_000, () => {
      for (const host of HOSTS) boot(world, host);
    });
    at(world, 11_005, () => openAll(world));
    runTo(world, 20_000);
    isDuplex(t, world, "b");
    t.ok(owed.has(3), "the block was complete");
    for (const host of HOSTS) t.same(lackedBy(world, host, owed), [], `and is on ${host}`);
    t.end();
  });
}

await t.test("a VM that becomes ready between a hello and its session is served on", (t) => {
  // 1. No service: `a` is elected. The VM is moved to `b`, which has ceded. 2. While it boots alink0 closes; `b` answers the next hello: no VM runs. 3. The VM is ready, takes in
  // input under its lease, and writes to cold extents. 4. The session opens on the views of before: `b` cleared the intents of writes that are under way, and sent them before the
  // beat that names their boot. `a` took the first one for one of an older boot, and closed. 5. They meet again: extents differ that no log names. `b` may not go alone,
  // `a` confirms no beat: the VM stood still, with both hosts and all links well.
  const world = written(
    createWorld(undefined, { release: "received", mismatch: "keep-active", bootDelay: 50 }),
  );
  at(world, 1_500, () => cutService(world));
  at(world, 4_000, () => ask(world, "a", { op: "switch-over" }));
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
    // Ready at 51; the hello arrives at 49, the first frame of the session at 59.
    at(world, time + 44, () => close(world, "alink0"));
    inputEvery(world, time + 52, time + 59, 1);
    at(world, time + 300, () => {
      world.delay = () => 0.3;
    });
  };
  runTo(world, 8_000);
  t.notOk(isDue, "the VM was moved");
  t.match(stand(world, "b"), { running: true, intake: true }, "b serves");
  t.same(codesOf(world, 4_000), [], "and nobody is told that copies differ");
  t.end();
});

await t.test("a rotten block found between two sessions does not bar the elected host", (t) => {
  // 1. No service: `a` is elected, the VM runs on `b`. 2. A block of `a` rots under the running host. 3. The VM is moved back; while `a` reads its volumes alink0 closes, and the next
  // session is a round trip away. 4. `a` finds the block with no session open, and barred itself for as long as its process lives: `b` has ceded, and nobody served, ever.
  const world = written();
  at(world, 1_500, () => cutService(world));
  at(world, 4_000, () => ask(world, "a", { op: "switch-over" }));
  at(world, 5_000, () => world.hosts.a.disk.rotten.add(3));
  at(world, 6_000, () => ask(world, "b", { op: "switch-over" }));
  let isDue = true;
  world.afterEach = () => {
    if (!isDue || world.now < 6_000) return;
    const boots = world.notes.find(
      ({ time, host, note }) =>
        time >= 6_000 && host === "a" && note.what === "vm" && note.state === "booting",
    );
    if (boots === undefined) return;
    isDue = false;
    // The volumes are read at 1.
    at(world, boots.time + 0.6, () => {
      world.delay = () => 5;
      close(world, "alink0");
    });
    at(world, boots.time + 30, () => {
      world.delay = () => 0.3;
    });
  };
  runTo(world, 8_900);
  t.notOk(isDue, "the VM was moved back");
  t.match(stand(world, "a"), { right: "elected", running: true, intake: true, barred: null });
  at(world, 9_000, () => healService(world));
  runTo(world, 15_000);
  isDuplex(t, world, "a");
  t.notOk(world.hosts.a.disk.rotten.has(3), "it is whole again");
  t.end();
});

await t.test("a block that is written more often than it can be copied becomes equal", (t) => {
  // 1. `a` is alone, and its guest writes block 3 with every commit, as a database does its header. 2. `b` returns. Block 3 is dirty, so each write of it stays on `a`, and touches the
  // copy that is under way: it was copied again and again, for as long as the load lasted. 3. `a` dies after hours: `b` is inconsistent.
  const world = resyncing();
  world.lbaOf = (number) => (number <= 12 ? number % 7 : 3);
  inputEvery(world, 10_500, 15_500, 1);
  runTo(world, 15_400);
  t.match(stand(world, "a"), { right: "open", derived: "duplex", running: true, intake: true });
  t.match(stand(world, "b"), { right: "open", derived: "duplex" });
  t.end();
});
