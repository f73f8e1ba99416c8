/**
 * One-way links, stalled disks and corruption on both hosts cost neither an acknowledged write nor
 * the service for good.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - `right` is what a host may do without its peer. An `open` host that loses its peer claims the
 *   VM from the quorum service, which grants it to one host. An `elected` host may continue
 *   unasked, because its peer has `ceded` (agreed not to). `sole` is standalone.
 * - The pair arms by registering with a quorum service.
 * - Level 2 mirrors the disk, and Level 3 also runs the VM on both hosts in lockstep.
 * - The page is a host's persisted metadata, stored in two slots.
 * - A hello starts or answers a handshake.
 * - A forced host was booted by an operator, without its peer or a quorum service. A barred host
 *   may not boot the VM. Duplex means redundant.
 */
import t from "tap";
import { BLOCK_SIZE } from "../../../../node/core/units.ts";
import { corruptNewest, pagesOf } from "../support/pages.ts";
import {
  assertDuplex,
  assertInSync,
  crash,
  cutLinks,
  FORCE,
  NO_SERVICE,
  pairWithWrites,
  sendCommand,
  watchReplies,
} from "../support/schedules.ts";
import {
  completedWritesOf,
  cutService,
  healService,
  inputEvery,
  missingOn,
  openLinks,
  restart,
  startHost,
  statusOf,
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
  // 1. All links are cut. `a` is granted, and serves standalone.
  // 2. It loses power, and its `sole` page is corrupted. The other slot says `open`.
  // Regression: they reconnected as equals with different copies. `b` had not restarted and became
  // the source, which overwrote everything that `a` had acknowledged while standalone.
  const world = pairWithWrites();
  const pages = pagesOf(world, "a");
  at(world, 2_000, () => cutLinks(world));
  inputEvery(world, 2_500, 6_000, 50);
  runTo(world, 10_000);
  const required = completedWritesOf(world, "a");
  t.match(statusOf(world, "a"), { right: "sole", acceptsInput: true });
  crash(world, "a");
  corruptNewest(world, "a", pages);
  at(world, 11_000, () => startHost(world, "a"));
  at(world, 11_002, () => openLinks(world));
  runTo(world, 16_000);
  for (const host of HOSTS)
    t.same(missingOn(world, host, required), [], `every write is on ${host}`);
  t.end();
});

/** Stalls that host's disk from 5,000 to 6,300 ms. */
function stallDisk(world: World, hosts: readonly Host[]): void {
  world.commitTime = (host) =>
    hosts.includes(host) && world.now > 5_000 && world.now < 6_300 ? 6_300 - world.now : 0.5;
}

const isServed = (world: World): boolean =>
  HOSTS.some((host) => statusOf(world, host).acceptsInput);

await t.test("the disk of an elected host stalls for 1.3 s", (t) => {
  // Without a quorum service, `a` is elected and `b` has ceded.
  // Regression: `a` marked its disk dead until a restart, and no host served again.
  const world = pairWithWrites(createWorld(undefined, NO_SERVICE));
  inputEvery(world, 1_000, 12_000, 50);
  stallDisk(world, ["a"]);
  runTo(world, 12_000);
  t.ok(isServed(world), "a host serves");
  t.end();
});

await t.test("the disk of a standalone host stalls for 1.3 s", (t) => {
  // `b` returns later and is refused, because the quorum record names `a`.
  const world = pairWithWrites();
  inputEvery(world, 1_000, 12_000, 50);
  at(world, 3_000, () => crash(world, "b"));
  stallDisk(world, ["a"]);
  at(world, 7_000, () => startHost(world, "b"));
  at(world, 7_002, () => openLinks(world));
  runTo(world, 12_000);
  assertDuplex(t, world, "a");
  t.end();
});

await t.test("the disks of both hosts stall for 1.3 s", (t) => {
  // As on shared storage.
  // Regression: each marked its own disk dead and told the other to go standalone, which neither
  // could.
  const world = pairWithWrites();
  inputEvery(world, 1_000, 12_000, 50);
  stallDisk(world, HOSTS);
  runTo(world, 12_000);
  t.ok(isServed(world), "a host serves");
  t.end();
});

