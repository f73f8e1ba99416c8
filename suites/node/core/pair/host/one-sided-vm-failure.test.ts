/**
 * A VM that fails on only one host is served by the other, as soon as that host has all its data.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - `right` is what a host may do without its peer. An `open` host that loses its peer claims the
 *   VM from the quorum service, which grants it to one host. An `elected` host may continue
 *   unasked, because its peer has `ceded` (agreed not to).
 * - A machine is one host's instance of the VM. Level 2 mirrors the disk, and Level 3 also runs
 *   both instances in lockstep. A join starts lockstep from a snapshot. A trap is a crash of the
 *   guest.
 * - The page is a host's persisted metadata. A generation is like a data generation UUID in DRBD.
 * - Duplex means redundant.
 *
 * Rule numbers refer to docs/internals/protocol.
 */

import t, { type Test } from "tap";
import { sessionOf } from "../../../../../node/core/switch/home.ts";
import { sampled } from "../../../../support/size.ts";
import {
  alertCodesOf,
  assertDuplex,
  crash,
  cutLinks,
  NO_SERVICE,
  pairInLockstep,
  pairWithWrites,
  sendCommand,
  startedPair,
} from "../../support/schedules.ts";
import {
  cutService,
  input,
  inputEvery,
  openLinks,
  startHost,
  statusOf,
} from "../../support/world.ts";
import { deliver } from "../../support/world-effects.ts";
import { at, createWorld, HOSTS, type Host, runTo, type World } from "../../support/world-state.ts";

/**
 * `b` is dead from 2,000, and the guest traps at every boot on `a`. After seven boots, at 125 s, it
 * is left down.
 */
function pairWithVmLeftDown(t: Test, until: number): World {
  const world = pairWithWrites();
  at(world, 2_000, () => crash(world, "b"));
  world.trapsIn = (host) => host === "a" && world.now > 3_000 && world.now < until;
  inputEvery(world, 3_000, 3_001, 5);
  runTo(world, 200_000);
  t.match(alertCodesOf(world, 3_000), { length: 8, 7: "vm-left-down" });
  at(world, 200_000, () => startHost(world, "b"));
  at(world, 200_002, () => openLinks(world));
  return world;
}

for (const [what, until] of [
  ["still fails there", Number.POSITIVE_INFINITY],
  ["would run there again", 190_000],
] as const) {
  await t.test(`a VM was left down on a standalone host, and ${what}`, (t) => {
    // 1. `b` dies.
    // 2. The guest traps at every boot on `a`, and is left down.
    // 3. `b` returns and is resynced.
    // Regression: the last step of the resync (rule T4) waited for the VM to boot on `a`, which
    // never happened. No host served, and `b` could not be forced while its peer was up.
    const world = pairWithVmLeftDown(t, until);
    runTo(world, 210_000);
    assertDuplex(t, world, "b");
    t.end();
  });
}

await t.test("a machine hangs in the first batch of every boot, on one host only", (t) => {
  // Regression: it was replaced on that host for ever, after 5 s, 10 s, 20 s and so on, although
  // the peer could have served.
  const world = startedPair();
  world.runTime = (host) => (host === "a" ? 1e9 : 0.1);
  inputEvery(world, 1_000, 20_000, 50);
  runTo(world, 15_000);
  t.match(statusOf(world, "a"), { running: true }, "it is tried twice");
  runTo(world, 21_000);
  assertDuplex(t, world, "b");
  t.end();
});

for (const why of ["no service is configured", "the quorum service is down"] as const) {
  for (const how of why === "the quorum service is down"
    ? (["traps"] as const)
    : (["traps", "hangs"] as const)) {
    await t.test(`the guest ${how} only on elected a, and ${why}`, (t) => {
      const isAway = why === "the quorum service is down";
      const world = pairWithWrites(createWorld(undefined, isAway ? undefined : NO_SERVICE));
      if (isAway) at(world, 1_500, () => cutService(world));
      inputEvery(world, 1_000, 150_000, 500);
      runTo(world, 3_900);
      t.match(statusOf(world, "a"), { right: "elected", running: true, acceptsInput: true });
      t.match(statusOf(world, "b"), { right: "ceded", session: true });
      // From here on, only a's processor is faulty.
      if (how === "traps") world.trapsIn = (host) => host === "a" && world.now > 4_000;
      else {
        world.runTime = (host) => (host === "a" && world.now > 4_000 ? 1e9 : 0.1);
        // As after a guest reboot: the machine completes nothing after its boot.
        let isDone = false;
        world.trapsIn = (host) => {
          if (isDone || host !== "a" || world.now < 3_950) return false;
          isDone = true;
          return true;
        };
      }
      let served = 0;
      for (let time = 5_000; time <= 150_000; time += 1_000) {
        runTo(world, time);
        const { running, acceptsInput, completed } = statusOf(world, "b");
        if (running && acceptsInput && completed > 0) served += 1;
      }
      t.ok(served > 100, `b serves for ${served} of 145 s`);
      t.end();
    });
  }
}

