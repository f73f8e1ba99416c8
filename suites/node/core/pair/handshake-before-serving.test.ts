/**
 * A host that took itself out of service (withdrew), or that started during its peer's handshake,
 * learns the VM's state before it serves. Hosts that cannot help each other raise one alert, not a
 * stream.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - `right` is what a host may do without its peer. An `open` host that loses its peer claims the
 *   VM from the quorum service, which grants it to one host. An `elected` host may continue
 *   unasked, because its peer has `ceded` (agreed not to). `sole` is standalone.
 * - A trap is a crash of the guest.
 * - The page is a host's persisted metadata.
 * - A hello starts or answers a handshake.
 * - A forced host was booted by an operator, without its peer or a quorum service. A drained host
 *   leaves the pair on request. Duplex means redundant.
 */
import t from "tap";
import { sampled } from "../../../support/size.ts";
import {
  alertCodesOf,
  assertDuplex,
  commandResultsOf,
  crash,
  cutLinks,
  FORCE,
  NO_SERVICE,
  pairWithWrites,
  sendCommand,
  watchBothServing,
} from "../support/schedules.ts";
import { cutService, inputEvery, openLinks, startHost, statusOf } from "../support/world.ts";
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

/** Like `pairWithWrites`, but without a quorum service, and with `elected` as the elected host. */
function preElected(elected: Host): World {
  const world = pairWithWrites(createWorld(undefined, NO_SERVICE));
  inputEvery(world, 1_000, 20_000, 50);
  if (elected === "a") return world;
  at(world, 2_000, () => crash(world, "a"));
  at(world, 2_500, () => sendCommand(world, "b", FORCE));
  at(world, 3_000, () => {
    startHost(world, "a");
    openLinks(world);
  });
  return world;
}

for (const elected of sampled(HOSTS, 1)) {
  const other = otherOf(elected);

  await t.test(`the guest of elected ${elected} traps, and its peer is forced`, (t) => {
    // 1. The guest traps. Its host withdraws for 2 s: it sends nothing and boots nothing.
    // 2. An operator forces the peer, which serves.
    // 3. The host rejoins. It has received no hello, because only `a` starts a handshake.
    // Regression: `a` concluded that its peer was dead, and served its stale copy alongside `b`.
    const world = preElected(elected);
    const bothServing = watchBothServing(world);
    runTo(world, 5_900);
    t.match(statusOf(world, elected), { right: "elected", running: true, session: true });
    trapAt(world, elected, 6_000);
    at(world, 7_000, () => sendCommand(world, other, FORCE));
    runTo(world, 12_000);
    t.equal(bothServing.count, 0, "the hosts never serve at once");
    t.match(statusOf(world, other), { running: true, acceptsInput: true }, `${other} serves`);
    t.match(statusOf(world, elected), { right: "ceded", running: false, session: true });
    t.end();
  });

  await t.test(`elected ${elected} is back while the guest of its forced peer has trapped`, (t) => {
    // 1. The elected host dies. Its peer is forced, and serves.
    // 2. The guest traps there, and that host withdraws so that the other could take over.
    // 3. The elected host returns and receives nothing.
    // Regression: it served its stale copy, a split brain over healthy links.
    const world = preElected(elected);
    at(world, 6_000, () => crash(world, elected));
    at(world, 6_500, () => sendCommand(world, other, FORCE));
    trapAt(world, other, 9_000);
    at(world, 9_500, () => {
      startHost(world, elected);
      openLinks(world);
    });
    const bothServing = watchBothServing(world);
    runTo(world, 15_000);
    // After a VM failure, the host leaves the VM to its resynced peer.
    t.equal(bothServing.count, 0, "the hosts never serve at once");
    t.match(statusOf(world, elected), { running: true, acceptsInput: true }, `${elected} serves`);
    t.match(statusOf(world, other), { right: "ceded", running: false, session: true });
    t.end();
  });
}

await t.test("elected b returns while its forced peer retries the handshake slowly", (t) => {
  // 1. With 60 ms each way, `a` learns to wait 240 ms for a reply.
  // 2. The links recover. `b` dies, and `a` is forced.
  // 3. `b` returns, and gets a hello while it is writing its startup page.
  // Regression: `b` forgot that hello, received nothing for 200 ms, and served its stale copy
  // alongside `a`.
  const world = preElected("b");
  const bothServing = watchBothServing(world);
  at(world, 6_000, () => {
    world.delay = () => 60;
    cutLinks(world);
    openLinks(world);
  });
  at(world, 7_000, () => {
    world.delay = () => 0.3;
  });
  at(world, 8_000, () => crash(world, "b"));
  at(world, 8_500, () => sendCommand(world, "a", FORCE));
  at(world, 11_000, () => {
    startHost(world, "b");
    openLinks(world);
  });
  runTo(world, 16_000);
  t.equal(bothServing.count, 0, "the hosts never serve at once");
  t.match(statusOf(world, "a"), { running: true, acceptsInput: true }, "a serves");
  t.match(
    statusOf(world, "b"),
    { right: "ceded", running: false, session: true },
    "b is the standby",
  );
  t.end();
});