for (const [dead, left] of [
  ["b", "a"],
  ["a", "b"],
] as const) {
  await t.test(`${dead} dies, and the disk of ${left} stalls for 1.3 s`, (t) => {
    // The fault that kills one host may stall the other's disk.
    // Regression: that disk was marked dead before its host could claim, and no host served until a
    // restart.
    const world = pairWithWrites();
    inputEvery(world, 1_000, 12_000, 50);
    at(world, 5_000, () => crash(world, dead));
    stallDisk(world, [left]);
    runTo(world, 12_000);
    t.match(statusOf(world, left), { right: "sole", acceptsInput: true }, `${left} serves`);
    t.end();
  });
}

await t.test("the active host's disk stalls for 1.3 s while the pair arms", (t) => {
  // One page slot says `open`, the second write is stalled, and `b`, which has ceded, knows nothing
  // yet.
  // Regression: `a` failed its disk, and `b` could not continue.
  const world = pairWithWrites();
  at(world, 2_000, () => cutService(world));
  at(world, 5_000, () => healService(world));
  inputEvery(world, 1_000, 12_000, 50);
  let until = 0;
  world.commitTime = (host) => {
    const isMidway = world.now > 5_000 && world.hosts.a.disk.page?.right === "open";
    if (host === "a" && isMidway && until === 0) until = world.now + 1_300;
    return host === "a" && world.now < until ? until - world.now : 0.5;
  };
  runTo(world, 12_000);
  t.ok(until > 0, "the disk stalled");
  assertInSync(t, world);
  t.end();
});

await t.test(
  "the active host's disk stalls for ever, and the quorum service is down for a while",
  (t) => {
    // `a` asked `b` to cede, but could not persist that it is elected.
    // Regression: after the service returned, `b` waited for `a` for ever despite its complete
    // copy, and could not be forced.
    const world = pairWithWrites();
    inputEvery(world, 1_000, 12_000, 50);
    at(world, 3_000, () => cutService(world));
    world.commitTime = (host) => (host === "a" && world.now > 3_000 ? 1_000_000 : 0.5);
    at(world, 6_000, () => healService(world));
    runTo(world, 10_000);
    const before = HOSTS.map((host) => statusOf(world, host).completed);
    runTo(world, 11_000);
    t.ok(isServed(world), "a host serves");
    t.ok(
      HOSTS.some((host, at) => statusOf(world, host).completed >= (before[at] ?? 0) + 15),
      "inputs complete",
    );
    t.end();
  },
);

await t.test("frames from the elected active host are lost, but not those from its peer", (t) => {
  // Regression: `a` kept sending hellos, each of which reset `b`'s failure timeout, and every reply
  // was lost. `b` neither connected nor went standalone, so no write completed during the cut.
  const world = pairWithWrites();
  at(world, 1_000, () => sendCommand(world, "a", { op: "switch-over" }));
  at(world, 1_500, () => cutService(world));
  inputEvery(world, 2_000, 12_000, 50);
  runTo(world, 4_000);
  t.match(statusOf(world, "b"), { right: "elected", running: true, acceptsInput: true });
  world.onSend = (frame, from) => (from === "b" ? null : frame);
  runTo(world, 10_000);
  const before = statusOf(world, "b").completed;
  runTo(world, 11_000);
  t.ok(statusOf(world, "b").completed >= before + 15, "inputs complete");
  t.end();
});

await t.test("frames of an elected host are lost, and its peer was forced", (t) => {
  // 1. Elected `b` dies. `a` is forced, and serves.
  // 2. `b` returns over links that carry only `a`'s frames. Each hello says that `a` is standalone.
  // Regression: `b` still treated `a` as dead, and served its stale copy.
  const world = pairWithWrites();
  at(world, 1_000, () => sendCommand(world, "a", { op: "switch-over" }));
  at(world, 1_500, () => cutService(world));
  at(world, 4_000, () => crash(world, "b"));
  at(world, 4_500, () => sendCommand(world, "a", FORCE));
  runTo(world, 6_000);
  t.match(statusOf(world, "a"), { right: "sole", acceptsInput: true });
  world.onSend = (frame, from) => (from === "b" ? null : frame);
  startHost(world, "b");
  openLinks(world);
  runTo(world, 11_000);
  t.match(statusOf(world, "a"), { right: "sole", acceptsInput: true }, "a serves");
  t.match(statusOf(world, "b"), { right: "elected", running: false }, "b does not");
  t.end();
});

