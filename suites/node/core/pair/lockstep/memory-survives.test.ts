/**
 * A VM keeps running, with its client sessions, while one host has its memory, even if that host
 * may not go standalone by itself. It keeps the level that was requested last.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - An `open` host needs a grant from the quorum service to continue. An `elected` host may
 *   continue unasked, because its peer has `ceded` (agreed not to).
 * - The pair arms by registering with a quorum service.
 * - A machine is one host's instance of the VM. Level 2 mirrors the disk, and Level 3 also runs
 *   both instances in lockstep. A join starts lockstep from a snapshot. An entry is one logged
 *   input. A trap is a crash of the guest.
 * - Duplex means redundant.
 */
import t, { type Test } from "tap";
import {
  assertDuplex,
  crash,
  cutLinks,
  NO_SERVICE,
  pairInLockstep,
  pairWithWrites,
  sendCommand,
} from "../../support/schedules.ts";
import {
  cutService,
  healService,
  inputEvery,
  openLinks,
  restart,
  startHost,
  statusOf,
} from "../../support/world.ts";
import { at, createWorld, runTo, type World } from "../../support/world-state.ts";

/** `a` is elected, `b` has ceded, and both run the VM in lockstep. */
function preElected(): World {
  const world = pairWithWrites(createWorld(undefined, NO_SERVICE));
  at(world, 1_000, () => sendCommand(world, "a", { op: "level", level: 3 }));
  inputEvery(world, 1_000, 12_000, 50);
  runTo(world, 2_000);
  return world;
}

/** Asserts that `b` runs the boot that `a` ran. */
function assertSameVm(t: Test, world: World): void {
  const { running, vmBoot, lockstep } = world.hosts.b.core.peek();
  t.match({ running, vmBoot }, { running: true, vmBoot: { n: 1 } }, "b runs the same boot");
  t.equal(lockstep?.isOn, true, "and a is its standby");
}

// In each case:
// 1. There is no quorum service. `a` is elected, and `b`, which also has the VM in memory, has
//    ceded.
// 2. `a` loses the VM.
// 3. The hosts reconnect.
// Regression: `b` dropped its machine and the VM rebooted, which reset every client.
const LOSSES: Readonly<Record<string, (world: World) => void>> = {
  "restarts within the silence": (world) => {
    restart(world, "a");
    at(world, 2_005, () => openLinks(world));
  },
  "has a machine that hangs": (world) => {
    world.runTime = (host) => (host === "a" && world.now < 3_500 ? 1e9 : 0.1);
  },
  "has a machine that traps only there": (world) => {
    const last = world.hosts.a.guest?.exec ?? 0;
    world.trapsIn = (host, entry) => host === "a" && entry === last + 3;
  },
  "has a disk that stalls for 6 s": (world) => {
    world.commitTime = (host) => (host === "a" && world.now < 2_100 ? 6_000 : 0.5);
  },
};
for (const [what, lose] of Object.entries(LOSSES))
  await t.test(`clients keep their sessions when an elected active host ${what}`, (t) => {
    const world = preElected();
    lose(world);
    runTo(world, 14_000);
    assertSameVm(t, world);
    t.end();
  });

await t.test(
  "clients keep their sessions when an elected active host and the service return",
  (t) => {
    // 1. The quorum service is down, and `a` is elected.
    // 2. `a` dies. `b` has ceded, and waits.
    // 3. The service and `a` return. The pair arms, and `b` gets its turn.
    const world = pairWithWrites();
    at(world, 1_000, () => sendCommand(world, "a", { op: "level", level: 3 }));
    inputEvery(world, 1_000, 12_000, 50);
    at(world, 2_000, () => cutService(world));
    at(world, 5_000, () => crash(world, "a"));
    at(world, 7_000, () => healService(world));
    at(world, 7_500, () => startHost(world, "a"));
    at(world, 7_505, () => openLinks(world));
    runTo(world, 14_000);
    assertSameVm(t, world);
    assertDuplex(t, world, "b");
    t.end();
  },
);

