/**
 * In lockstep, no schedule hangs the VM or leaves a client without a reply.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - `right` is what a host may do without its peer. An `open` host needs a grant from the quorum
 *   service to continue. An `elected` host may continue unasked, because its peer has `ceded`
 *   (agreed not to). `sole` is standalone.
 * - The pair arms by registering with a quorum service, and disarms by electing one host.
 * - A machine is one host's instance of the VM. Level 2 mirrors the disk, and Level 3 also runs
 *   both instances in lockstep. An entry is one logged input.
 * - `alink0` and `alink1` are the replication links. A receipt reports what a client has read.
 * - A barred host may not boot the VM. Duplex means redundant.
 */
import t from "tap";
import type { Entry } from "../../../../../node/core/machine/entry.ts";
import {
  commandResultsOf,
  crash,
  pairInLockstep,
  pairWithWrites,
  sendCommand,
  watchReplies,
} from "../../support/schedules.ts";
import {
  closeLink,
  cutService,
  input,
  inputEvery,
  openLinks,
  restart,
  statusOf,
} from "../../support/world.ts";
import { READ } from "../../support/world-effects.ts";
import { at, blankDisk, type Host, runTo, type World } from "../../support/world-state.ts";

const MIB = 1024 * 1024;

/** Records the entries that a host passes to its machine from now on. */
function watchEntries(world: World, name: Host): readonly Entry[] {
  const host = world.hosts[name];
  const { core } = host;
  const given: Entry[] = [];
  host.core = {
    peek: () => core.peek(),
    step(event) {
      const effects = core.step(event);
      for (const effect of effects)
        if (effect.kind === "machine-run") given.push(...effect.entries);
      return effects;
    },
  };
  return given;
}

await t.test(
  "a write that the standby makes first completes once the active host makes it",
  (t) => {
    // 1. `a`'s machine is delayed by 10 ms.
    // 2. `b` executes the entry, and acknowledges its write.
    // 3. `a` makes the write.
    // Regression: it waited for another acknowledgement, which never came.
    const world = pairInLockstep();
    runTo(world, 1_500);
    t.equal(world.hosts.b.core.peek().lockstep?.isOn, true, "in lockstep");
    const answers = watchReplies(world);
    world.runTime = (host) => (host === "a" ? 10 : 0.1);
    at(world, 1_500, () => input(world));
    runTo(world, 2_000);
    t.equal(answers.a, 1, "the client gets its reply");
    t.end();
  },
);

await t.test("a read-only VM replies after a takeover from memory", (t) => {
  const world = pairInLockstep();
  runTo(world, 1_500);
  const answers = watchReplies(world);
  crash(world, "a");
  at(world, 2_000, () => input(world, READ));
  runTo(world, 2_500);
  t.match(statusOf(world, "b"), { running: true, acceptsInput: true }, "b serves");
  t.equal(answers.b > 0, true, "the client gets its reply");
  t.end();
});

await t.test("a read-only VM replies after a migration, and can migrate back", (t) => {
  const world = pairInLockstep();
  runTo(world, 1_500);
  at(world, 1_500, () => sendCommand(world, "a", { op: "migrate" }));
  runTo(world, 1_900);
  const answers = watchReplies(world);
  at(world, 2_000, () => input(world, READ));
  runTo(world, 2_100);
  t.match(statusOf(world, "b"), { running: true, acceptsInput: true }, "b serves");
  t.equal(answers.b > 0, true, "the client gets its reply");
  at(world, 2_100, () => sendCommand(world, "b", { op: "migrate" }));
  runTo(world, 2_500);
  t.match(statusOf(world, "a"), { running: true, acceptsInput: true }, "a serves");
  t.end();
});

await t.test("a VM under load is lowered to Level 2, and handed over right afterwards", (t) => {
  for (const op of ["level", "switch-over"] as const) {
    const world = pairInLockstep();
    inputEvery(world, 1_500, 1_900, 0.4);
    at(world, 1_600, () => sendCommand(world, "a", { op: "level", level: 2 }));
    if (op === "switch-over") at(world, 1_600, () => sendCommand(world, "a", { op }));
    runTo(world, 1_900);
    const done = commandResultsOf(world, "a").filter((answer) => answer === `${op} done`);
    // The first reply was for raising the level.
    t.equal(done.length, op === "level" ? 2 : 1, `${op} is done under load`);
    const name = op === "level" ? "a" : "b";
    t.match(statusOf(world, name), { running: true, acceptsInput: true }, `${name} serves`);
    t.equal(world.hosts[name].core.peek().lockstep, null, "at Level 2");
  }
  t.end();
});

await t.test("a standby whose machine hangs is dropped before it stalls the active host", (t) => {
  // All clients wait for the standby's write, so no new entry arrives that could reveal the hang.
  const world = pairInLockstep();
  runTo(world, 1_500);
  const answers = watchReplies(world);
  world.runTime = (host) => (host === "b" ? 1e9 : 0.1);
  at(world, 1_500, () => input(world));
  runTo(world, 2_600);
  t.equal(answers.a, 1, "the client gets its reply");
  t.match(
    statusOf(world, "a"),
    { running: true, acceptsInput: true, right: "open" },
    "a serves, in sync",
  );
  t.end();
});

