/**
 * Regression tests for operator commands that race with faults. Each schedule once violated an
 * invariant or left the pair stuck. Scripted on two host cores (support/world.ts); times are
 * virtual milliseconds.
 */
import t from "tap";
import { timingFor } from "../../../../../node/core/timing.ts";
import {
  answersOf,
  ask,
  cut,
  die,
  FORCE,
  isDuplex,
  keep,
  split,
  written,
} from "../../support/courses.ts";
import {
  boot,
  close,
  cutService,
  healService,
  inputEvery,
  kill,
  openAll,
  restart,
  stand,
} from "../../support/world.ts";
import {
  at,
  blankDisk,
  createWorld,
  HOSTS,
  otherOf,
  runTo,
  WAYS,
  type World,
} from "../../support/world-state.ts";

await t.test("the VM does not hang when the peer dies during a switch-over", (t) => {
  // 1. `b` dies, undetected so far. 2. An operator asks `a` for a switch-over, which pauses input
  // until all writes complete. 3. `a` goes standalone.
  // Bug: the move stayed pending, waiting for an in-sync peer.
  const world = written();
  inputEvery(world, 1_000, 5_000, 50);
  at(world, 2_000, () => kill(world, "b"));
  at(world, 2_049, () => ask(world, "a", { op: "switch-over" }));
  runTo(world, 2_300);
  const before = stand(world, "a").completed;
  runTo(world, 4_000);
  t.match(stand(world, "a"), { right: "sole", running: true, intake: true });
  t.ok(stand(world, "a").completed >= before + 30, "inputs complete");
  t.same(answersOf(world, "a"), ["switch-over accepted", "switch-over refused"]);
  t.end();
});

for (const [how, cut] of [
  ["its session with the peer ends", (world: World) => close(world, "alink0")],
  ["the peer dies", (world: World) => die(world, "b")],
] as const) {
  await t.test(`a drained VM runs again when, after its handover, ${how}`, (t) => {
    // 1. `a` is drained, and hands the VM over. 2. That frame is lost. 3. A new session gives `a`
    // the turn to boot again, or `a` goes standalone.
    // Bug: it kept draining and booted nothing, while its peer waited for its turn or was gone.
    const world = written();
    at(world, 2_000, () => ask(world, "a", { op: "drain" }));
    let isLost = false;
    world.onSend = (frame) => {
      if (frame.body.kind !== "handover") return frame;
      isLost = true;
      at(world, world.now, () => cut(world));
      return null;
    };
    runTo(world, 4_000);
    t.ok(isLost, "the handover is lost");
    t.match(stand(world, "a"), { running: true, intake: true });
    t.same(answersOf(world, "a"), ["drain accepted", "drain refused"]);
    t.end();
  });
}

await t.test("a VM is handed over to a standby that restarted while its extents were warm", (t) => {
  // 1. `b` restarts within 2 ms of the last write, so its applied record is one commit old. 2. No
  // write follows. 3. The VM is handed over.
  // Bug: `b` cleared its intents only up to that record, so some remained and it never booted,
  // although the session was healthy.
  const world = written();
  inputEvery(world, 1_000, 2_000, 1);
  at(world, 2_010, () => restart(world, "b"));
  at(world, 2_012, () => openAll(world));
  at(world, 2_500, () => ask(world, "a", { op: "switch-over" }));
  runTo(world, 2_600);
  isDuplex(t, world, "b");
  t.end();
});

await t.test("a late heartbeat from the stopped boot does not block a handover", (t) => {
  // 1. The links take 5 ms each way, and mgmt 9. 2. `a` sends a heartbeat, and then hands over.
  // 3. The heartbeat arrives over mgmt after the handover.
  // Bug: `b` believed that the old boot still ran, and neither sent heartbeats nor booted. Both
  // hosts went quiet.
  const world = written(createWorld(timingFor({ peer: 10, quorum: 0 })));
  world.delay = (way) => (way === "mgmt" ? 9 : 5);
  at(world, 3_001, () => ask(world, "a", { op: "switch-over" }));
  runTo(world, 3_100);
  isDuplex(t, world, "b");
  t.end();
});