for (const step of ["armed", "cede", "ceded"] as const)
  await t.test(`clients keep their sessions when all links drop after \`${step}\``, (t) => {
    // 1. There is no quorum service. Elected `a` restarts, so `b`, which has the VM in memory,
    //    should be elected.
    // 2. The links break between two steps of that election.
    // 3. The hosts reconnect, both `open`.
    // Regression: `b` tried for 2 s to go standalone, got no grant, and dropped its machine.
    const world = preElected();
    restart(world, "a");
    at(world, 2_005, () => openLinks(world));
    let isCut = false;
    world.onSend = (frame) => {
      if (isCut || frame.body.kind !== step) return frame;
      isCut = true;
      // The frame has arrived, but no reaction to it has.
      at(world, world.now + 0.4, () => cutLinks(world));
      at(world, world.now + 20, () => openLinks(world));
      return frame;
    };
    runTo(world, 14_000);
    t.ok(isCut, "during the election");
    assertSameVm(t, world);
    t.end();
  });

await t.test("the VM does not wait for a quorum service that has failed again", (t) => {
  // 1. The quorum service is down. `a` is elected, and dies.
  // 2. Both return, but the service fails again just before the hosts reconnect. Each host saw it
  //    within the last 300 ms.
  // Regression: electing `b`, which had ceded, waited for that service, so no VM ran although both
  // hosts were up.
  const world = pairWithWrites();
  at(world, 1_000, () => sendCommand(world, "a", { op: "level", level: 3 }));
  inputEvery(world, 1_000, 12_000, 50);
  at(world, 2_000, () => cutService(world));
  at(world, 5_000, () => crash(world, "a"));
  at(world, 7_000, () => healService(world));
  at(world, 7_500, () => startHost(world, "a"));
  at(world, 7_503, () => cutService(world));
  at(world, 7_505, () => openLinks(world));
  runTo(world, 10_000);
  t.match(statusOf(world, "b"), { running: true, acceptsInput: true }, "b serves");
  t.end();
});

await t.test("the requested level survives a restart of the active host during the join", (t) => {
  // 1. Both hosts are configured for Level 2, and an operator requests Level 3.
  // 2. While the machine is being copied, `a` restarts within the failure timeout.
  // Regression: it booted the VM and sent `b` its configured level, so no copy was made again.
  const world = pairWithWrites();
  inputEvery(world, 1_000, 5_000, 50);
  at(world, 1_500, () => sendCommand(world, "a", { op: "level", level: 3 }));
  let isLost = false;
  world.onSend = (frame) => {
    if (isLost || frame.body.kind !== "machine-part") return frame;
    isLost = true;
    at(world, world.now + 1, () => restart(world, "a"));
    at(world, world.now + 6, () => openLinks(world));
    return frame;
  };
  runTo(world, 5_100);
  t.ok(isLost, "a restarted during the join");
  t.equal(world.hosts.a.core.peek().lockstep?.isOn, true, "in lockstep");
  assertDuplex(t, world, "a");
  t.end();
});

await t.test("a restarted active host gets no lease from a standby that takes over", (t) => {
  // The frame that confirms the handshake is late, so a heartbeat of `a` opens the session at `b`.
  // `b` then decides to take over, and its `bye` is late too.
  const world = pairInLockstep();
  let heartbeats = 0;
  let promises = 0;
  at(world, 1_510, () => {
    restart(world, "a");
    world.onSend = (frame, from) => {
      const { body } = frame;
      if (world.hosts.b.core.peek().running) return frame;
      if (body.kind === "beat" && from === "a") heartbeats += 1;
      if (body.kind === "beat-ok" && body.promised) promises += 1;
      return body.kind === "opened" || body.kind === "bye" ? null : frame;
    };
  });
  at(world, 1_515, () => openLinks(world));
  runTo(world, 4_000);
  t.ok(heartbeats > 0, "a asked for a lease");
  t.equal(promises, 0);
  t.match(statusOf(world, "b"), { running: true, acceptsInput: true }, "b serves");
  t.match(world.hosts.b.core.peek().vmBoot, { n: 1 }, "the same boot");
  t.end();
});
