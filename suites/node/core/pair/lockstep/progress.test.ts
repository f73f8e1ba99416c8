/**
 * Goal: in lockstep no schedule makes the VM stand still, or its client wait for an answer that never comes.
 * Method: each schedule is told step by step to two host cores in a small world (world.ts), which then are looked at from outside. Times are
 * milliseconds of virtual time.
 */
import t from "tap";
import type { Entry } from "../../../../../node/core/machine/entry.ts";
import { answersOf, ask, die, locked, watchAnswers, written } from "../../support/courses.ts";
import {
  close,
  cutService,
  input,
  inputEvery,
  openAll,
  restart,
  stand,
} from "../../support/world.ts";
import { READ } from "../../support/world-effects.ts";
import { at, blankDisk, type Host, runTo, type World } from "../../support/world-state.ts";

const MIB = 1024 * 1024;

/** What a host gives to its machine from now on. */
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
  "a write that the standby has made first completes when the runner has made it",
  (t) => {
    // 1. `a`'s machine is held up by its host for 10 ms. 2. `b` executes the entry, writes, and says so. 3. `a` makes the write: nobody would say of it again.
    const world = locked();
    runTo(world, 1_500);
    t.equal(world.hosts.b.core.peek().lockstep?.isOn, true, "in lockstep");
    const answers = watchAnswers(world);
    world.runTime = (host) => (host === "a" ? 10 : 0.1);
    at(world, 1_500, () => input(world));
    runTo(world, 2_000);
    t.equal(answers.a, 1, "the client has its answer");
    t.end();
  },
);

await t.test("a VM that only reads answers after it went on from memory", (t) => {
  const world = locked();
  runTo(world, 1_500);
  const answers = watchAnswers(world);
  die(world, "a");
  at(world, 2_000, () => input(world, READ));
  runTo(world, 2_500);
  t.match(stand(world, "b"), { running: true, intake: true }, "b serves");
  t.equal(answers.b > 0, true, "the client has its answer");
  t.end();
});

await t.test("a VM that only reads answers after it was passed on, and may be passed back", (t) => {
  const world = locked();
  runTo(world, 1_500);
  at(world, 1_500, () => ask(world, "a", { op: "migrate" }));
  runTo(world, 1_900);
  const answers = watchAnswers(world);
  at(world, 2_000, () => input(world, READ));
  runTo(world, 2_100);
  t.match(stand(world, "b"), { running: true, intake: true }, "b serves");
  t.equal(answers.b > 0, true, "the client has its answer");
  at(world, 2_100, () => ask(world, "b", { op: "migrate" }));
  runTo(world, 2_500);
  t.match(stand(world, "a"), { running: true, intake: true }, "a serves");
  t.end();
});

await t.test("a VM under load is dialled down, and handed over right behind it", (t) => {
  for (const op of ["level", "switch-over"] as const) {
    const world = locked();
    inputEvery(world, 1_500, 1_900, 0.4);
    at(world, 1_600, () => ask(world, "a", { op: "level", level: 2 }));
    if (op === "switch-over") at(world, 1_600, () => ask(world, "a", { op }));
    runTo(world, 1_900);
    const done = answersOf(world, "a").filter((answer) => answer === `${op} done`);
    // The first one answered the way up.
    t.equal(done.length, op === "level" ? 2 : 1, `${op} is done under load`);
    const name = op === "level" ? "a" : "b";
    t.match(stand(world, name), { running: true, intake: true }, `${name} serves`);
    t.equal(world.hosts[name].core.peek().lockstep, null, "at Level 2");
  }
  t.end();
});

await t.test("a standby whose machine hangs is left before its runner stands still", (t) => {
  // All clients wait for what the standby would have to write first: no input comes, and no entry that could tell.
  const world = locked();
  runTo(world, 1_500);
  const answers = watchAnswers(world);
  world.runTime = (host) => (host === "b" ? 1e9 : 0.1);
  at(world, 1_500, () => input(world));
  runTo(world, 2_600);
  t.equal(answers.a, 1, "the client has its answer");
  t.match(stand(world, "a"), { running: true, intake: true, right: "open" }, "a serves at par");
  t.end();
});

