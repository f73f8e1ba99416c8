/**
 * Regression tests for operator commands that race with faults. Each schedule once violated an
 * invariant or left the pair stuck.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - `right` is what a host may do without its peer. An `open` host that loses its peer claims the
 *   VM from the quorum service, which grants it to one host. An `elected` host may continue
 *   unasked, because its peer has `ceded` (agreed not to). `sole` is standalone.
 * - Level 2 mirrors the disk, and Level 3 also runs the VM on both hosts in lockstep.
 * - The page is a host's persisted metadata. Its hold is a pending operator decision. Intents are
 *   the bits of the write-intent log.
 * - `alink0` and `alink1` are the replication links. A hello starts or answers a handshake.
 * - A forced host was booted by an operator, without its peer or a quorum service. A barred host
 *   may not boot the VM. A drained host leaves the pair on request. `resolve --keep` chooses one
 *   host's copy. `derived` is the state that operators see. Duplex means redundant.
 *
 * Rule numbers refer to docs/internals/protocol.
 */
import t from "tap";
import { timingFor } from "../../../../../node/core/timing.ts";
import { sized } from "../../../../support/size.ts";
import {
  assertDuplex,
  commandResultsOf,
  crash,
  cutLinks,
  FORCE,
  pairWithWrites,
  sendCommand,
  sendResolve,
  splitBrainPair,
} from "../../support/schedules.ts";
import {
  closeLink,
  cutService,
  healService,
  inputEvery,
  kill,
  openLinks,
  restart,
  startHost,
  statusOf,
} from "../../support/world.ts";
import {
  at,
  blankDisk,
  createWorld,
  HOSTS,
  LINKS,
  otherOf,
  runTo,
  type World,
} from "../../support/world-state.ts";

await t.test("the VM does not hang when the peer dies during a switch-over", (t) => {
  // 1. `b` dies, undetected so far.
  // 2. An operator asks `a` for a switch-over, which pauses input until all writes complete.
  // 3. `a` goes standalone.
  // Regression: the move stayed pending, waiting for an in-sync peer.
  const world = pairWithWrites();
  inputEvery(world, 1_000, 5_000, 50);
  at(world, 2_000, () => kill(world, "b"));
  at(world, 2_049, () => sendCommand(world, "a", { op: "switch-over" }));
  runTo(world, 2_300);
  const before = statusOf(world, "a").completed;
  runTo(world, 4_000);
  t.match(statusOf(world, "a"), { right: "sole", running: true, acceptsInput: true });
  t.ok(statusOf(world, "a").completed >= before + 30, "inputs complete");
  t.same(commandResultsOf(world, "a"), ["switch-over accepted", "switch-over refused"]);
  t.end();
});

for (const [how, disrupt] of [
  ["its session with the peer ends", (world: World) => closeLink(world, "alink0")],
  ["the peer dies", (world: World) => crash(world, "b")],
] as const) {
  await t.test(`a drained VM runs again when, after its handover, ${how}`, (t) => {
    // 1. `a` is drained, and hands the VM over.
    // 2. That frame is lost.
    // 3. A new session gives `a` the turn to boot again, or `a` goes standalone.
    // Regression: it kept draining and booted nothing, while its peer waited for its turn or was
    // gone.
    const world = pairWithWrites();
    at(world, 2_000, () => sendCommand(world, "a", { op: "drain" }));
    let isLost = false;
    world.onSend = (frame) => {
      if (frame.body.kind !== "handover") return frame;
      isLost = true;
      at(world, world.now, () => disrupt(world));
      return null;
    };
    runTo(world, 4_000);
    t.ok(isLost, "the handover is lost");
    t.match(statusOf(world, "a"), { running: true, acceptsInput: true });
    t.same(commandResultsOf(world, "a"), ["drain accepted", "drain refused"]);
    t.end();
  });
}

await t.test("a VM is handed over to a standby that restarted right after a write", (t) => {
  // 1. `b` restarts within 2 ms of the last write, so its record of the last durable write is one
  //    commit old.
  // 2. No write follows.
  // 3. The VM is handed over.
  // Regression: `b` cleared its intents only up to that record, so some remained and it never
  // booted, although the session was healthy.
  const world = pairWithWrites();
  inputEvery(world, 1_000, 2_000, 1);
  at(world, 2_010, () => restart(world, "b"));
  at(world, 2_012, () => openLinks(world));
  at(world, 2_500, () => sendCommand(world, "a", { op: "switch-over" }));
  runTo(world, 2_600);
  assertDuplex(t, world, "b");
  t.end();
});

await t.test("a late heartbeat from the stopped boot does not block a handover", (t) => {
  // 1. The links take 5 ms each way, and mgmt 9.
  // 2. `a` sends a heartbeat, and then hands over.
  // 3. The heartbeat arrives over mgmt after the handover.
  // Regression: `b` believed that the old boot still ran, and neither sent heartbeats nor booted.
  // Both hosts went quiet.
  const world = pairWithWrites(createWorld(timingFor({ peer: 10, quorum: 0 })));
  world.delay = (link) => (link === "mgmt" ? 9 : 5);
  at(world, 3_001, () => sendCommand(world, "a", { op: "switch-over" }));
  runTo(world, 3_100);
  assertDuplex(t, world, "b");
  t.end();
});

