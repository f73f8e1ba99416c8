/**
 * Goal: a VM goes on, with its clients' sessions, as long as one host has its memory, although that host may not go alone by itself; and at the level that was asked for last. Method: as
 * lockstep/progress.test.ts. Times are milliseconds of virtual time.
 */
import t, { type Test } from "tap";
import { ask, cut, die, isDuplex, NO_SERVICE, written } from "../../support/courses.ts";
import {
  boot,
  cutService,
  healService,
  inputEvery,
  openAll,
  restart,
  stand,
} from "../../support/world.ts";
import { at, createWorld, runTo, type World } from "../../support/world-state.ts";

/** `a` is elected, `b` has ceded, and both run the VM in lockstep. */
function preElected(): World {
  const world = written(createWorld(undefined, NO_SERVICE));
  at(world, 1_000, () => ask(world, "a", { op: "level", level: 3 }));
  inputEvery(world, 1_000, 12_000, 50);
  runTo(world, 2_000);
  return world;
}

/** `b` runs what `a` ran. */
function isSameVm(t: Test, world: World): void {
  const { running, vmBoot, lockstep } = world.hosts.b.core.peek();
  t.match({ running, vmBoot }, { running: true, vmBoot: { n: 1 } }, "b runs the same boot");
  t.equal(lockstep?.isOn, true, "and a follows");
}

// Each time: 1. No service: `a` is elected, and `b`, which has the VM in memory too, has ceded. 2. `a` has the VM no more. 3. The hosts meet, `b` gave its memory up, and the VM was booted anew:
// every client was reset.
const LOSSES: Readonly<Record<string, (world: World) => void>> = {
  "restarts within the silence": (world) => {
    restart(world, "a");
    at(world, 2_005, () => openAll(world));
  },
  "has a machine that hangs": (world) => {
    world.runTime = (host) => (host === "a" && world.now < 3_500 ? 1e9 : 0.1);
  },
  "has a machine that traps alone": (world) => {
    const last = world.hosts.a.guest?.exec ?? 0;
    world.trapsIn = (host, entry) => host === "a" && entry === last + 3;
  },
  "has a disk that stands still for 6 s": (world) => {
    world.commitTime = (host) => (host === "a" && world.now < 2_100 ? 6_000 : 0.5);
  },
};
for (const [what, lose] of Object.entries(LOSSES))
  await t.test(`clients keep their sessions when an elected runner ${what}`, (t) => {
    const world = preElected();
    lose(world);
    runTo(world, 14_000);
    isSameVm(t, world);
    t.end();
  });

await t.test("clients keep their sessions when an elected runner returns with the service", (t) => {
  // 1. The service is away, and `a` elected. 2. `a` dies; `b` has ceded, and waits. 3. Service and `a` are back: the pair is armed, and `b` gets its turn.
  const world = written();
  at(world, 1_000, () => ask(world, "a", { op: "level", level: 3 }));
  inputEvery(world, 1_000, 12_000, 50);
  at(world, 2_000, () => cutService(world));
  at(world, 5_000, () => die(world, "a"));
  at(world, 7_000, () => healService(world));
  at(world, 7_500, () => boot(world, "a"));
  at(world, 7_505, () => openAll(world));
  runTo(world, 14_000);
  isSameVm(t, world);
  isDuplex(t, world, "b");
  t.end();
});

for (const step of ["armed", "cede", "ceded"] as const)
  await t.test(`clients keep their sessions when all links blink behind \`${step}\``, (t) => {
    // 1. No service: elected `a` restarts, and `b`, which has the VM in memory, is to be elected. 2. The links break between two steps of that. 3. The hosts meet again, both `open` now: `b` tried to go
    // alone, which nobody grants it, for 2 s, and gave its memory up.
    const world = preElected();
    restart(world, "a");
    at(world, 2_005, () => openAll(world));
    let isCut = false;
    world.onSend = (frame) => {
      if (isCut || frame.body.kind !== step) return frame;
      isCut = true;
      // It has arrived; nothing that follows from it has.
      at(world, world.now + 0.4, () => cut(world));
      at(world, world.now + 20, () => openAll(world));
      return frame;
    };
    runTo(world, 14_000);
    t.ok(isCut, "amid the election");
    isSameVm(t, world);
    t.end();
  });

await t.test("no VM waits for a service that is gone again", (t) => {
  // 1. The service is away, `a` elected, and dies. 2. Both are back, and the service is lost again just before the hosts meet: each had seen it within 300 ms. 3. `b`, which has ceded, was to be
  // elected first, for which it takes a service: both hosts were there, and no VM ran until that was mended.
  const world = written();
  at(world, 1_000, () => ask(world, "a", { op: "level", level: 3 }));
  inputEvery(world, 1_000, 12_000, 50);
  at(world, 2_000, () => cutService(world));
  at(world, 5_000, () => die(world, "a"));
  at(world, 7_000, () => healService(world));
  at(world, 7_500, () => boot(world, "a"));
  at(world, 7_503, () => cutService(world));
  at(world, 7_505, () => openAll(world));
  runTo(world, 10_000);
  t.match(stand(world, "b"), { running: true, intake: true }, "b serves");
  t.end();
});

await t.test("the level that was asked for outlives a runner that restarts amid the join", (t) => {
  // 1. Both hosts are configured for Level 2, and an operator asks for Level 3. 2. While the copy of the machine is on its way `a` restarts, within the silence. 3. It boots the VM, and tells `b`
  // the level of its configuration: no copy was ever made again.
  const world = written();
  inputEvery(world, 1_000, 5_000, 50);
  at(world, 1_500, () => ask(world, "a", { op: "level", level: 3 }));
  let isLost = false;
  world.onSend = (frame) => {
    if (isLost || frame.body.kind !== "machine-part") return frame;
    isLost = true;
    at(world, world.now + 1, () => restart(world, "a"));
    at(world, world.now + 6, () => openAll(world));
    return frame;
  };
  runTo(world, 5_100);
  t.ok(isLost, "a restarted amid the join");
  t.equal(world.hosts.a.core.peek().lockstep?.isOn, true, "in lockstep");
  isDuplex(t, world, "a");
  t.end();
});