await t.test("a host that is forced while its claim is pending ignores the grant", (t) => {
  // 1. `a` dies. `b` claims, and the quorum service is slow. 2. An operator forces `b`. 3. The
  // grant arrives.
  // Bug: the core threw an InvariantViolation, because only an in-sync copy can be granted.
  const world = written();
  at(world, 2_000, () => die(world, "a"));
  at(world, 2_100, () => {
    world.serviceDelay = 300;
  });
  at(world, 2_400, () => ask(world, "b", FORCE));
  runTo(world, 5_000);
  t.match(stand(world, "b"), { right: "sole", running: true, intake: true });
  t.equal(world.hosts.b.disk.page?.gen?.kind, "forced");
  t.end();
});

await t.test("no session opens on a host's state from before it was forced", (t) => {
  // 1. The quorum service and the link are down. 2. The link returns but loses `b`'s replies, so no
  // session opens. 3. It recovers, and `b` replies to a hello as `open`. 4. An operator forces `b`.
  // Bug: `a`'s first frame opened an in-sync session with a standalone host (P8).
  const world = written();
  const forced: number[] = [];
  world.onSend = (frame, from) => {
    if (world.now < 4_500 || forced.length > 0 || from !== "b" || frame.body.kind !== "hello")
      return frame;
    if (world.now < 6_600) return null;
    forced.push(world.now);
    at(world, world.now + 0.1, () => ask(world, "b", FORCE));
    return frame;
  };
  at(world, 2_000, () => {
    cutService(world);
    for (const way of WAYS) close(world, way);
  });
  at(world, 4_500, () => openAll(world));
  while (forced.length === 0 && world.now < 20_000) runTo(world, world.now + 1);
  runTo(world, world.now + 5);
  t.match(stand(world, "b"), { right: "sole" });
  runTo(world, world.now + 4_000);
  t.match(stand(world, "a"), { derived: "pre-elected", running: false });
  t.match(stand(world, "b"), { derived: "pre-elected", running: true, intake: true });
  t.end();
});

await t.test("an elected host resyncs from a peer that was forced in its absence", (t) => {
  // 1. The quorum service is lost, and `a` is elected. 2. It dies, and an operator forces `b`, the
  // only option. 3. `a` returns.
  // Bug: the reconnect table had no row for `elected` with `sole`, so `a` counted as unrelated for
  // ever.
  const world = written();
  at(world, 2_000, () => cutService(world));
  at(world, 4_000, () => die(world, "a"));
  at(world, 5_000, () => ask(world, "b", FORCE));
  inputEvery(world, 5_500, 6_000, 100);
  at(world, 7_000, () => {
    healService(world);
    boot(world, "a");
  });
  at(world, 7_005, () => openAll(world));
  runTo(world, 9_000);
  isDuplex(t, world, "b");
  t.end();
});

await t.test("a host barred by a verdict boots when it is forced", (t) => {
  // 1. The quorum service is lost, and `a` is elected. 2. Its disk is replaced. `b` has ceded,
  // finds a blank peer, and is barred until a later session. 3. `a` is removed, and an operator
  // forces `b`.
  // Bug: `b` became standalone, but stayed barred.
  const world = written();
  at(world, 2_000, () => cutService(world));
  at(world, 4_000, () => {
    die(world, "a");
    world.hosts.a.disk = blankDisk();
    boot(world, "a");
  });
  at(world, 4_005, () => openAll(world));
  at(world, 6_000, () => die(world, "a"));
  runTo(world, 5_900);
  t.match(stand(world, "b"), { barred: "D2" });
  at(world, 7_000, () => ask(world, "b", FORCE));
  runTo(world, 7_100);
  t.match(stand(world, "b"), { right: "sole", running: true, intake: true, barred: null });
  t.end();
});

await t.test("a `resolve` command does not carry over to a later split brain", (t) => {
  // 1. `b` is down. An operator tells `a` to keep its copy, although there is no conflict. 2. `b`
  // returns and is resynced. 3. Much later both go standalone.
  // Bug: `a` still held the command, and made `b` discard acknowledged writes without a new
  // decision.
  const world = written();
  at(world, 2_000, () => die(world, "b"));
  at(world, 3_000, () => keep(world, "a", "a"));
  at(world, 4_000, () => boot(world, "b"));
  at(world, 4_005, () => openAll(world));
  split(world);
  runTo(world, 9_900);
  isDuplex(t, world, "a");
  runTo(world, 16_000);
  for (const host of HOSTS)
    t.match(stand(world, host), { right: "sole", derived: "split-brain" }, `${host} waits`);
  t.same(world.saved, [], "nothing was discarded");
  t.end();
});