await t.test("frames from a standalone host are lost, and it restarts", (t) => {
  // `a` has ceded, and keeps sending hellos.
  // Regression: `b`'s replies were lost, and it booted no VM while a handshake was open, so no host
  // served during the cut.
  const world = pairWithWrites();
  at(world, 1_000, () => sendCommand(world, "a", { op: "switch-over" }));
  at(world, 1_500, () => cutService(world));
  at(world, 2_900, () => crash(world, "a"));
  runTo(world, 3_500);
  t.match(statusOf(world, "b"), { right: "sole", acceptsInput: true });
  world.onSend = (frame, from) => (from === "b" ? null : frame);
  startHost(world, "a");
  restart(world, "b");
  openLinks(world);
  runTo(world, 8_000);
  t.match(statusOf(world, "b"), { right: "sole", acceptsInput: true }, "b serves");
  world.onSend = (frame) => frame;
  at(world, 8_100, () => healService(world));
  runTo(world, 14_000);
  assertDuplex(t, world, "b");
  t.end();
});

/** Corrupts a block of a powered-off host, so that it fails its checksum. */
function corrupt(world: World, host: Host, lba: number): void {
  const { disk } = world.hosts[host];
  disk.blocks.set(lba, new Uint8Array(BLOCK_SIZE).fill(9));
  disk.corrupt.add(lba);
}

await t.test("each host has a different corrupt block, and both lose power", (t) => {
  // Each has a good copy of the other's block.
  // Regression: neither copy was better, so both hosts were barred for ever.
  const world = pairWithWrites();
  runTo(world, 10_000);
  for (const host of HOSTS) crash(world, host);
  corrupt(world, "a", 3);
  corrupt(world, "b", 4);
  at(world, 11_000, () => {
    for (const host of HOSTS) startHost(world, host);
    openLinks(world);
  });
  runTo(world, 16_000);
  assertDuplex(t, world, "a");
  t.end();
});

for (const hasService of [true, false]) {
  await t.test(
    `the elected host's disk is replaced, ${hasService ? "with" : "without"} a service`,
    (t) => {
      // `b` has ceded, and holds the only copy.
      // Regression: the alert asked for an operator, but `b` refused the command while the blank
      // peer was up.
      const services = hasService ? {} : { services: [] };
      const policies = { release: "received", mismatch: "keep-active", ...services } as const;
      const world = pairWithWrites(createWorld(undefined, policies));
      if (hasService) at(world, 1_000, () => cutService(world));
      runTo(world, 2_500);
      t.match(statusOf(world, "b"), { right: "ceded" });
      crash(world, "a");
      world.hosts.a.disk = blankDisk();
      at(world, 3_000, () => {
        if (hasService) healService(world);
        startHost(world, "a");
        openLinks(world);
      });
      at(world, 4_000, () => sendCommand(world, "b", FORCE));
      runTo(world, 7_000);
      t.match(statusOf(world, "b"), { running: true, acceptsInput: true }, "b serves");
      t.match(
        statusOf(world, "a"),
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
    //    quorum service).
    // 2. Neither host could take over, so both wait for their disks.
    // 3. The links return first.
    // Regression: each host saw a usable peer and its own stalled disk, and both failed their disks
    // before either learned of the other. No host served until a restart.
    for (const [delay, lag] of [
      [5, 0],
      [8, 4],
    ] as const) {
      const world = createWorld();
      startHost(world, "a");
      at(world, lag, () => startHost(world, "b"));
      at(world, lag + 5, () => openLinks(world));
      world.delay = () => delay;
      at(world, 1_000, () => sendCommand(world, "a", { op: "level", level: 3 }));
      inputEvery(world, 1_990, 8_000, 20);
      at(world, 2_500, () => {
        world.commitTime = () => (world.now < 4_100 ? 4_100 - world.now : 0.5);
        if (what === "links") cutLinks(world);
        else cutService(world);
      });
      at(world, 3_800, () => {
        if (what === "links") openLinks(world);
        else healService(world);
      });
      runTo(world, 7_000);
      const answers = watchReplies(world);
      runTo(world, 8_000);
      t.ok(answers.a + answers.b > 40, "clients get replies");
    }
    t.end();
  });
}