await t.test("a host that is forced while its claim is pending ignores the grant", (t) => {
  // 1. `a` dies. `b` claims, and the quorum service is slow.
  // 2. An operator forces `b`.
  // 3. The grant arrives.
  // Regression: the core threw an InvariantViolation, because only an in-sync copy can be granted.
  const world = pairWithWrites();
  at(world, 2_000, () => crash(world, "a"));
  at(world, 2_100, () => {
    world.serviceDelay = 300;
  });
  at(world, 2_400, () => sendCommand(world, "b", FORCE));
  runTo(world, 5_000);
  t.match(statusOf(world, "b"), { right: "sole", running: true, acceptsInput: true });
  t.equal(world.hosts.b.disk.page?.gen?.kind, "forced");
  t.end();
});

await t.test("no session opens on a host's state from before it was forced", (t) => {
  // 1. The quorum service and the link are down.
  // 2. The link returns but loses `b`'s replies, so no session opens.
  // 3. It recovers, and `b` replies to a hello as `open`.
  // 4. An operator forces `b`.
  // Regression: `a`'s first frame opened an in-sync session with a standalone host, which must
  // close its session first (rule P8).
  const world = pairWithWrites();
  const forced: number[] = [];
  world.onSend = (frame, from) => {
    if (world.now < 4_500 || forced.length > 0 || from !== "b" || frame.body.kind !== "hello")
      return frame;
    if (world.now < 6_600) return null;
    forced.push(world.now);
    at(world, world.now + 0.1, () => sendCommand(world, "b", FORCE));
    return frame;
  };
  at(world, 2_000, () => {
    cutService(world);
    for (const link of LINKS) closeLink(world, link);
  });
  at(world, 4_500, () => openLinks(world));
  while (forced.length === 0 && world.now < 20_000) runTo(world, world.now + 1);
  runTo(world, world.now + 5);
  t.match(statusOf(world, "b"), { right: "sole" });
  runTo(world, world.now + 4_000);
  t.match(statusOf(world, "a"), { derived: "pre-elected", running: false });
  t.match(statusOf(world, "b"), { derived: "pre-elected", running: true, acceptsInput: true });
  t.end();
});

await t.test("an elected host resyncs from a peer that was forced in its absence", (t) => {
  // 1. The quorum service is lost, and `a` is elected.
  // 2. It dies, and an operator forces `b`, the only option.
  // 3. `a` returns.
  // Regression: the reconnect table had no row for `elected` with `sole`, so `a` counted as
  // unrelated for ever.
  const world = pairWithWrites();
  at(world, 2_000, () => cutService(world));
  at(world, 4_000, () => crash(world, "a"));
  at(world, 5_000, () => sendCommand(world, "b", FORCE));
  inputEvery(world, 5_500, 6_000, 100);
  at(world, 7_000, () => {
    healService(world);
    startHost(world, "a");
  });
  at(world, 7_005, () => openLinks(world));
  runTo(world, 9_000);
  assertDuplex(t, world, "b");
  t.end();
});

await t.test("a hostbarred by a handshake boots when it is forced", (t) => {
  // 1. The quorum service is lost, and `a` is elected.
  // 2. Its disk is replaced. `b` has ceded, finds a blank peer, and is barred until a later
  //    session.
  // 3. `a` is removed, and an operator forces `b`.
  // Regression: `b` became standalone, but stayed barred.
  const world = pairWithWrites();
  at(world, 2_000, () => cutService(world));
  at(world, 4_000, () => {
    crash(world, "a");
    world.hosts.a.disk = blankDisk();
    startHost(world, "a");
  });
  at(world, 4_005, () => openLinks(world));
  at(world, 6_000, () => crash(world, "a"));
  runTo(world, 5_900);
  t.match(statusOf(world, "b"), { barred: "D2" });
  at(world, 7_000, () => sendCommand(world, "b", FORCE));
  runTo(world, 7_100);
  t.match(statusOf(world, "b"), { right: "sole", running: true, acceptsInput: true, barred: null });
  t.end();
});

await t.test("a `resolve` command does not carry over to a later split brain", (t) => {
  // 1. `b` is down. An operator tells `a` to keep its copy, although there is no conflict.
  // 2. `b` returns and is resynced.
  // 3. Much later both go standalone.
  // Regression: `a` still held the command, and made `b` discard acknowledged writes without a new
  // decision.
  const world = pairWithWrites();
  at(world, 2_000, () => crash(world, "b"));
  at(world, 3_000, () => sendResolve(world, "a", "a"));
  at(world, 4_000, () => startHost(world, "b"));
  at(world, 4_005, () => openLinks(world));
  splitBrainPair(world);
  runTo(world, 9_900);
  assertDuplex(t, world, "a");
  runTo(world, 16_000);
  for (const host of HOSTS)
    t.match(statusOf(world, host), { right: "sole", derived: "split-brain" }, `${host} waits`);
  t.same(world.saved, [], "nothing was discarded");
  t.end();
});