await t.test("a standby whose machine cannot keep up with the writes is left", (t) => {
  // Its machine moves, so it does not hang, and few entries come, since every client waits: for as long as it takes, for each write anew.
  for (const runTime of [400, 900]) {
    const world = locked();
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
    t.ok(longest < 600, `at most ${longest.toFixed(0)} ms between two answers`);
  }
  t.end();
});

await t.test("a runner whose machine hangs alone leaves the VM to its standby's", (t) => {
  // The process of `a` lives, and so do all links: nobody is suspected, and no client has an answer.
  const world = locked();
  runTo(world, 1_500);
  const answers = watchAnswers(world);
  world.runTime = (host) => (host === "a" ? 1e9 : 0.1);
  at(world, 1_500, () => input(world));
  runTo(world, 2_400);
  t.match(stand(world, "a"), { running: true }, "the guest may be long at it on both");
  runTo(world, 3_000);
  t.match(stand(world, "a"), { running: false, barred: "machine-hangs" });
  t.match(stand(world, "b"), { running: true, intake: true, right: "sole" }, "b serves");
  at(world, 3_000, () => input(world, READ));
  runTo(world, 3_100);
  t.equal(answers.b > 0, true, "the client has its answer");
  t.end();
});

await t.test("a VM moves, running, to the host that a switch still reaches", (t) => {
  for (const level of [2, 3] as const) {
    const world = level === 3 ? locked() : written();
    runTo(world, 1_500);
    world.reached.delete("a");
    runTo(world, 3_000);
    t.match(stand(world, "b"), { running: true, intake: true, right: "open" }, "b serves");
    t.match(world.hosts.b.core.peek().vmBoot, { n: 1 }, "the same boot");
    world.reached.delete("b");
    world.reached.add("a");
    runTo(world, 5_000);
    t.match(stand(world, "a"), { running: true, intake: true }, "and back");
  }
  t.end();
});

await t.test("a VM stays where it is when no switch reaches the peer either", (t) => {
  const world = locked();
  runTo(world, 1_500);
  world.reached.clear();
  runTo(world, 3_000);
  t.match(stand(world, "a"), { running: true, intake: true }, "a serves whoever comes back");
  world.reached.add("a");
  runTo(world, 4_200);
  at(world, 4_200, () => ask(world, "a", { op: "migrate" }));
  runTo(world, 4_300);
  t.same(answersOf(world, "a").at(-1), "migrate refused", "the peer would serve nobody");
  t.end();
});

await t.test("a machine that went on from memory hears of clients that left with its host", (t) => {
  // 1. The client's reset, or its last receipt, is on its way to `a`, and the switch has forgotten the session. 2. `a` dies. 3. `b` has the session in memory.
  const world = locked();
  runTo(world, 1_500);
  const given = watchEntries(world, "b");
  at(world, 1_500, () => input(world));
  at(world, 1_600, () => die(world, "a"));
  at(world, 2_000, () => input(world));
  runTo(world, 2_100);
  const reset = { kind: "session", what: "reset", session: 1 };
  t.match(
    given.filter(({ kind }) => kind === "session"),
    [reset],
    "the guest is told",
  );
  t.end();
});

await t.test("a standby goes on from memory beside a runner without it, service or not", (t) => {
  // 1. The quorum service is cut off. 2. Before the pair has given it up `a` is restarted, within the silence. 3. `b` would go on from memory, and no service grants it: `a` cedes to it.
  const world = locked();
  at(world, 1_500, () => cutService(world));
  at(world, 1_510, () => restart(world, "a"));
  at(world, 1_515, () => openAll(world));
  runTo(world, 8_000);
  t.match(stand(world, "b"), { running: true, intake: true }, "b serves");
  t.match(world.hosts.b.core.peek().vmBoot, { n: 1 }, "the same boot");
  t.end();
});

await t.test(
  "a standby goes on from memory beside a runner that lost its own, though it has ceded",
  (t) => {
    // The same when `b` has ceded: `a` is elected, and no service is there to arm the pair.
    const world = locked();
    at(world, 1_500, () => cutService(world));
    at(world, 4_000, () => restart(world, "a"));
    at(world, 4_005, () => openAll(world));
    runTo(world, 8_000);
    t.match(stand(world, "b"), { running: true, intake: true }, "b serves");
    t.match(world.hosts.b.core.peek().vmBoot, { n: 1 }, "the same boot");
    t.end();
  },
);