for (const name of sampled(HOSTS, 1)) {
  for (const how of ["was drained", "fell silent after a trap"] as const) {
    await t.test(`${name} ${how}, and is forced while its peer serves`, (t) => {
      // `force-boot` must be refused while the peer is up.
      // Regression: it was accepted, because without a session this host could not know that.
      const world = pairWithWrites();
      const bothServing = watchBothServing(world);
      inputEvery(world, 1_000, 12_000, 50);
      if (name === "b") at(world, 1_500, () => sendCommand(world, "a", { op: "switch-over" }));
      if (how === "was drained") at(world, 5_000, () => sendCommand(world, name, { op: "drain" }));
      else trapAt(world, name, 5_000);
      for (const time of [6_000, 6_400]) at(world, time, () => sendCommand(world, name, FORCE));
      runTo(world, 12_000);
      t.equal(bothServing.count, 0, "the hosts never serve at once");
      t.match(
        statusOf(world, otherOf(name)),
        { running: true, acceptsInput: true },
        "the peer serves",
      );
      t.same(commandResultsOf(world, name).slice(-2), ["force-boot refused", "force-boot refused"]);
      t.end();
    });
  }

  await t.test(
    `${name} withdrew after a trap, and its peer is dead although the links are up`,
    (t) => {
      const world = pairWithWrites();
      trapAt(world, name, 5_000);
      inputEvery(world, 1_000, 12_000, 50);
      if (name === "b") at(world, 1_500, () => sendCommand(world, "a", { op: "switch-over" }));
      at(world, 4_990, () => {
        world.onSend = () => null;
        cutService(world);
      });
      for (const time of [6_000, 6_400]) at(world, time, () => sendCommand(world, name, FORCE));
      runTo(world, 8_000);
      t.match(
        statusOf(world, name),
        { right: "sole", running: true, acceptsInput: true },
        "it was forced",
      );
      t.end();
    },
  );
}

await t.test("a standalone copy is lost, and the peer waits for an operator", (t) => {
  // 1. `a` is granted, and serves standalone.
  // 2. Its disk is replaced.
  // 3. `b` claims and is refused, because it lacks writes that `a` acknowledged.
  // Regression: the hosts reconnected every 110 ms, each time with an alert on both.
  const world = pairWithWrites();
  at(world, 2_000, () => cutLinks(world));
  at(world, 4_000, () => crash(world, "a"));
  at(world, 5_000, () => {
    world.hosts.a.disk = blankDisk();
    startHost(world, "a");
    openLinks(world);
  });
  runTo(world, 15_000);
  const alerts = alertCodesOf(world, 5_000).length;
  t.ok(alerts > 0 && alerts < 10, `${alerts} alerts in 10 s`);
  at(world, 15_000, () => sendCommand(world, "b", FORCE));
  runTo(world, 20_000);
  assertDuplex(t, world, "b");
  t.end();
});

/** `b` is elected, `a` has ceded. */
function preElectedB(): World {
  const world = pairWithWrites(createWorld(undefined, NO_SERVICE));
  inputEvery(world, 1_000, 20_000, 50);
  at(world, 2_000, () => crash(world, "a"));
  at(world, 2_500, () => sendCommand(world, "b", FORCE));
  at(world, 3_000, () => {
    startHost(world, "a");
    openLinks(world);
  });
  return world;
}

for (const slow of sampled([1, 100, 300, 600], 1))
  await t.test(`both lose power after a was forced; its disk takes ${slow} ms at startup`, (t) => {
    const world = preElectedB();
    runTo(world, 5_900);
    t.match(statusOf(world, "b"), { right: "elected", running: true, session: true });
    at(world, 6_000, () => crash(world, "b"));
    at(world, 6_500, () => sendCommand(world, "a", FORCE));
    at(world, 9_000, () => {
      t.match(statusOf(world, "a"), { right: "sole", acceptsInput: true });
      crash(world, "a");
    });
    at(world, 9_500, () => {
      world.commitTime = (host) => (host === "a" && world.now < 9_500 + slow ? slow : 0.5);
      startHost(world, "b");
      startHost(world, "a");
      openLinks(world);
    });
    runTo(world, 15_000);
    t.match(statusOf(world, "a"), { running: true, acceptsInput: true }, "a serves");
    t.match(statusOf(world, "b"), { running: false }, "b does not serve its stale copy");
    t.end();
  });