await t.test("a `resolve` command during a handshake is not lost", (t) => {
  // 1. Both hosts are standalone, and start a handshake.
  // 2. An operator chooses the peer's copy on `a`, which begins to persist that.
  // 3. The session opens with the earlier views.
  // Regression: `a` overwrote the command with the hold `split-brain` and ran no VM, while `b`
  // waited for an operator. A command is refused while the peer's state is unknown.
  for (let after = -1; after <= 3; after += sized({ small: 3, full: 0.2 })) {
    const world = pairWithWrites();
    splitBrainPair(world);
    for (const time of [13_000 + after, 13_500])
      at(world, time, () => sendResolve(world, "a", "b"));
    runTo(world, 16_000);
    assertDuplex(t, world, "b");
    t.match(world.saved, [{ host: "a" }], `command after ${after.toFixed(1)} ms`);
  }
  t.end();
});

await t.test("a discarded copy can no longer be chosen", (t) => {
  // 1. An operator chooses `a`'s copy. `b` discards its own, and the resync begins.
  // 2. The operator chooses `b` instead.
  // Regression: `a` stopped its VM to discard the only good copy, and waited for ever for a peer
  // that was not standalone.
  const world = pairWithWrites();
  splitBrainPair(world);
  at(world, 13_500, () => sendResolve(world, "a", "a"));
  runTo(world, 13_600);
  t.match(statusOf(world, "b"), { right: "ceded" }, "b follows");
  sendResolve(world, "a", "b");
  runTo(world, 16_000);
  assertDuplex(t, world, "a");
  t.same(commandResultsOf(world, "a"), ["resolve accepted", "resolve done", "resolve refused"]);
  t.end();
});

await t.test("a discarded copy cannot be chosen while the hosts are disconnected", (t) => {
  // As above, but `a` cannot know that, so its VM waits until they reconnect.
  const world = pairWithWrites();
  splitBrainPair(world);
  at(world, 13_500, () => sendResolve(world, "a", "a"));
  runTo(world, 13_600);
  for (const link of LINKS) closeLink(world, link);
  at(world, 14_000, () => sendResolve(world, "a", "b"));
  runTo(world, 14_500);
  t.match(statusOf(world, "a"), { right: "sole", running: false }, "the command is accepted");
  at(world, 14_500, () => openLinks(world));
  runTo(world, 18_000);
  assertDuplex(t, world, "a");
  t.same(commandResultsOf(world, "a").slice(2), ["resolve accepted", "resolve refused"]);
  t.end();
});

await t.test("of two conflicting commands, neither wins because the other is lost", (t) => {
  // 1. The hosts have connected, and lost each other again. Each is told to keep its own copy.
  // 2. They reconnect, and `b`'s command is lost with the link.
  // Regression: `a`'s was obeyed.
  const world = pairWithWrites();
  splitBrainPair(world);
  at(world, 13_500, () => {
    cutLinks(world);
    for (const host of HOSTS) sendResolve(world, host, host);
  });
  at(world, 14_000, () => openLinks(world));
  let isLost = false;
  world.onSend = (frame, from) => {
    if (isLost || from !== "b" || frame.body.kind !== "discard") return frame;
    isLost = true;
    at(world, world.now, () => closeLink(world, "alink0"));
    return null;
  };
  runTo(world, 16_000);
  t.ok(isLost);
  for (const host of HOSTS)
    t.match(statusOf(world, host), { right: "sole", derived: "split-brain" }, `${host} waits`);
  at(world, 16_000, () => sendResolve(world, "b", "a"));
  runTo(world, 19_000);
  assertDuplex(t, world, "a");
  t.end();
});

await t.test("a VM that migrates away and straight back survives the loss of the session", (t) => {
  // 1. `a` hands the VM over. `b` takes it, and hands it back.
  // 2. The link fails before `a` learns of either.
  // Regression: both had handed it over, so neither resumed it. It rebooted in a healthy pair, and
  // its clients were reset.
  for (const first of HOSTS) {
    const world = pairWithWrites();
    at(world, 1_000, () => sendCommand(world, "a", { op: "level", level: 3 }));
    if (first === "b") at(world, 1_500, () => sendCommand(world, "a", { op: "migrate" }));
    at(world, 2_000, () => {
      world.delay = () => 8;
      sendCommand(world, first, { op: "migrate" });
    });
    at(world, 2_009, () => sendCommand(world, otherOf(first), { op: "migrate" }));
    at(world, 2_010, () => cutLinks(world));
    at(world, 2_015, () => openLinks(world));
    inputEvery(world, 2_100, 3_000, 50);
    runTo(world, 3_000);
    assertDuplex(t, world, "a");
    t.match(world.hosts.a.core.peek().vmBoot, { n: 1 }, "the same boot");
    t.equal(commandResultsOf(world, first).at(-1), `migrate ${first === "a" ? "refused" : "done"}`);
  }
  t.end();
});
