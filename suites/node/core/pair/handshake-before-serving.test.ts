/**
 * Goal: a host that fell silent for a reason of its own, or started while its peer greeted it, hears what became of the VM before it serves; and hosts that cannot help each other say so once.
 * Method: schedules found by attacking the finished core, told to two host cores in the small world of world.ts. Times are milliseconds of virtual time.
 */
import t from "tap";
import {
  answersOf,
  ask,
  codesOf,
  cut,
  die,
  FORCE,
  isDuplex,
  NO_SERVICE,
  watchTwice,
  written,
} from "../support/courses.ts";
import { boot, cutService, inputEvery, openAll, stand } from "../support/world.ts";
import {
  at,
  blankDisk,
  createWorld,
  HOSTS,
  type Host,
  otherOf,
  runTo,
  type World,
} from "../support/world-state.ts";

/** The guest traps there once. */
function trapAt(world: World, name: Host, time: number): void {
  let isDone = false;
  world.trapsIn = (host) => {
    if (isDone || host !== name || world.now < time) return false;
    isDone = true;
    return true;
  };
}

/** As `written`, without a service; `elected` is. */
function preElected(elected: Host): World {
  const world = written(createWorld(undefined, NO_SERVICE));
  inputEvery(world, 1_000, 20_000, 50);
  if (elected === "a") return world;
  at(world, 2_000, () => die(world, "a"));
  at(world, 2_500, () => ask(world, "b", FORCE));
  at(world, 3_000, () => {
    boot(world, "a");
    openAll(world);
  });
  return world;
}

for (const elected of HOSTS) {
  const other = otherOf(elected);

  await t.test(`the guest of elected ${elected} traps, and its peer is forced`, (t) => {
    // 1. The guest traps: its host falls silent for 2 s, and boots nothing. 2. An operator forces the peer, which serves. 3. The host comes back. Nobody had greeted it, for it is the lower one
    // that greets: `a` took that for the peer's silence, and served its old copy beside `b`.
    const world = preElected(elected);
    const twice = watchTwice(world);
    runTo(world, 5_900);
    t.match(stand(world, elected), { right: "elected", running: true, session: true });
    trapAt(world, elected, 6_000);
    at(world, 7_000, () => ask(world, other, FORCE));
    runTo(world, 12_000);
    t.equal(twice.count, 0, "never both");
    t.match(stand(world, other), { running: true, intake: true }, `${other} serves`);
    t.match(stand(world, elected), { right: "ceded", running: false, session: true });
    t.end();
  });

  await t.test(`elected ${elected} is back while the guest of its forced peer has trapped`, (t) => {
    // 1. The elected host dies, its peer is forced, and serves. 2. The guest traps there, and the host falls silent, so that somebody else could take over. 3. The elected one is back, hears
    // nobody, and serves its old copy: a split brain, over links that are well.
    const world = preElected(elected);
    at(world, 6_000, () => die(world, elected));
    at(world, 6_500, () => ask(world, other, FORCE));
    trapAt(world, other, 9_000);
    at(world, 9_500, () => {
      boot(world, elected);
      openAll(world);
    });
    const twice = watchTwice(world);
    runTo(world, 15_000);
    // Where the VM has failed it is left to the peer, which has been made equal.
    t.equal(twice.count, 0, "never both");
    t.match(stand(world, elected), { running: true, intake: true }, `${elected} serves`);
    t.match(stand(world, other), { right: "ceded", running: false, session: true });
    t.end();
  });
}

await t.test("elected b is back beside a forced peer that greets seldom", (t) => {
  // 1. Links of 60 ms one way: `a` learns to wait 240 ms for an answer. 2. They are well again; `b` dies, and `a` is forced. 3. `b` is back, and is greeted while the page of its start is on its way:
  // it forgot that, heard nobody for 200 ms, and served its old copy beside `a`.
  const world = preElected("b");
  const twice = watchTwice(world);
  at(world, 6_000, () => {
    world.delay = () => 60;
    cut(world);
    openAll(world);
  });
  at(world, 7_000, () => {
    world.delay = () => 0.3;
  });
  at(world, 8_000, () => die(world, "b"));
  at(world, 8_500, () => ask(world, "a", FORCE));
  at(world, 11_000, () => {
    boot(world, "b");
    openAll(world);
  });
  runTo(world, 16_000);
  t.equal(twice.count, 0, "never both");
  t.match(stand(world, "a"), { running: true, intake: true }, "a serves");
  t.match(stand(world, "b"), { right: "ceded", running: false, session: true }, "b backs it");
  t.end();
});

