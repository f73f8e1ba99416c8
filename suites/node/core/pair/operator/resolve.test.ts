/**
 * A `resolve` command is obeyed or refused, whenever it arrives. It discards only the copy that the
 * operator rejected, and leaves no host waiting.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - An `open` host needs a grant from the quorum service to continue. An `elected` host may
 *   continue unasked, because its peer has `ceded` (agreed not to). `sole` is standalone.
 * - A machine is one host's instance of the VM. Level 2 mirrors the disk, and Level 3 also runs
 *   both instances in lockstep.
 * - The page is a host's persisted metadata. Its hold is a pending operator decision.
 * - `alink0` and `alink1` are the replication links. A hello starts or answers a handshake.
 * - A forced host was booted by an operator, without its peer or a quorum service. A drained host
 *   leaves the pair on request. `resolve --keep` chooses one host's copy. Duplex means redundant.
 *
 * Rule numbers refer to docs/internals/protocol.
 */
import t from "tap";
import {
  alertCodesOf,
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
  cutService,
  healService,
  inputEvery,
  kill,
  openLinks,
  restart,
  startHost,
  statusOf,
} from "../../support/world.ts";
import { deliver } from "../../support/world-effects.ts";
import { at, createWorld, HOSTS, runTo, type World } from "../../support/world-state.ts";

const isServed = (world: World): boolean =>
  HOSTS.some((host) => statusOf(world, host).acceptsInput);

await t.test(
  "choosing an absent peer that was never standalone stops the VM only until it returns",
  (t) => {
    // 1. `b` dies, and `a` goes standalone.
    // 2. `a` accepts `--keep b`, and stops the VM.
    // 3. `b` returns, `open`.
    // Regression: every handshake was refused because a decision was pending (reconnect case D5).
    const world = pairWithWrites();
    at(world, 2_000, () => crash(world, "b"));
    at(world, 3_000, () => sendResolve(world, "a", "b"));
    at(world, 4_000, () => startHost(world, "b"));
    at(world, 4_005, () => openLinks(world));
    // Any further command for `b` is refused.
    for (const told of HOSTS) at(world, 10_000, () => sendResolve(world, told, "b"));
    at(world, 11_000, () => sendCommand(world, "b", FORCE));
    runTo(world, 60_000);
    t.ok(isServed(world), "a host serves");
    t.end();
  },
);

await t.test("choosing a drained peer stops the VM only until it returns", (t) => {
  const world = pairWithWrites();
  at(world, 2_000, () => sendCommand(world, "a", { op: "drain" }));
  at(world, 3_000, () => sendResolve(world, "b", "a"));
  at(world, 4_000, () => sendCommand(world, "a", { op: "undrain" }));
  runTo(world, 60_000);
  t.ok(isServed(world), "a host serves");
  t.end();
});

await t.test("of two commands on one host the later wins, however slow its disk", (t) => {
  // `b`'s disk takes 50 ms. It accepts `--keep a`, and 20 ms later `--keep b`.
  // Regression: `b`'s copy was discarded.
  const world = splitBrainPair(pairWithWrites());
  at(world, 12_000, () => {
    world.commitTime = (host) => (host === "b" ? 50 : 0.5);
    sendResolve(world, "b", "a");
  });
  at(world, 12_020, () => sendResolve(world, "b", "b"));
  at(world, 12_500, () => {
    world.commitTime = () => 0.5;
  });
  runTo(world, 20_000);
  t.notMatch(world.saved, [{ host: "b" }], "b's copy is not discarded");
  t.end();
});

await t.test("a completed command survives a restart, with a conflicting one", (t) => {
  // 1. Each host is told to keep its own copy, and replies `done`.
  // 2. `a` restarts.
  // Regression: its command was only in memory, so `b`'s won and `a` discarded acknowledged writes.
  const world = splitBrainPair(pairWithWrites());
  at(world, 13_500, () => {
    for (const host of HOSTS) sendResolve(world, host, host);
  });
  at(world, 14_000, () => restart(world, "a"));
  at(world, 14_005, () => openLinks(world));
  runTo(world, 20_000);
  t.same(world.saved, [], "nothing was discarded");
  t.end();
});

await t.test("a completed command survives a restart, without a conflict", (t) => {
  // Both hosts restarted during the split brain, so neither runs the VM. `--keep a` completes on
  // `a` while the link is down. `a` restarts, and they reconnect. Regression: both waited for an
  // operator again.
  const world = splitBrainPair(pairWithWrites());
  at(world, 14_000, () => {
    for (const host of HOSTS) restart(world, host);
  });
  at(world, 14_005, () => openLinks(world));
  at(world, 15_000, () => cutLinks(world));
  at(world, 15_100, () => sendResolve(world, "a", "a"));
  at(world, 16_000, () => restart(world, "a"));
  at(world, 16_010, () => openLinks(world));
  runTo(world, 60_000);
  t.same(commandResultsOf(world, "a"), ["resolve accepted", "resolve done"]);
  t.ok(isServed(world), "a host serves");
  t.end();
});

