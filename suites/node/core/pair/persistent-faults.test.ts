/**
 * Goal: what is broken in one direction alone, stands still for a moment, or has rotted on both hosts, costs neither the service for ever nor an acknowledged write.
 * Method: schedules told to two host cores in the small world of world.ts. Times are milliseconds of virtual time.
 */
import t from "tap";
import { BLOCK_SIZE } from "../../../../node/core/units.ts";
import {
  ask,
  cut,
  die,
  FORCE,
  isDuplex,
  isInSync,
  NO_SERVICE,
  watchAnswers,
  written,
} from "../support/courses.ts";
import { corruptNewest, pagesOf } from "../support/pages.ts";
import {
  boot,
  completeOf,
  cutService,
  healService,
  inputEvery,
  lackedBy,
  openAll,
  restart,
  stand,
} from "../support/world.ts";
import {
  at,
  blankDisk,
  createWorld,
  HOSTS,
  type Host,
  runTo,
  type World,
} from "../support/world-state.ts";

await t.test("the newest page of a host that was alone rots", (t) => {
  // 1. All links are cut; `a` is granted, and serves alone. 2. It loses its power, and the page that says `sole` rots: the other slot said `open`. 3. They meet as two that are equal, the
  // copies differ, and `b`, which did not restart, was the source: all that `a` had acknowledged alone was overwritten.
  const world = written();
  const pages = pagesOf(world, "a");
  at(world, 2_000, () => cut(world));
  inputEvery(world, 2_500, 6_000, 50);
  runTo(world, 10_000);
  const owed = completeOf(world, "a");
  t.match(stand(world, "a"), { right: "sole", intake: true });
  die(world, "a");
  corruptNewest(world, "a", pages);
  at(world, 11_000, () => boot(world, "a"));
  at(world, 11_002, () => openAll(world));
  runTo(world, 16_000);
  for (const host of HOSTS) t.same(lackedBy(world, host, owed), [], `all is on ${host}`);
  t.end();
});

/** From 5,000 to 6,300 ms nothing becomes durable there. */
function standStill(world: World, hosts: readonly Host[]): void {
  world.commitTime = (host) =>
    hosts.includes(host) && world.now > 5_000 && world.now < 6_300 ? 6_300 - world.now : 0.5;
}

const isServed = (world: World): boolean => HOSTS.some((host) => stand(world, host).intake);

await t.test("the disk of an elected host stands still for 1.3 s", (t) => {
  // Without a service `a` is elected, and `b` has ceded: `a` called its disk dead for the life of the process, and nobody ever served again.
  const world = written(createWorld(undefined, NO_SERVICE));
  inputEvery(world, 1_000, 12_000, 50);
  standStill(world, ["a"]);
  runTo(world, 12_000);
  t.ok(isServed(world), "somebody serves");
  t.end();
});

await t.test("the disk of a host that is alone stands still for 1.3 s", (t) => {
  // `b` returns later, and is refused: the service's record names `a`.
  const world = written();
  inputEvery(world, 1_000, 12_000, 50);
  at(world, 3_000, () => die(world, "b"));
  standStill(world, ["a"]);
  at(world, 7_000, () => boot(world, "b"));
  at(world, 7_002, () => openAll(world));
  runTo(world, 12_000);
  isDuplex(t, world, "a");
  t.end();
});

await t.test("the disks of both hosts stand still for 1.3 s", (t) => {
  // As on one storage. Both called their own dead, each told the other to go on alone, and nobody could.
  const world = written();
  inputEvery(world, 1_000, 12_000, 50);
  standStill(world, HOSTS);
  runTo(world, 12_000);
  t.ok(isServed(world), "somebody serves");
  t.end();
});

for (const [dead, left] of [
  ["b", "a"],
  ["a", "b"],
] as const) {
  await t.test(`${dead} dies, and the disk of ${left} stands still for 1.3 s`, (t) => {
    // What takes one host may shake the other one's disk. It was called dead before it could claim, and nobody served until somebody restarted it.
    const world = written();
    inputEvery(world, 1_000, 12_000, 50);
    at(world, 5_000, () => die(world, dead));
    standStill(world, [left]);
    runTo(world, 12_000);
    t.match(stand(world, left), { right: "sole", intake: true }, `${left} serves`);
    t.end();
  });
}

