/**
 * A host that was itself stalled does not conclude that its peer is dead. A host whose disk or
 * machine stalls for ever lets the VM run elsewhere.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - `right` is what a host may do without its peer. An `open` host needs a grant from the quorum
 *   service to continue. An `elected` host may continue unasked, because its peer has `ceded`
 *   (agreed not to). `sole` is standalone.
 * - A machine is one host's instance of the VM.
 * - The page is a host's persisted metadata.
 * - A hello starts or answers a handshake.
 * - A forced host was booted by an operator, without its peer or a quorum service. `derived` is the
 *   state that operators see. Duplex means redundant.
 */
import t from "tap";
import { BLOCK_SIZE } from "../../../../../node/core/units.ts";
import {
  assertDuplex,
  CONTINUE,
  crash,
  cutLinks,
  FORCE,
  pairWithWrites,
  sendCommand,
  watchBothServing,
} from "../../support/schedules.ts";
import {
  cutService,
  healService,
  inputEvery,
  openLinks,
  startHost,
  statusOf,
} from "../../support/world.ts";
import {
  at,
  createWorld,
  HOSTS,
  type Host,
  otherOf,
  runTo,
  type World,
} from "../../support/world-state.ts";

/** Stalls that host's disk until `until`. */
function stallDisk(world: World, name: Host, from: number, until: number): void {
  world.commitTime = (host) =>
    host === name && world.now >= from && world.now < until ? until - world.now : 0.5;
}

for (const [back, took] of [
  ["a", 100],
  ["a", 300],
  ["b", 300],
] as const) {
  await t.test(`elected ${back} returns to a forced peer, and starts in ${took} ms`, (t) => {
    // 1. The quorum service is down, and `a` is elected. It dies, and an operator forces `b`, which
    //    serves.
    // 2. `a` and all links return. Its disk is busy, and needs 300 ms for the startup page.
    // 3. Until then `a` cannot send a hello, and `b` sends nothing before it gets one.
    // Regression: `a` concluded that its peer was dead, went standalone, and served its stale copy
    // alongside `b`.
    const other = otherOf(back);
    const world = pairWithWrites();
    const bothServing = watchBothServing(world);
    inputEvery(world, 1_000, 12_000, 50);
    if (back === "b") at(world, 1_500, () => sendCommand(world, "a", { op: "switch-over" }));
    at(world, 2_000, () => cutService(world));
    at(world, 4_000, () => crash(world, back));
    at(world, 5_000, () => sendCommand(world, other, FORCE));
    stallDisk(world, back, 7_000, 7_000 + took);
    at(world, 7_000, () => startHost(world, back));
    at(world, 7_005, () => openLinks(world));
    runTo(world, 12_000);
    t.equal(bothServing.count, 0, "the hosts never serve at once");
    t.match(statusOf(world, other), { running: true, acceptsInput: true }, `${other} serves`);
    t.match(
      statusOf(world, back),
      { right: "ceded", running: false, session: true },
      "it has a standby",
    );
    t.end();
  });
}

await t.test("the disk of an elected host stalls, and its peer is forced", (t) => {
  // 1. There is no quorum service. `a` is elected, and the VM has moved to `b`.
  // 2. `a`'s disk stalls for 10 s, and the links drop briefly. `a` cannot start a handshake, and
  //    `b` may not go standalone.
  // 3. An operator forces `b`.
  // 4. The disk recovers.
  // Regression: `a` had received nothing, because it had sent no hello. It served its stale copy
  // alongside `b`, although the links had been healthy for 9 s.
  const world = pairWithWrites();
  const bothServing = watchBothServing(world);
  inputEvery(world, 1_000, 20_000, 50);
  at(world, 2_000, () => cutService(world));
  at(world, 4_000, () => sendCommand(world, "a", { op: "switch-over" }));
  stallDisk(world, "a", 5_000, 15_000);
  at(world, 5_500, () => cutLinks(world));
  at(world, 5_600, () => openLinks(world));
  at(world, 10_000, () => sendCommand(world, "b", FORCE));
  runTo(world, 20_000);
  t.equal(bothServing.count, 0, "the hosts never serve at once");
  t.match(statusOf(world, "b"), { running: true, acceptsInput: true }, "b serves");
  t.match(
    statusOf(world, "a"),
    { right: "ceded", running: false, session: true },
    "a is the standby",
  );
  t.end();
});

await t.test("a host's disk stalls, and its peer goes standalone by policy `continue`", (t) => {
  // `b` goes standalone while `a`'s disk is stalled.
  // Regression: when the disk recovered, `a` went standalone too, without contacting `b` over the
  // healthy links.
  const world = pairWithWrites(createWorld(undefined, CONTINUE));
  const bothServing = watchBothServing(world);
  inputEvery(world, 1_000, 20_000, 50);
  at(world, 4_000, () => sendCommand(world, "a", { op: "switch-over" }));
  stallDisk(world, "a", 5_000, 8_000);
  at(world, 5_500, () => cutLinks(world));
  at(world, 5_600, () => openLinks(world));
  runTo(world, 20_000);
  t.equal(bothServing.count, 0, "the hosts never serve at once");
  assertDuplex(t, world, "b");
  t.end();
});