await t.test("a command from before the split brain does not decide it", (t) => {
  // 1. `b` is down, and `a` gets `--keep a`.
  // 2. `b` returns, partitioned from `a`, and is forced. It acknowledges writes for five seconds.
  // 3. They reconnect for the first time.
  // Regression: `b` discarded its copy at once, without a new decision.
  const world = pairWithWrites();
  at(world, 2_000, () => crash(world, "b"));
  at(world, 3_000, () => sendResolve(world, "a", "a"));
  at(world, 4_000, () => startHost(world, "b"));
  at(world, 8_000, () => sendCommand(world, "b", FORCE));
  inputEvery(world, 8_500, 12_000, 50);
  at(world, 13_000, () => openLinks(world));
  runTo(world, 20_000);
  t.same(world.saved, [], "nothing was discarded without a decision");
  t.end();
});

await t.test("if both hosts were told to discard, a new command on either decides", (t) => {
  // The link is down. `b` gets `--keep a`, then `a` gets `--keep b`. The link heals, and `--keep b`
  // is repeated on `a`.
  // Regression: it was accepted each time, with no effect.
  const world = splitBrainPair(pairWithWrites());
  at(world, 12_000, () => sendResolve(world, "b", "a"));
  at(world, 12_500, () => sendResolve(world, "a", "b"));
  for (const when of [14_000, 20_000, 30_000]) at(world, when, () => sendResolve(world, "a", "b"));
  runTo(world, 60_000);
  t.ok(isServed(world), "a host serves");
  t.end();
});

await t.test("a command can be reversed within a millisecond, or while blocks are saved", (t) => {
  const world = splitBrainPair(pairWithWrites());
  at(world, 13_500, () => sendResolve(world, "a", "a"));
  at(world, 13_501, () => sendResolve(world, "a", "b"));
  for (const when of [15_000, 20_000, 25_000]) at(world, when, () => sendResolve(world, "a", "b"));
  runTo(world, 40_000);
  assertDuplex(t, world, "b");
  t.end();
});

await t.test("the peer's maps do not erase a later command", (t) => {
  // `b` gets `--keep a`, and 1.7 ms later `a` accepts `--keep b`. Regression: `b`'s list of changed
  // blocks (its maps) arrived and overwrote that command, which was never refused.
  const world = splitBrainPair(pairWithWrites());
  at(world, 13_500, () => sendResolve(world, "b", "a"));
  at(world, 13_501.7, () => sendResolve(world, "a", "b"));
  runTo(world, 20_000);
  const isTold = commandResultsOf(world, "a").includes("resolve refused");
  t.ok(isTold || world.saved.every(({ host }) => host === "a"), "obeyed, or refused");
  t.end();
});

await t.test("a host that must discard its copy acknowledges no more writes", (t) => {
  // `a` gets `--keep a`. `b` persists the decision, and the link fails before the next hello.
  // Regression: `b`'s VM kept running, and its acknowledged writes were discarded later.
  const world = splitBrainPair(pairWithWrites());
  let isCut = false;
  world.onSend = (frame) => {
    if (!isCut && frame.body.kind === "discard") {
      isCut = true;
      at(world, world.now + 0.4, () => cutLinks(world));
    }
    return frame;
  };
  at(world, 13_500, () => sendResolve(world, "a", "a"));
  inputEvery(world, 15_000, 20_000, 50);
  runTo(world, 14_000);
  t.match(world.hosts.b.disk.page?.hold, { kind: "discard" });
  const before = statusOf(world, "b").completed;
  runTo(world, 20_000);
  t.equal(statusOf(world, "b").completed - before, 0, "writes acknowledged since");
  at(world, 20_000, () => openLinks(world));
  runTo(world, 25_000);
  t.match(world.saved, [{ host: "b" }], "and b's copy is discarded");
  t.end();
});

await t.test("once the quorum service is back, it grants no host whose peer was forced", (t) => {
  // 1. The service is cut off, `a` dies, and `b` is forced.
  // 2. The service is back for 26 s.
  // 3. `a` returns, with the link down.
  // Regression: `b` had not reported the force, so `a` was granted.
  const world = pairWithWrites();
  at(world, 2_000, () => {
    cutService(world);
    crash(world, "a");
  });
  at(world, 3_000, () => sendCommand(world, "b", FORCE));
  at(world, 4_000, () => healService(world));
  inputEvery(world, 4_500, 40_000, 50);
  at(world, 30_000, () => startHost(world, "a"));
  runTo(world, 40_000);
  t.notOk(
    HOSTS.every((host) => statusOf(world, host).acceptsInput),
    "only one VM accepts input",
  );
  t.end();
});