await t.test("a `resolve` command during a handshake is not lost", (t) => {
  // 1. Both hosts are standalone, and start a handshake. 2. An operator chooses the peer's copy on
  // `a`, which begins to persist that. 3. The session opens with the earlier views.
  // Bug: `a` overwrote the command with the hold `split-brain` and ran no VM, while `b` waited for
  // an operator. A command is refused while the peer's state is unknown.
  for (let after = -1; after <= 3; after += 0.2) {
    const world = written();
    split(world);
    for (const time of [13_000 + after, 13_500]) at(world, time, () => keep(world, "a", "b"));
    runTo(world, 16_000);
    isDuplex(t, world, "b");
    t.match(world.saved, [{ host: "a" }], `command after ${after.toFixed(1)} ms`);
  }
  t.end();
});

await t.test("a discarded copy can no longer be chosen", (t) => {
  // 1. An operator chooses `a`'s copy. `b` discards its own, and the resync begins. 2. The operator
  // chooses `b` instead.
  // Bug: `a` stopped its VM to discard the only good copy, and waited for ever for a peer that was
  // not standalone.
  const world = written();
  split(world);
  at(world, 13_500, () => keep(world, "a", "a"));
  runTo(world, 13_600);
  t.match(stand(world, "b"), { right: "ceded" }, "b follows");
  keep(world, "a", "b");
  runTo(world, 16_000);
  isDuplex(t, world, "a");
  t.same(answersOf(world, "a"), ["resolve accepted", "resolve done", "resolve refused"]);
  t.end();
});

await t.test("nor while the hosts are disconnected", (t) => {
  // As above, but `a` cannot know that, so its VM waits until they reconnect.
  const world = written();
  split(world);
  at(world, 13_500, () => keep(world, "a", "a"));
  runTo(world, 13_600);
  for (const way of WAYS) close(world, way);
  at(world, 14_000, () => keep(world, "a", "b"));
  runTo(world, 14_500);
  t.match(stand(world, "a"), { right: "sole", running: false }, "the command is accepted");
  at(world, 14_500, () => openAll(world));
  runTo(world, 18_000);
  isDuplex(t, world, "a");
  t.same(answersOf(world, "a").slice(2), ["resolve accepted", "resolve refused"]);
  t.end();
});

await t.test("of two conflicting commands, neither wins because the other is lost", (t) => {
  // 1. The hosts have connected, and lost each other again. Each is told to keep its own copy.
  // 2. They reconnect, and `b`'s command is lost with the link.
  // Bug: `a`'s was obeyed.
  const world = written();
  split(world);
  at(world, 13_500, () => {
    cut(world);
    for (const host of HOSTS) keep(world, host, host);
  });
  at(world, 14_000, () => openAll(world));
  let isLost = false;
  world.onSend = (frame, from) => {
    if (isLost || from !== "b" || frame.body.kind !== "discard") return frame;
    isLost = true;
    at(world, world.now, () => close(world, "alink0"));
    return null;
  };
  runTo(world, 16_000);
  t.ok(isLost);
  for (const host of HOSTS)
    t.match(stand(world, host), { right: "sole", derived: "split-brain" }, `${host} waits`);
  at(world, 16_000, () => keep(world, "b", "a"));
  runTo(world, 19_000);
  isDuplex(t, world, "a");
  t.end();
});

await t.test("a VM that migrates away and straight back survives the loss of the session", (t) => {
  // 1. `a` hands the VM over. `b` takes it, and hands it back. 2. The link fails before `a` learns
  // of either.
  // Bug: both had handed it over, so neither resumed it. It rebooted in a healthy pair, and its
  // clients were reset.
  for (const first of HOSTS) {
    const world = written();
    at(world, 1_000, () => ask(world, "a", { op: "level", level: 3 }));
    if (first === "b") at(world, 1_500, () => ask(world, "a", { op: "migrate" }));
    at(world, 2_000, () => {
      world.delay = () => 8;
      ask(world, first, { op: "migrate" });
    });
    at(world, 2_009, () => ask(world, otherOf(first), { op: "migrate" }));
    at(world, 2_010, () => cut(world));
    at(world, 2_015, () => openAll(world));
    inputEvery(world, 2_100, 3_000, 50);
    runTo(world, 3_000);
    isDuplex(t, world, "a");
    t.match(world.hosts.a.core.peek().vmBoot, { n: 1 }, "the same boot");
    t.equal(answersOf(world, first).at(-1), `migrate ${first === "a" ? "refused" : "done"}`);
  }
  t.end();
});