await t.test("the disk of the runner stands still for 1.3 s amid T5", (t) => {
  // One slot says `open`, the second one waits, and `b`, which has ceded, was told nothing yet: `a` gave its disk up, and `b` could not go on.
  const world = written();
  at(world, 2_000, () => cutService(world));
  at(world, 5_000, () => healService(world));
  inputEvery(world, 1_000, 12_000, 50);
  let until = 0;
  world.commitTime = (host) => {
    const isAmid = world.now > 5_000 && world.hosts.a.disk.page?.right === "open";
    if (host === "a" && isAmid && until === 0) until = world.now + 1_300;
    return host === "a" && world.now < until ? until - world.now : 0.5;
  };
  runTo(world, 12_000);
  t.ok(until > 0, "it stood still");
  isInSync(t, world);
  t.end();
});

await t.test("the runner's disk never answers again, and the service is away for a while", (t) => {
  // `a` asked `b` to cede, and could not write down that it is elected. The service came back, and `b`, with a whole copy, waited for `a` for ever; nor could it be forced beside it.
  const world = written();
  inputEvery(world, 1_000, 12_000, 50);
  at(world, 3_000, () => cutService(world));
  world.commitTime = (host) => (host === "a" && world.now > 3_000 ? 1_000_000 : 0.5);
  at(world, 6_000, () => healService(world));
  runTo(world, 10_000);
  const before = HOSTS.map((host) => stand(world, host).completed);
  runTo(world, 11_000);
  t.ok(isServed(world), "somebody serves");
  t.ok(
    HOSTS.some((host, at) => stand(world, host).completed >= (before[at] ?? 0) + 15),
    "inputs complete",
  );
  t.end();
});

await t.test("frames of the elected runner are lost, those of its peer are not", (t) => {
  // `a` says hello again and again, and each one ended the silence at `b`; every answer was lost. `b` neither met it nor went on alone, and no write completed for as long as the cut lasted.
  const world = written();
  at(world, 1_000, () => ask(world, "a", { op: "switch-over" }));
  at(world, 1_500, () => cutService(world));
  inputEvery(world, 2_000, 12_000, 50);
  runTo(world, 4_000);
  t.match(stand(world, "b"), { right: "elected", running: true, intake: true });
  world.onSend = (frame, from) => (from === "b" ? null : frame);
  runTo(world, 10_000);
  const before = stand(world, "b").completed;
  runTo(world, 11_000);
  t.ok(stand(world, "b").completed >= before + 15, "inputs complete");
  t.end();
});

await t.test("frames of an elected host are lost, and its peer was forced", (t) => {
  // 1. Elected `b` dies; `a` is forced, and serves. 2. `b` returns over links that carry the frames of `a` alone. Each hello says that `a` is alone; `b` counted it as lost all the same, and served its old copy beside it.
  const world = written();
  at(world, 1_000, () => ask(world, "a", { op: "switch-over" }));
  at(world, 1_500, () => cutService(world));
  at(world, 4_000, () => die(world, "b"));
  at(world, 4_500, () => ask(world, "a", FORCE));
  runTo(world, 6_000);
  t.match(stand(world, "a"), { right: "sole", intake: true });
  world.onSend = (frame, from) => (from === "b" ? null : frame);
  boot(world, "b");
  openAll(world);
  runTo(world, 11_000);
  t.match(stand(world, "a"), { right: "sole", intake: true }, "a serves");
  t.match(stand(world, "b"), { right: "elected", running: false }, "b does not");
  t.end();
});