await t.test("a standby whose machine cannot keep up with the writes is dropped", (t) => {
  // Its machine makes progress, so it is not hung, and its backlog is small because every client
  // waits. Each write is delayed all the same.
  for (const runTime of [400, 900]) {
    const world = pairInLockstep();
    runTo(world, 1_500);
    let lastAt = world.now;
    let longest = 0;
    world.onSwitchFrame = ({ kind }) => {
      if (kind !== "data") return;
      if (world.now > 4_000) longest = Math.max(longest, world.now - lastAt);
      lastAt = world.now;
    };
    world.runTime = (host) => (host === "b" ? runTime : 0.1);
    inputEvery(world, 1_500, 8_000, 5);
    runTo(world, 3_900);
    t.equal(world.hosts.a.core.peek().lockstep?.isOn, false, "a serves at Level 2");
    runTo(world, 8_000);
    t.ok(longest < 600, `at most ${longest.toFixed(0)} ms between two replies`);
  }
  t.end();
});

await t.test("if only the active machine hangs, the standby's takes over", (t) => {
  // `a`'s process and all links are up, so no host is suspected, but no client gets a reply.
  const world = pairInLockstep();
  runTo(world, 1_500);
  const answers = watchReplies(world);
  world.runTime = (host) => (host === "a" ? 1e9 : 0.1);
  at(world, 1_500, () => input(world));
  runTo(world, 2_400);
  t.match(statusOf(world, "a"), { running: true }, "the guest may just be slow on both");
  runTo(world, 3_000);
  t.match(statusOf(world, "a"), { running: false, barred: "machine-hangs" });
  t.match(statusOf(world, "b"), { running: true, acceptsInput: true, right: "sole" }, "b serves");
  at(world, 3_000, () => input(world, READ));
  runTo(world, 3_100);
  t.equal(answers.b > 0, true, "the client gets its reply");
  t.end();
});

await t.test("a VM migrates live to the host that a switch still reaches", (t) => {
  for (const level of [2, 3] as const) {
    const world = level === 3 ? pairInLockstep() : pairWithWrites();
    runTo(world, 1_500);
    world.reachedBySwitch.delete("a");
    runTo(world, 3_000);
    t.match(statusOf(world, "b"), { running: true, acceptsInput: true, right: "open" }, "b serves");
    t.match(world.hosts.b.core.peek().vmBoot, { n: 1 }, "the same boot");
    world.reachedBySwitch.delete("b");
    world.reachedBySwitch.add("a");
    runTo(world, 5_000);
    t.match(statusOf(world, "a"), { running: true, acceptsInput: true }, "and back");
  }
  t.end();
});

await t.test("a VM stays where it is when no switch reaches the peer either", (t) => {
  const world = pairInLockstep();
  runTo(world, 1_500);
  world.reachedBySwitch.clear();
  runTo(world, 3_000);
  t.match(
    statusOf(world, "a"),
    { running: true, acceptsInput: true },
    "a serves once a switch returns",
  );
  world.reachedBySwitch.add("a");
  runTo(world, 4_200);
  at(world, 4_200, () => sendCommand(world, "a", { op: "migrate" }));
  runTo(world, 4_300);
  t.same(commandResultsOf(world, "a").at(-1), "migrate refused", "the peer could serve no client");
  t.end();
});

await t.test("after a takeover, the machine learns of clients that closed meanwhile", (t) => {
  // 1. The client's reset, or its last receipt, is in flight to `a`, and the switch has forgotten
  //    the session.
  // 2. `a` dies.
  // 3. `b` still has the session in memory.
  const world = pairInLockstep();
  runTo(world, 1_500);
  const given = watchEntries(world, "b");
  at(world, 1_500, () => input(world));
  at(world, 1_600, () => crash(world, "a"));
  at(world, 2_000, () => input(world));
  runTo(world, 2_100);
  const reset = { kind: "session", what: "reset", session: 1 };
  t.match(
    given.filter(({ kind }) => kind === "session"),
    [reset],
    "the guest is notified",
  );
  t.end();
});

await t.test("a standby takes over from a restarted active host without a quorum service", (t) => {
  // 1. The quorum service is cut off.
  // 2. Before the pair disarms, `a` restarts within the failure timeout.
  // 3. `b` could take over from memory but gets no grant, so `a` cedes to it.
  const world = pairInLockstep();
  at(world, 1_500, () => cutService(world));
  at(world, 1_510, () => restart(world, "a"));
  at(world, 1_515, () => openLinks(world));
  runTo(world, 8_000);
  t.match(statusOf(world, "b"), { running: true, acceptsInput: true }, "b serves");
  t.match(world.hosts.b.core.peek().vmBoot, { n: 1 }, "the same boot");
  t.end();
});

