/**
 * One-way links, stalled disks and corruption on both hosts cost neither an acknowledged write nor
 * the service for good. Scripted on two host cores (support/world.ts); times are virtual
 * milliseconds.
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

await t.test("the newest metadata page of a standalone host is corrupted", (t) => {
  // 1. All links are cut. `a` is granted, and serves standalone. 2. It loses power, and its `sole`
  // page is corrupted. The other slot says `open`.
  // Bug: they reconnected as equals with different copies. `b` had not restarted and became the
  // source, which overwrote everything that `a` had acknowledged while standalone.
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
  for (const host of HOSTS) t.same(lackedBy(world, host, owed), [], `every write is on ${host}`);
  t.end();
});

/** Stalls that host's disk from 5,000 to 6,300 ms. */
function stallDisk(world: World, hosts: readonly Host[]): void {
  world.commitTime = (host) =>
    hosts.includes(host) && world.now > 5_000 && world.now < 6_300 ? 6_300 - world.now : 0.5;
}

const isServed = (world: World): boolean => HOSTS.some((host) => stand(world, host).intake);

await t.test("the disk of an elected host stalls for 1.3 s", (t) => {
  // Without a quorum service, `a` is elected and `b` has ceded.
  // Bug: `a` marked its disk dead until a restart, and no host served again.
  const world = written(createWorld(undefined, NO_SERVICE));
  inputEvery(world, 1_000, 12_000, 50);
  stallDisk(world, ["a"]);
  runTo(world, 12_000);
  t.ok(isServed(world), "somebody serves");
  t.end();
});

await t.test("the disk of a standalone host stalls for 1.3 s", (t) => {
  // `b` returns later and is refused, because the quorum record names `a`.
  const world = written();
  inputEvery(world, 1_000, 12_000, 50);
  at(world, 3_000, () => die(world, "b"));
  stallDisk(world, ["a"]);
  at(world, 7_000, () => boot(world, "b"));
  at(world, 7_002, () => openAll(world));
  runTo(world, 12_000);
  isDuplex(t, world, "a");
  t.end();
});

await t.test("the disks of both hosts stall for 1.3 s", (t) => {
  // As on shared storage.
  // Bug: each marked its own disk dead and told the other to go standalone, which neither could.
  const world = written();
  inputEvery(world, 1_000, 12_000, 50);
  stallDisk(world, HOSTS);
  runTo(world, 12_000);
  t.ok(isServed(world), "somebody serves");
  t.end();
});

for (const [dead, left] of [
  ["b", "a"],
  ["a", "b"],
] as const) {
  await t.test(`${dead} dies, and the disk of ${left} stalls for 1.3 s`, (t) => {
    // The fault that kills one host may stall the other's disk.
    // Bug: that disk was marked dead before its host could claim, and no host served until a
    // restart.
    const world = written();
    inputEvery(world, 1_000, 12_000, 50);
    at(world, 5_000, () => die(world, dead));
    stallDisk(world, [left]);
    runTo(world, 12_000);
    t.match(stand(world, left), { right: "sole", intake: true }, `${left} serves`);
    t.end();
  });
}

await t.test("the active host's disk stalls for 1.3 s while the pair arms (T5)", (t) => {
  // One page slot says `open`, the second write is stalled, and `b`, which has ceded, knows nothing
  // yet.
  // Bug: `a` failed its disk, and `b` could not continue.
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
  t.ok(until > 0, "the disk stalled");
  isInSync(t, world);
  t.end();
});

await t.test(
  "the active host's disk stalls for ever, and the quorum service is down for a while",
  (t) => {
    // `a` asked `b` to cede, but could not persist that it is elected.
    // Bug: after the service returned, `b` waited for `a` for ever despite its complete copy, and
    // could not be forced.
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
  },
);

await t.test("frames from the elected active host are lost, but not those from its peer", (t) => {
  // Bug: `a` kept sending hellos, each of which reset `b`'s failure timeout, and every reply was
  // lost. `b` neither connected nor went standalone, so no write completed during the cut.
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
  // 1. Elected `b` dies. `a` is forced, and serves. 2. `b` returns over links that carry only `a`'s
  // frames. Each hello says that `a` is standalone.
  // Bug: `b` still treated `a` as dead, and served its stale copy.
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

await t.test("frames from a standalone host are lost, and it restarts", (t) => {
  // `a` has ceded, and keeps sending hellos.
  // Bug: `b`'s replies were lost, and it booted no VM while a handshake was open, so no host served
  // during the cut.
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

/** Corrupts a block of a powered-off host, so that it fails its checksum. */
function corrupt(world: World, host: Host, lba: number): void {
  const { disk } = world.hosts[host];
  disk.blocks.set(lba, new Uint8Array(BLOCK_SIZE).fill(9));
  disk.rotten.add(lba);
}

await t.test("each host has a different corrupt block, and both lose power", (t) => {
  // Each has a good copy of the other's block.
  // Bug: neither copy was better, so both hosts were barred for ever.
  const world = written();
  runTo(world, 10_000);
  for (const host of HOSTS) die(world, host);
  corrupt(world, "a", 3);
  corrupt(world, "b", 4);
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
      // `b` has ceded, and holds the only copy.
      // Bug: the alert asked for an operator, but `b` refused the command while the blank peer was
      // up.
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
        "a is the standby",
      );
      t.end();
    },
  );
}

for (const what of ["links", "service"] as const) {
  await t.test(`both disks stall for 1.6 s, and the ${what} for 1.3 s of that`, (t) => {
    // 1. One network fails that carries both hosts' storage and the links between them (or to the
    // quorum service). 2. Neither host could take over, so both wait for their disks. 3. The links
    // return first.
    // Bug: each host saw a usable peer and its own stalled disk, and both failed their disks before
    // either learned of the other. No host served until a restart.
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
      t.ok(answers.a + answers.b > 40, "clients get replies");
    }
    t.end();
  });
}