await t.test("a standby goes on from memory beside a runner that came back worthless", (t) => {
  // `a` returns within the silence, on a blank disk: the hosts meet, and the verdict is that `b` goes on.
  const world = locked();
  at(world, 1_510, () => {
    world.hosts.a.disk = blankDisk();
    restart(world, "a");
  });
  at(world, 1_515, () => openAll(world));
  runTo(world, 1_700);
  const { running, vmBoot } = world.hosts.b.core.peek();
  t.match({ running, vmBoot }, { running: true, vmBoot: { n: 1 } }, "b runs the same boot");
  t.end();
});

await t.test("guest time does not stand still in a VM that its host takes back", (t) => {
  // Nothing came in for a second, then a pass is lost.
  const world = locked();
  world.onSend = (frame) => (frame.body.kind === "pass" ? null : frame);
  at(world, 2_000, () => ask(world, "a", { op: "migrate" }));
  at(world, 2_010, () => close(world, "alink0"));
  at(world, 2_200, () => input(world));
  runTo(world, 2_300);
  t.match(stand(world, "a"), { running: true, intake: true }, "a serves");
  const time = world.hosts.a.guest?.time ?? 0;
  t.equal(time > 1_900_000, true, `booted at 194, and now it is ${time} us`);
  t.end();
});

await t.test("the machine is told the wall clock of whoever runs it, again and again", (t) => {
  const world = locked();
  let ahead = 5_000_000;
  world.wallAhead = (host) => (host === "a" ? ahead : 4_000_000);
  const given = { a: watchEntries(world, "a"), b: watchEntries(world, "b") };
  const saidTo = (host: Host): readonly number[] =>
    given[host].flatMap((it) => (it.kind === "wall" ? [Math.round((it.offset + it.t) / 1e3)] : []));
  runTo(world, 1_500);
  t.match(given.a.slice(0, 3), [{ kind: "boot" }, { kind: "wall" }, { kind: "input" }]);
  const [boot] = saidTo("a");
  // Its clock is corrected by a second.
  ahead += 1_000;
  for (const time of [10_000, 20_000, 30_000, 40_000]) at(world, time, () => input(world));
  at(world, 41_000, () => die(world, "a"));
  at(world, 42_000, () => input(world));
  runTo(world, 43_000);
  t.same(saidTo("a"), [boot, 5_021_000, 5_041_000], "with the input that comes 16 s later");
  t.same(saidTo("b"), [5_021_000, 5_041_000, 4_042_000], "and at once by the one that goes on");
  t.end();
});

await t.test("a standby whose machine never begins keeps no more than it may", (t) => {
  // The last part of each copy is on its way for ever, and clients send a mebibyte at a time.
  const world = locked();
  world.onSend = (frame) =>
    frame.body.kind === "machine-part"
      ? { ...frame, body: { ...frame.body, isLast: false } }
      : frame;
  runTo(world, 1_100);
  const isJoining = (): boolean => world.hosts.b.core.peek().lockstep !== null;
  t.equal(isJoining(), true, "the copy is on its way");
  for (let sent = 0; sent < 63; sent += 1) at(world, 1_100 + sent, () => input(world, 0, MIB));
  runTo(world, 1_200);
  t.equal(isJoining(), true, "63 MiB may wait");
  for (const when of [1_200, 1_201]) at(world, when, () => input(world, 0, MIB));
  runTo(world, 1_300);
  t.equal(isJoining(), false, "more may not");
  t.match(stand(world, "a"), { running: true, intake: true }, "a serves at Level 2");
  runTo(world, 3_000);
  t.equal(isJoining(), true, "and tries again");
  t.end();
});

await t.test(
  "a VM that is dialled while its peer's copy is being made equal is whole at the new level",
  (t) => {
    // `b` returns to the survivor, and is a target of the resync when the operator speaks: no lockstep ends that could tell it.
    const world = locked();
    runTo(world, 1_500);
    die(world, "b");
    runTo(world, 2_000);
    restart(world, "b");
    openAll(world);
    runTo(world, 2_300);
    t.match(world.hosts.b.core.peek().derived, "resync-target");
    at(world, 2_300, () => ask(world, "a", { op: "level", level: 2 }));
    runTo(world, 6_000);
    const states = [world.hosts.a, world.hosts.b].map(({ core }) => core.peek().derived);
    t.same(states, ["duplex", "duplex"]);
    t.end();
  },
);