await t.test("a standby that has ceded still takes over from a restarted active host", (t) => {
  // The same when `b` has ceded: `a` is elected, and there is no service to arm the pair.
  const world = pairInLockstep();
  at(world, 1_500, () => cutService(world));
  at(world, 4_000, () => restart(world, "a"));
  at(world, 4_005, () => openLinks(world));
  runTo(world, 8_000);
  t.match(statusOf(world, "b"), { running: true, acceptsInput: true }, "b serves");
  t.match(world.hosts.b.core.peek().vmBoot, { n: 1 }, "the same boot");
  t.end();
});

await t.test("a standby takes over from an active host that returns with a blank disk", (t) => {
  // `a` returns within the failure timeout, on a blank disk. The handshake decides that `b`
  // continues.
  const world = pairInLockstep();
  at(world, 1_510, () => {
    world.hosts.a.disk = blankDisk();
    restart(world, "a");
  });
  at(world, 1_515, () => openLinks(world));
  runTo(world, 1_700);
  const { running, vmBoot } = world.hosts.b.core.peek();
  t.match({ running, vmBoot }, { running: true, vmBoot: { n: 1 } }, "b runs the same boot");
  t.end();
});

await t.test("guest time keeps running when a host resumes the VM after a lost handover", (t) => {
  // No input arrives for a second, and then a handover is lost.
  const world = pairInLockstep();
  world.onSend = (frame) => (frame.body.kind === "pass" ? null : frame);
  at(world, 2_000, () => sendCommand(world, "a", { op: "migrate" }));
  at(world, 2_010, () => closeLink(world, "alink0"));
  at(world, 2_200, () => input(world));
  runTo(world, 2_300);
  t.match(statusOf(world, "a"), { running: true, acceptsInput: true }, "a serves");
  const time = world.hosts.a.guest?.time ?? 0;
  t.equal(time > 1_900_000, true, `booted at 194, and now it is ${time} us`);
  t.end();
});

await t.test("the machine regularly gets the active host's wall clock", (t) => {
  const world = pairInLockstep();
  let ahead = 5_000_000;
  world.wallAhead = (host) => (host === "a" ? ahead : 4_000_000);
  const given = { a: watchEntries(world, "a"), b: watchEntries(world, "b") };
  const repliesTo = (host: Host): readonly number[] =>
    given[host].flatMap((it) => (it.kind === "wall" ? [Math.round((it.offset + it.t) / 1e3)] : []));
  runTo(world, 1_500);
  t.match(given.a.slice(0, 3), [{ kind: "boot" }, { kind: "wall" }, { kind: "input" }]);
  const [boot] = repliesTo("a");
  // Its clock is corrected by a second.
  ahead += 1_000;
  for (const time of [10_000, 20_000, 30_000, 40_000]) at(world, time, () => input(world));
  at(world, 41_000, () => crash(world, "a"));
  at(world, 42_000, () => input(world));
  runTo(world, 43_000);
  t.same(repliesTo("a"), [boot, 5_021_000, 5_041_000], "with the input that comes 16 s later");
  t.same(
    repliesTo("b"),
    [5_021_000, 5_041_000, 4_042_000],
    "and at once from the host that takes over",
  );
  t.end();
});

await t.test("a standby whose machine never starts buffers a bounded log", (t) => {
  // The last part of each copy never arrives, and clients send a mebibyte at a time.
  const world = pairInLockstep();
  world.onSend = (frame) =>
    frame.body.kind === "machine-part"
      ? { ...frame, body: { ...frame.body, isLast: false } }
      : frame;
  runTo(world, 1_100);
  const isJoining = (): boolean => world.hosts.b.core.peek().lockstep !== null;
  t.equal(isJoining(), true, "the copy is in flight");
  for (let sent = 0; sent < 63; sent += 1) at(world, 1_100 + sent, () => input(world, 0, MIB));
  runTo(world, 1_200);
  t.equal(isJoining(), true, "63 MiB may be buffered");
  for (const when of [1_200, 1_201]) at(world, when, () => input(world, 0, MIB));
  runTo(world, 1_300);
  t.equal(isJoining(), false, "more may not");
  t.match(statusOf(world, "a"), { running: true, acceptsInput: true }, "a serves at Level 2");
  runTo(world, 3_000);
  t.equal(isJoining(), true, "and tries again");
  t.end();
});

await t.test("a level that is set during a resync applies once the pair is in sync", (t) => {
  // `b` has returned and is the resync target when the command arrives, so there is no end of
  // lockstep that could carry the new level.
  const world = pairInLockstep();
  runTo(world, 1_500);
  crash(world, "b");
  runTo(world, 2_000);
  restart(world, "b");
  openLinks(world);
  runTo(world, 2_002);
  t.match(world.hosts.b.core.peek().derived, "resync-target");
  at(world, 2_002, () => sendCommand(world, "a", { op: "level", level: 2 }));
  runTo(world, 6_000);
  const states = [world.hosts.a, world.hosts.b].map(({ core }) => core.peek().derived);
  t.same(states, ["duplex", "duplex"]);
  t.end();
});