await t.test("a formerly standalone host returns to a forced peer, and starts slowly", (t) => {
  // As above, but `a` had been granted. No host boots into a split brain that it could have learned
  // of.
  const world = pairWithWrites();
  const bothServing = watchBothServing(world);
  inputEvery(world, 1_000, 12_000, 50);
  at(world, 2_000, () => cutLinks(world));
  at(world, 3_000, () => crash(world, "a"));
  at(world, 5_000, () => sendCommand(world, "b", FORCE));
  stallDisk(world, "a", 7_000, 7_300);
  at(world, 7_000, () => startHost(world, "a"));
  at(world, 7_005, () => openLinks(world));
  runTo(world, 12_000);
  t.equal(bothServing.count, 0, "the hosts never serve at once");
  t.match(statusOf(world, "a"), { right: "sole", running: false, derived: "split-brain" });
  t.match(statusOf(world, "b"), { right: "sole", running: true, derived: "split-brain" });
  t.end();
});

for (const isBack of [false, true]) {
  await t.test(
    `the disk of an elected host stalls for ever; the service is ${isBack ? "back" : "away"}`,
    (t) => {
      // `b` has ceded, and holds everything.
      // Regression: it waited for `a` for ever, and refused an operator's command because its peer
      // was up.
      const world = pairWithWrites();
      const bothServing = watchBothServing(world);
      inputEvery(world, 1_000, 30_000, 50);
      at(world, 2_000, () => cutService(world));
      stallDisk(world, "a", 6_000, 20_000);
      if (isBack) at(world, 9_000, () => healService(world));
      at(world, 15_000, () => sendCommand(world, "b", FORCE));
      runTo(world, 16_000);
      t.match(
        statusOf(world, "b"),
        { right: "sole", running: true, acceptsInput: true },
        "b serves",
      );
      // The disk recovers after all.
      runTo(world, 28_000);
      t.equal(bothServing.count, 0, "the hosts never serve at once");
      t.match(statusOf(world, "b"), { running: true, acceptsInput: true }, "b keeps serving");
      t.match(
        statusOf(world, "a"),
        { running: false, session: true, barred: null },
        "a is the standby",
      );
      t.end();
    },
  );
}

for (const [what, first, later] of [
  ["hangs for ever in one machine, and takes 30 ms in the next", 1e9, 30],
  ["takes 7 s", 7_000, 7_000],
] as const) {
  await t.test(`the first batch of a guest ${what}`, (t) => {
    // After 5 s the VM boots in a new machine.
    // Regression: that machine and all later ones were given only one tick, and a guest that needs
    // more than 5 s could never boot.
    const world = pairWithWrites();
    let hung: string | undefined;
    world.runTime = (host) => {
      const { guest } = world.hosts[host];
      if (world.now < 2_000 || guest?.exec !== 0) return 0.1;
      hung ??= guest.vmBoot.id;
      return guest.vmBoot.id === hung ? first : later;
    };
    inputEvery(world, 1_000, 25_000, 50);
    at(world, 2_000, () => crash(world, "a"));
    runTo(world, 25_000);
    const { completed } = statusOf(world, "b");
    t.ok(completed > 100, `${completed} writes are complete`);
    t.end();
  });
}

await t.test("a block is corrupt on both hosts, and an operator boots one copy as it is", (t) => {
  // `b` should take over, but finds the corrupt block, and `a` has no good copy of it.
  // Regression: `b` withdrew so that `a` could take over, and stayed so until a restart. Once
  // forced, `a` served without a peer for ever.
  const world = pairWithWrites();
  runTo(world, 5_000);
  for (const name of HOSTS) {
    const { disk } = world.hosts[name];
    disk.blocks.set(3, new Uint8Array(BLOCK_SIZE).fill(name === "a" ? 9 : 8));
    disk.corrupt.add(3);
  }
  at(world, 5_000, () => sendCommand(world, "a", { op: "switch-over" }));
  at(world, 9_000, () => sendCommand(world, "a", { op: "force-boot", damaged: true, wallMs: 1 }));
  runTo(world, 20_000);
  assertDuplex(t, world, "a");
  t.end();
});

await t.test("a host that abandoned a boot for a corrupt block is repaired by its peer", (t) => {
  // The peer's reply is unusable because of a bad read, so the peer takes over and boots. The host
  // rejoins in the same process, and must not count as in sync while it has that block.
  const world = pairWithWrites();
  runTo(world, 5_000);
  const { disk } = world.hosts.b;
  disk.blocks.set(3, new Uint8Array(BLOCK_SIZE).fill(8));
  disk.corrupt.add(3);
  world.onSend = (frame) =>
    frame.body.kind === "fetched" ? { ...frame, body: { ...frame.body, block: null } } : frame;
  at(world, 5_000, () => sendCommand(world, "a", { op: "switch-over" }));
  runTo(world, 20_000);
  assertDuplex(t, world, "a");
  t.same([...disk.corrupt], [], "the block is repaired");
  t.end();
});
