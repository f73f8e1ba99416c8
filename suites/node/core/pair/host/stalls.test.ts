/**
 * Goal: a host that could say nothing takes its own silence for nobody else's, and one whose disk or machine stands still for ever leaves the VM to somebody.
 * Method: schedules found by attacking the finished core, told to two host cores in the small world of world.ts. Times are milliseconds of virtual time.
 */
import t from "tap";
import { BLOCK_SIZE } from "../../../../../node/core/units.ts";
import {
  ask,
  CONTINUE,
  cut,
  die,
  FORCE,
  isDuplex,
  watchTwice,
  written,
} from "../../support/courses.ts";
import { boot, cutService, healService, inputEvery, openAll, stand } from "../../support/world.ts";
import {
  at,
  createWorld,
  HOSTS,
  type Host,
  otherOf,
  runTo,
  type World,
} from "../../support/world-state.ts";

/** Nothing becomes durable there before `until`. */
function standStill(world: World, name: Host, from: number, until: number): void {
  world.commitTime = (host) =>
    host === name && world.now >= from && world.now < until ? until - world.now : 0.5;
}

for (const [back, took] of [
  ["a", 100],
  ["a", 300],
  ["b", 300],
] as const) {
  await t.test(`elected ${back} is back beside a forced peer, and starts in ${took} ms`, (t) => {
    // 1. The service is away: `a` is elected. It dies, and an operator forces `b`, which serves. 2. `a` is back, and so are all links; its disk is busy, and takes 300 ms for the page of its
    // start. 3. Until then it can say no hello, and the higher host says nothing before it hears one: `a` took that for the peer's silence, went alone at once, and served its old copy beside `b`.
    const other = otherOf(back);
    const world = written();
    const twice = watchTwice(world);
    inputEvery(world, 1_000, 12_000, 50);
    if (back === "b") at(world, 1_500, () => ask(world, "a", { op: "switch-over" }));
    at(world, 2_000, () => cutService(world));
    at(world, 4_000, () => die(world, back));
    at(world, 5_000, () => ask(world, other, FORCE));
    standStill(world, back, 7_000, 7_000 + took);
    at(world, 7_000, () => boot(world, back));
    at(world, 7_005, () => openAll(world));
    runTo(world, 12_000);
    t.equal(twice.count, 0, "never both");
    t.match(stand(world, other), { running: true, intake: true }, `${other} serves`);
    t.match(stand(world, back), { right: "ceded", running: false, session: true }, "it is backed");
    t.end();
  });
}

await t.test("the disk of an elected host stands still, and its peer is forced", (t) => {
  // 1. No service; `a` is elected, the VM was moved to `b`. 2. `a`'s disk stands still for 10 s, and the links blink: `a` cannot greet, and `b` may not go alone. 3. An operator forces `b`. 4. The disk
  // answers: `a` had heard nobody, for it had greeted nobody, and served its old copy beside `b`, over links that were well for 9 s.
  const world = written();
  const twice = watchTwice(world);
  inputEvery(world, 1_000, 20_000, 50);
  at(world, 2_000, () => cutService(world));
  at(world, 4_000, () => ask(world, "a", { op: "switch-over" }));
  standStill(world, "a", 5_000, 15_000);
  at(world, 5_500, () => cut(world));
  at(world, 5_600, () => openAll(world));
  at(world, 10_000, () => ask(world, "b", FORCE));
  runTo(world, 20_000);
  t.equal(twice.count, 0, "never both");
  t.match(stand(world, "b"), { running: true, intake: true }, "b serves");
  t.match(stand(world, "a"), { right: "ceded", running: false, session: true }, "a backs it");
  t.end();
});

await t.test("the same without an operator, by policy `continue`", (t) => {
  // `b` goes on alone while `a`'s disk stands still. It answers, the links are well: `a` went alone too, unasked.
  const world = written(createWorld(undefined, CONTINUE));
  const twice = watchTwice(world);
  inputEvery(world, 1_000, 20_000, 50);
  at(world, 4_000, () => ask(world, "a", { op: "switch-over" }));
  standStill(world, "a", 5_000, 8_000);
  at(world, 5_500, () => cut(world));
  at(world, 5_600, () => openAll(world));
  runTo(world, 20_000);
  t.equal(twice.count, 0, "never both");
  isDuplex(t, world, "b");
  t.end();
});