await t.test("only the active machine hangs, while the standby's copy of it runs ahead", (t) => {
  // 1. Level 3 is requested, and `a`'s machine is copied.
  // 2. It hangs in the next entry, on `a` only.
  // 3. The copy on `b` executes that entry, and reports it.
  const world = pairWithWrites();
  inputEvery(world, 2_000, 2_300, 1);
  inputEvery(world, 2_300, 15_000, 50);
  let isHung = false;
  world.runTime = (host) => (host === "a" && isHung ? 1e9 : 0.1);
  world.onSend = (frame, from) => {
    // The whole copy has been read, so the machine gets no more requests.
    if (from === "a" && frame.body.kind === "machine-part" && frame.body.isLast) isHung = true;
    return frame;
  };
  at(world, 2_100, () => sendCommand(world, "a", { op: "level", level: 3 }));
  runTo(world, 2_200);
  const { a, b } = world.hosts;
  t.ok((b.guest?.exec ?? 0) > (a.guest?.exec ?? 0), "b's machine is ahead");
  runTo(world, 15_000);
  t.match(statusOf(world, "b"), { running: true, acceptsInput: true }, "b serves");
  t.end();
});

await t.test("a machine hangs on one host at Level 2, after it has served", (t) => {
  const world = pairWithWrites();
  inputEvery(world, 2_000, 40_000, 50);
  world.runTime = (host) => (host === "a" && world.now > 2_500 ? 1e9 : 0.1);
  runTo(world, 40_000);
  t.match(statusOf(world, "b"), { running: true, acceptsInput: true }, "b serves");
  t.end();
});

await t.test("a machine hangs on one host, and the links drop before that is detected", (t) => {
  // 1. In lockstep, `a`'s machine hangs.
  // 2. Within the second that detection takes, all links are cut for 400 ms. The active host claims
  //    first and is granted, so `b` drops its healthy machine.
  // 3. The pair is in sync again, but `a`'s machine completes nothing and cannot be copied.
  const world = pairWithWrites();
  at(world, 1_000, () => sendCommand(world, "a", { op: "level", level: 3 }));
  inputEvery(world, 1_500, 40_000, 50);
  runTo(world, 2_000);
  t.equal(world.hosts.a.core.peek().lockstep?.isOn, true, "in lockstep");
  const hung = world.hosts.a.guest;
  world.runTime = (host) => (world.hosts[host].guest === hung ? 1e9 : 0.1);
  const { core } = world.hosts.a;
  world.hosts.a.core = {
    peek: () => core.peek(),
    step: (event) =>
      event.kind === "machine-frozen" && world.hosts.a.guest === hung ? [] : core.step(event),
  };
  at(world, 2_060, () => cutLinks(world));
  at(world, 2_460, () => openLinks(world));
  runTo(world, 40_000);
  const isServed = HOSTS.some(
    (name) => statusOf(world, name).acceptsInput && world.hosts[name].guest !== hung,
  );
  t.ok(isServed, "a machine that does not hang serves");
  t.end();
});

await t.test("the guest traps only on elected a, during writes", (t) => {
  const world = pairWithWrites(createWorld(undefined, NO_SERVICE));
  inputEvery(world, 3_000, 30_000, 3);
  world.commitTime = (host) => (host === "b" ? 6 : 0.5);
  world.trapsIn = (host, entry) => host === "a" && world.now > 4_000 && entry >= 40;
  let served = 0;
  for (let time = 5_000; time <= 30_000; time += 100) {
    runTo(world, time);
    if (statusOf(world, "b").acceptsInput) served += 100;
  }
  t.ok(served > 15_000, `b serves for ${served} of 25,000 ms`);
  t.ok((world.hosts.a.disk.page?.gen?.n ?? 0) < 8, `generation ${world.hosts.a.disk.page?.gen?.n}`);
  t.end();
});