await t.test("the chosen copy boots although the peer's disk stalled", (t) => {
  // 1. In a split brain `a` has restarted, so only `b` runs.
  // 2. One write of `b` takes 1.5 s, so its disk counts as dead and its VM is suspended.
  // Regression: `--keep a` completed, but no VM ran.
  const world = splitBrainPair(pairWithWrites());
  at(world, 14_000, () => restart(world, "a"));
  at(world, 14_005, () => openLinks(world));
  inputEvery(world, 15_000, 20_000, 50);
  at(world, 15_040, () => {
    world.commitTime = (host) => (host === "b" ? 1_500 : 0.5);
  });
  at(world, 15_060, () => {
    world.commitTime = () => 0.5;
  });
  for (const when of [20_000, 25_000]) at(world, when, () => sendResolve(world, "a", "a"));
  runTo(world, 60_000);
  t.ok(isServed(world), "a host serves");
  t.end();
});

await t.test("with `mismatch: stop`, a standalone host does not halt for ever", (t) => {
  // 1. `b`'s machine is ahead, and has reported a different checksum.
  // 2. `b` dies. `a` is granted, and is writing its page.
  // 3. `a`'s machine reaches that entry.
  // Regression: the page held both `sole` and `mismatch`, and every command was refused, even after
  // a restart.
  const world = pairWithWrites(createWorld(undefined, { release: "received", mismatch: "stop" }));
  at(world, 1_000, () => sendCommand(world, "a", { op: "level", level: 3 }));
  runTo(world, 1_500);
  const last = world.hosts.a.core.peek().lastEntry;
  world.sumOf = (host, entry) => (host === "b" && entry > last ? -entry : entry);
  world.runTime = (host) => (host === "a" ? 10 : 0.1);
  world.commitTime = (host) => (host === "a" ? 20 : 0.5);
  inputEvery(world, 1_500, 1_501, 1);
  at(world, 1_502, () => {
    crash(world, "b");
    for (const path of ["alink0", "alink1"] as const)
      deliver(world, world.hosts.a, { kind: "path-refused", path });
  });
  runTo(world, 2_000);
  world.commitTime = () => 0.5;
  world.runTime = () => 0.1;
  at(world, 3_000, () => sendResolve(world, "a", "a"));
  at(world, 4_000, () => sendCommand(world, "a", FORCE));
  at(world, 5_000, () => restart(world, "a"));
  at(world, 6_000, () => sendResolve(world, "a", "a"));
  at(world, 7_000, () => sendCommand(world, "a", FORCE));
  runTo(world, 20_000);
  t.match(statusOf(world, "a"), { running: true, acceptsInput: true });
  t.end();
});

await t.test("a suspended VM whose elected peer is gone can be forced", (t) => {
  const world = pairWithWrites();
  at(world, 2_000, () => cutService(world));
  at(world, 5_000, () => sendCommand(world, "a", { op: "switch-over" }));
  at(world, 6_000, () => crash(world, "a"));
  at(world, 10_000, () => sendCommand(world, "b", FORCE));
  runTo(world, 20_000);
  t.match(statusOf(world, "b"), { running: true, acceptsInput: true });
  t.end();
});

await t.test("a copy in quarantine keeps no hold", (t) => {
  // `b` is restored to a snapshot from the split brain, and is quarantined.
  // Regression: it kept waiting for a `resolve` command that could no longer be given.
  const world = splitBrainPair(pairWithWrites());
  let snapshot = structuredClone(world.hosts.b.disk);
  at(world, 14_000, () => {
    snapshot = structuredClone(world.hosts.b.disk);
    restart(world, "b");
  });
  at(world, 14_005, () => openLinks(world));
  at(world, 15_000, () => {
    kill(world, "b");
    world.hosts.b.disk = snapshot;
    restart(world, "b");
  });
  at(world, 15_005, () => openLinks(world));
  for (const told of HOSTS)
    at(world, 20_000 + (told === "a" ? 0 : 5_000), () => sendResolve(world, told, "a"));
  runTo(world, 60_000);
  assertDuplex(t, world, "a");
  t.end();
});

await t.test("a chosen copy boots though the peer cannot save its own", (t) => {
  const world = splitBrainPair(pairWithWrites());
  at(world, 14_000, () => restart(world, "a"));
  at(world, 14_005, () => openLinks(world));
  const { core } = world.hosts.b;
  world.hosts.b.core = {
    peek: () => core.peek(),
    step: (event) =>
      core.step(
        event.kind === "blocks-saved"
          ? {
              kind: "save-failed",
              token: event.token,
              code: "ENOSPC",
              now: event.now,
              wallMs: event.wallMs,
            }
          : event,
      ),
  };
  at(world, 15_000, () => sendResolve(world, "a", "a"));
  runTo(world, 16_000);
  t.ok(
    alertCodesOf(world, 15_000).filter((code) => code === "save-failed").length < 20,
    `${alertCodesOf(world, 15_000).length} alerts in a second`,
  );
  t.ok(isServed(world), "a host serves");
  t.end();
});