await t.test("a host that was alone comes back beside a forced peer, and starts slowly", (t) => {
  // As above, but `a` had been granted: nobody boots in a split brain, as long as they can hear of it.
  const world = written();
  const twice = watchTwice(world);
  inputEvery(world, 1_000, 12_000, 50);
  at(world, 2_000, () => cut(world));
  at(world, 3_000, () => die(world, "a"));
  at(world, 5_000, () => ask(world, "b", FORCE));
  standStill(world, "a", 7_000, 7_300);
  at(world, 7_000, () => boot(world, "a"));
  at(world, 7_005, () => openAll(world));
  runTo(world, 12_000);
  t.equal(twice.count, 0, "never both");
  t.match(stand(world, "a"), { right: "sole", running: false, derived: "split-brain" });
  t.match(stand(world, "b"), { right: "sole", running: true, derived: "split-brain" });
  t.end();
});

for (const isBack of [false, true]) {
  await t.test(
    `the disk of an elected host never answers again; the service is ${isBack ? "back" : "away"}`,
    (t) => {
      // `b` has ceded, and holds everything. `a` was waited for, for ever, and as long as it was there an operator's word on `b` was refused: "the peer is there".
      const world = written();
      const twice = watchTwice(world);
      inputEvery(world, 1_000, 30_000, 50);
      at(world, 2_000, () => cutService(world));
      standStill(world, "a", 6_000, 20_000);
      if (isBack) at(world, 9_000, () => healService(world));
      at(world, 15_000, () => ask(world, "b", FORCE));
      runTo(world, 16_000);
      t.match(stand(world, "b"), { right: "sole", running: true, intake: true }, "b serves");
      // It does answer after all.
      runTo(world, 28_000);
      t.equal(twice.count, 0, "never both");
      t.match(stand(world, "b"), { running: true, intake: true }, "b serves on");
      t.match(stand(world, "a"), { running: false, session: true, barred: null }, "a backs it");
      t.end();
    },
  );
}

for (const [what, first, later] of [
  ["hangs for ever in one machine, and takes 30 ms in the next", 1e9, 30],
  ["takes 7 s", 7_000, 7_000],
] as const) {
  await t.test(`the first run of a guest ${what}`, (t) => {
    // After 5 s the VM boots in another machine. That one had a single tick, and so had all that followed; and a guest that needs longer than 5 s had no chance at all.
    const world = written();
    let hung: string | undefined;
    world.runTime = (host) => {
      const { guest } = world.hosts[host];
      if (world.now < 2_000 || guest?.exec !== 0) return 0.1;
      hung ??= guest.vmBoot.id;
      return guest.vmBoot.id === hung ? first : later;
    };
    inputEvery(world, 1_000, 25_000, 50);
    at(world, 2_000, () => die(world, "a"));
    runTo(world, 25_000);
    const { completed } = stand(world, "b");
    t.ok(completed > 100, `${completed} writes are complete`);
    t.end();
  });
}

await t.test("a block has rotted on both hosts, and an operator boots one copy as it is", (t) => {
  // `b` is to take the VM over, finds the block, and `a` has not got it either: `b` fell silent, so that `a` could take over, and stayed so until it was restarted. `a` was forced, and served without a peer for ever.
  const world = written();
  runTo(world, 5_000);
  for (const name of HOSTS) {
    const { disk } = world.hosts[name];
    disk.blocks.set(3, new Uint8Array(BLOCK_SIZE).fill(name === "a" ? 9 : 8));
    disk.rotten.add(3);
  }
  at(world, 5_000, () => ask(world, "a", { op: "switch-over" }));
  at(world, 9_000, () => ask(world, "a", { op: "force-boot", damaged: true, wallMs: 1 }));
  runTo(world, 20_000);
  isDuplex(t, world, "a");
  t.end();
});

await t.test("a host that gave a boot up for a rotten block is made whole by its peer", (t) => {
  // The peer's answer is of no use (it was read wrongly); the peer takes over and boots. The host comes back in the same process, and does not count as equal with that block.
  const world = written();
  runTo(world, 5_000);
  const { disk } = world.hosts.b;
  disk.blocks.set(3, new Uint8Array(BLOCK_SIZE).fill(8));
  disk.rotten.add(3);
  world.onSend = (frame) =>
    frame.body.kind === "fetched" ? { ...frame, body: { ...frame.body, block: null } } : frame;
  at(world, 5_000, () => ask(world, "a", { op: "switch-over" }));
  runTo(world, 20_000);
  isDuplex(t, world, "a");
  t.same([...disk.rotten], [], "the block is whole");
  t.end();
});