const CLIENTS = 400;

/** Makes a batch take the given time for each `input` entry in it, on both hosts. */
function countRequests(world: World, perRequest: number): void {
  const requests: Record<Host, number> = { a: 0, b: 0 };
  for (const name of HOSTS) {
    const { core } = world.hosts[name];
    world.hosts[name].core = {
      peek: () => core.peek(),
      step(event) {
        const effects = core.step(event);
        for (const effect of effects)
          if (effect.kind === "machine-run")
            requests[name] = effect.entries.filter(({ kind }) => kind === "input").length;
        return effects;
      },
    };
  }
  world.runTime = (host) => 0.1 + requests[host] * perRequest;
}

/** Connects many clients at once, each with one request. */
function connectAllClients(world: World): void {
  const host = world.hosts.a;
  const { vmBoot } = host.core.peek();
  if (vmBoot === null) throw new Error("a runs the VM");
  const of = { kind: "client", vm: "vm1", vmBoot, route: 1 } as const;
  const from = { kind: "switch-frame", switch: "s1", conn: host.switchConn } as const;
  for (let index = 0; index < CLIENTS; index += 1) {
    const session = sessionOf(1, 100 + index);
    const open = { session, position: 0, what: "open", bytes: new Uint8Array(0) } as const;
    const data = { session, position: 1, what: "data", bytes: Uint8Array.of(1) } as const;
    deliver(world, host, { ...from, frame: { ...of, ...open } });
    deliver(world, host, { ...from, frame: { ...of, ...data } });
  }
}

/** The second quorum service is down in this world, and the join is slow. */
const EXPECTED = ["quorum-unreachable", "not-in-lockstep"];

for (const phase of sampled(["at Level 2", "while the standby follows", "in lockstep"], 1))
  for (const perRequest of sampled([1, 4, 10], 1))
    await t.test(
      `${CLIENTS} clients connect at once ${phase}, each request takes ${perRequest} ms`,
      (t) => {
        const world = pairWithWrites();
        countRequests(world, perRequest);
        inputEvery(world, 1_000, 30_000, 50);
        if (phase !== "at Level 2")
          at(world, 2_000, () => sendCommand(world, "a", { op: "level", level: 3 }));
        let isDone = false;
        world.afterEach = () => {
          const isFollowing = world.hosts.b.guest !== null;
          const isOn = world.hosts.a.core.peek().lockstep?.isOn === true;
          const isDue = {
            "at Level 2": true,
            "while the standby follows": isFollowing && !isOn,
            "in lockstep": isOn,
          }[phase];
          if (isDone || world.now < 2_000 || !isDue) return;
          isDone = true;
          connectAllClients(world);
        };
        runTo(world, 30_000);
        t.ok(isDone);
        const trouble = world.notes.flatMap(({ time, host, note }) =>
          time > 2_000 &&
          ((note.what === "vm" && note.state === "stopped") ||
            (note.what === "alert" && !EXPECTED.includes(note.code)))
            ? [`${Math.round(time)} ${host} ${note.what === "vm" ? note.why : note.code}`]
            : [],
        );
        t.same(trouble, [], "nothing is stopped");
        t.match(statusOf(world, "a"), { running: true, acceptsInput: true }, "a keeps serving");
        t.end();
      },
    );

for (const isInherited of [false, true])
  await t.test(
    `one batch takes 7 s ${isInherited ? "after a takeover from memory" : "on a standalone host"}`,
    (t) => {
      const world = isInherited ? pairInLockstep() : pairWithWrites();
      const [dead, active] = isInherited ? (["a", "b"] as const) : (["b", "a"] as const);
      runTo(world, 2_000);
      const { vmBoot } = world.hosts.a.core.peek();
      crash(world, dead);
      runTo(world, 3_000);
      t.match(statusOf(world, active), { running: true, acceptsInput: true });
      t.same(world.hosts[active].core.peek().vmBoot, vmBoot);
      // No input has arrived since, so the machine is idle.
      runTo(world, 10_000);
      world.runTime = () => (world.now < 10_050 ? 7_000 : 0.1);
      at(world, 10_001, () => input(world));
      runTo(world, 30_000);
      t.same(alertCodesOf(world, 3_000), [], "no alert");
      t.same(world.hosts[active].core.peek().vmBoot, vmBoot, "the VM keeps running");
      t.end();
    },
  );