for (const name of HOSTS) {
  for (const how of ["was drained", "fell silent after a trap"] as const) {
    await t.test(`${name} ${how}, and is forced beside a peer that serves`, (t) => {
      // `force-boot` is refused while the peer is there. It was accepted: without a session this host could not know.
      const world = written();
      const twice = watchTwice(world);
      inputEvery(world, 1_000, 12_000, 50);
      if (name === "b") at(world, 1_500, () => ask(world, "a", { op: "switch-over" }));
      if (how === "was drained") at(world, 5_000, () => ask(world, name, { op: "drain" }));
      else trapAt(world, name, 5_000);
      for (const time of [6_000, 6_400]) at(world, time, () => ask(world, name, FORCE));
      runTo(world, 12_000);
      t.equal(twice.count, 0, "never both");
      t.match(stand(world, otherOf(name)), { running: true, intake: true }, "the peer serves");
      t.same(answersOf(world, name).slice(-2), ["force-boot refused", "force-boot refused"]);
      t.end();
    });
  }

  await t.test(
    `${name} fell silent after a trap, and its peer is gone behind links that are up`,
    (t) => {
      const world = written();
      trapAt(world, name, 5_000);
      inputEvery(world, 1_000, 12_000, 50);
      if (name === "b") at(world, 1_500, () => ask(world, "a", { op: "switch-over" }));
      at(world, 4_990, () => {
        world.onSend = () => null;
        cutService(world);
      });
      for (const time of [6_000, 6_400]) at(world, time, () => ask(world, name, FORCE));
      runTo(world, 8_000);
      t.match(stand(world, name), { right: "sole", running: true, intake: true }, "it was forced");
      t.end();
    },
  );
}

await t.test("a copy that was alone is lost, and its peer waits for an operator", (t) => {
  // 1. `a` is granted, and serves alone. 2. Its disk is replaced. 3. `b` would go on, and is refused: it lacks what `a` acknowledged. They met again every 110 ms, with an alert on each host.
  const world = written();
  at(world, 2_000, () => cut(world));
  at(world, 4_000, () => die(world, "a"));
  at(world, 5_000, () => {
    world.hosts.a.disk = blankDisk();
    boot(world, "a");
    openAll(world);
  });
  runTo(world, 15_000);
  const alerts = codesOf(world, 5_000).length;
  t.ok(alerts > 0 && alerts < 10, `${alerts} alerts in 10 s`);
  at(world, 15_000, () => ask(world, "b", FORCE));
  runTo(world, 20_000);
  isDuplex(t, world, "b");
  t.end();
});

/** `b` is elected, `a` has ceded. */
function preElectedB(): World {
  const world = written(createWorld(undefined, NO_SERVICE));
  inputEvery(world, 1_000, 20_000, 50);
  at(world, 2_000, () => die(world, "a"));
  at(world, 2_500, () => ask(world, "b", FORCE));
  at(world, 3_000, () => {
    boot(world, "a");
    openAll(world);
  });
  return world;
}

for (const slow of [1, 100, 300, 600])
  await t.test(`both lose power, a was forced; its disk takes ${slow} ms for the start`, (t) => {
    const world = preElectedB();
    runTo(world, 5_900);
    t.match(stand(world, "b"), { right: "elected", running: true, session: true });
    at(world, 6_000, () => die(world, "b"));
    at(world, 6_500, () => ask(world, "a", FORCE));
    at(world, 9_000, () => {
      t.match(stand(world, "a"), { right: "sole", intake: true });
      die(world, "a");
    });
    at(world, 9_500, () => {
      world.commitTime = (host) => (host === "a" && world.now < 9_500 + slow ? slow : 0.5);
      boot(world, "b");
      boot(world, "a");
      openAll(world);
    });
    runTo(world, 15_000);
    t.match(stand(world, "a"), { running: true, intake: true }, "a serves");
    t.match(stand(world, "b"), { running: false }, "b does not serve its old copy");
    t.end();
  });