await t.test("frames of a host that is alone are lost, and it restarts", (t) => {
  // `a` has ceded, and says hello again and again. `b` answered each time, in vain, and booted no VM beside a hello: nobody served for as long as the cut lasted.
  const world = written();
  at(world, 1_000, () => ask(world, "a", { op: "switch-over" }));
  at(world, 1_500, () => cutService(world));
  at(world, 2_900, () => die(world, "a"));
  runTo(world, 3_500);
  t.match(stand(world, "b"), { right: "sole", intake: true });
  world.onSend = (frame, from) => (from === "b" ? null : frame);
  boot(world, "a");
  restart(world, "b");
  openAll(world);
  runTo(world, 8_000);
  t.match(stand(world, "b"), { right: "sole", intake: true }, "b serves");
  world.onSend = (frame) => frame;
  at(world, 8_100, () => healService(world));
  runTo(world, 14_000);
  isDuplex(t, world, "b");
  t.end();
});

/** Bytes change on the disk of a host without power, and the checksum there tells. */
function rot(world: World, host: Host, lba: number): void {
  const { disk } = world.hosts[host];
  disk.blocks.set(lba, new Uint8Array(BLOCK_SIZE).fill(9));
  disk.rotten.add(lba);
}

await t.test("a block has rotted on each host, another one, and both lose their power", (t) => {
  // Each holds the other's block whole. Neither copy was the better one, so both were barred for ever.
  const world = written();
  runTo(world, 10_000);
  for (const host of HOSTS) die(world, host);
  rot(world, "a", 3);
  rot(world, "b", 4);
  at(world, 11_000, () => {
    for (const host of HOSTS) boot(world, host);
    openAll(world);
  });
  runTo(world, 16_000);
  isDuplex(t, world, "a");
  t.end();
});

for (const hasService of [true, false]) {
  await t.test(
    `the elected host's disk is replaced, ${hasService ? "with" : "without"} a service`,
    (t) => {
      // `b` has ceded, and holds the only copy. The alert asks for an operator, whose word `b` refused for as long as the blank peer was there.
      const services = hasService ? {} : { services: [] };
      const policies = { release: "received", mismatch: "keep-active", ...services } as const;
      const world = written(createWorld(undefined, policies));
      if (hasService) at(world, 1_000, () => cutService(world));
      runTo(world, 2_500);
      t.match(stand(world, "b"), { right: "ceded" });
      die(world, "a");
      world.hosts.a.disk = blankDisk();
      at(world, 3_000, () => {
        if (hasService) healService(world);
        boot(world, "a");
        openAll(world);
      });
      at(world, 4_000, () => ask(world, "b", FORCE));
      runTo(world, 7_000);
      t.match(stand(world, "b"), { running: true, intake: true }, "b serves");
      t.match(
        stand(world, "a"),
        { right: hasService ? "open" : "ceded", session: true },
        "a backs it",
      );
      t.end();
    },
  );
}

for (const what of ["links", "service"] as const) {
  await t.test(`both disks stand still for 1.6 s, and the ${what} for 1.3 of them`, (t) => {
    // 1. One network carries the storage of both hosts, and the links between them (or to the service); it fails. 2. Nobody could take over, so both wait for their disks. 3. The links are back first.
    // Each host finds that its peer could serve, and that its own disk has stood still for too long: both give it up, within the time that a word of it takes. 4. Nobody serves again until
    // somebody restarts a host.
    for (const [delay, lag] of [
      [5, 0],
      [8, 4],
    ] as const) {
      const world = createWorld();
      boot(world, "a");
      at(world, lag, () => boot(world, "b"));
      at(world, lag + 5, () => openAll(world));
      world.delay = () => delay;
      at(world, 1_000, () => ask(world, "a", { op: "level", level: 3 }));
      inputEvery(world, 1_990, 8_000, 20);
      at(world, 2_500, () => {
        world.commitTime = () => (world.now < 4_100 ? 4_100 - world.now : 0.5);
        if (what === "links") cut(world);
        else cutService(world);
      });
      at(world, 3_800, () => {
        if (what === "links") openAll(world);
        else healService(world);
      });
      runTo(world, 7_000);
      const answers = watchAnswers(world);
      runTo(world, 8_000);
      t.ok(answers.a + answers.b > 40, "clients have answers");
    }
    t.end();
  });
}
