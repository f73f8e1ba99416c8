/**
 * The switch routes clients to the only host that runs the VM, whichever it followed (sent clients
 * to) before. No session continues on the other side of a split brain. Hosts tell it that they run
 * the VM with an announcement. The switch is real (support/real-switch.ts).
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - `right` is what a host may do without its peer. An `open` host needs a grant from the quorum
 *   service to continue. An `elected` host may continue unasked, because its peer has `ceded`
 *   (agreed not to). `sole` is standalone.
 * - The pair arms by registering with a quorum service.
 * - A machine is one host's instance of the VM. Level 2 mirrors the disk, and Level 3 also runs
 *   both instances in lockstep.
 * - A generation is like a data generation UUID in DRBD.
 * - A hello starts or answers a handshake.
 * - A forced host was booted by an operator, without its peer or a quorum service. `resolve --keep`
 *   chooses one host's copy. `derived` is the state that operators see. Duplex means redundant.
 */

import t, { type Test } from "tap";
import { createQuorumService } from "../../../../node/core/quorum/service.ts";
import { sessionOf } from "../../../../node/core/switch/home.ts";
import { stepSwitch } from "../../../../node/core/switch/switch.ts";
import { addSwitch } from "../support/real-switch.ts";
import {
  assertDuplex,
  CONTINUE,
  crash,
  cutLinks,
  FORCE,
  NO_SERVICE,
  pairWithWrites,
  sendCommand,
  sendResolve,
} from "../support/schedules.ts";
import {
  cutService,
  healService,
  inputEvery,
  openLinks,
  startHost,
  statusOf,
} from "../support/world.ts";
import { allowViolations } from "../support/world-invariants.ts";
import { at, blankDisk, createWorld, HOSTS, type Host, runTo } from "../support/world-state.ts";

const CLIENT_7 = sessionOf(1, 7);

/**
 * At 4,000 the pair is in lockstep, either host may go standalone by itself, and client 7 is
 * connected.
 */
function withClient(t: Test, inputUntil: number) {
  const world = pairWithWrites(createWorld(undefined, CONTINUE));
  const lan = addSwitch(world, false);
  at(world, 1_000, () => sendCommand(world, "a", { op: "level", level: 3 }));
  inputEvery(world, 1_500, inputUntil, 50);
  runTo(world, 4_000);
  t.equal(world.hosts.a.core.peek().lockstep?.isOn, true, "in lockstep");
  const nowUs = world.now * 1_000;
  stepSwitch(lan.state, { kind: "client-accepted", nowUs, vm: "vm1", session: CLIENT_7 });
  return { world, lan };
}

await t.test("the copy that an operator kept is followed, even if the other side is gone", (t) => {
  // 1. The hosts are partitioned. `a` is granted generation n+1, and the refusal to `b` names
  // that grant. 2. `b` is forced with the higher number n+2, and the switch follows it. 3. They
  // reconnect, and the operator keeps `a`. `b` stops its VM, and dies.
  // Bug: the switch follows no number below n+2, and a standalone `a` could not get a higher one.
  // Its clients never reached it again, or with `b` alive only after the whole resync.
  const world = pairWithWrites();
  const lan = addSwitch(world);
  inputEvery(world, 1_000, 20_000, 50);
  at(world, 10_000, () => cutLinks(world));
  at(world, 11_000, () => sendCommand(world, "b", FORCE));
  at(world, 13_000, () => openLinks(world));
  runTo(world, 13_900);
  t.equal(lan.followed(), "b", "the forced copy is followed");
  at(world, 14_000, () => sendResolve(world, "a", "a"));
  at(world, 14_010, () => crash(world, "b"));
  runTo(world, 20_000);
  t.match(statusOf(world, "a"), { right: "sole", running: true, acceptsInput: true });
  t.equal(lan.followed(), "a", "and its clients reach it");
  t.end();
});

await t.test(
  "an operator keeps a, which dies before b has discarded its copy, and then keeps b",
  (t) => {
    // 1. In a split brain `a` is kept, and numbers its generation above `b`'s, so the switch
    // follows it. 2. `a` dies before `b`'s blocks are saved. 3. The operator keeps `b` after all.
    // Bug: `b` had not stored the new number from `a`'s hello, because the generation was the same.
    // It stayed below, and no client reached the only serving host.
    const world = pairWithWrites();
    const lan = addSwitch(world);
    inputEvery(world, 1_000, 20_000, 50);
    at(world, 10_000, () => cutLinks(world));
    at(world, 11_000, () => sendCommand(world, "b", FORCE));
    at(world, 13_000, () => openLinks(world));
    at(world, 14_000, () => sendResolve(world, "a", "a"));
    let isLost = false;
    world.onSend = (frame) => {
      if (isLost || frame.body.kind !== "mapped") return frame;
      isLost = true;
      at(world, world.now, () => crash(world, "a"));
      return null;
    };
    runTo(world, 15_000);
    t.ok(isLost, "a died before b discarded its copy");
    t.equal(lan.followed(), "a", "a was followed");
    sendResolve(world, "b", "b");
    runTo(world, 20_000);
    t.match(statusOf(world, "b"), { right: "sole", running: true, acceptsInput: true });
    t.equal(lan.followed(), "b", "and its clients reach it");
    t.end();
  },
);

await t.test("the last copy is followed when an operator keeps it", (t) => {
  // 1. The hosts are partitioned. `a` is granted (n+1), and dies. 2. `b` is forced (n+2), and
  // serves. 3. `b` is destroyed. 4. `a` is repaired and boots standalone, but the switch has
  // followed n+2.
  // Bug: `--keep a` was refused although the quorum record showed `b` standalone. So was force,
  // because `a` was standalone already.
  const world = pairWithWrites();
  const lan = addSwitch(world);
  inputEvery(world, 1_000, 9_000, 50);
  at(world, 10_000, () => cutLinks(world));
  at(world, 11_000, () => {
    crash(world, "a");
    lan.lose("a");
  });
  at(world, 12_000, () => sendCommand(world, "b", FORCE));
  runTo(world, 13_900);
  t.equal(lan.followed(), "b", "the forced copy is followed");
  at(world, 14_000, () => {
    crash(world, "b");
    lan.lose("b");
  });
  at(world, 15_000, () => startHost(world, "a"));
  at(world, 17_000, () => sendResolve(world, "a", "a"));
  runTo(world, 20_000);
  t.match(statusOf(world, "a"), { right: "sole", running: true, acceptsInput: true });
  t.equal(lan.followed(), "a", "and its clients reach it");
  t.end();
});

for (const isStoreNew of [false, true]) {
  const also = isStoreNew ? ", with a new quorum store" : "";
  await t.test(`a VM that is protected again on blank disks is followed${also}`, (t) => {
    // Bug: its generations restarted at 1, and the surviving switch followed no number below that
    // of the old disks.
    const world = pairWithWrites();
    // Both disks are replaced.
    allowViolations(world, "no-lost-ack");
    const lan = addSwitch(world);
    for (let time = 1_000; time < 9_000; time += 2_000) {
      at(world, time, () => cutLinks(world));
      at(world, time + 1_000, () => openLinks(world));
    }
    runTo(world, 15_000);
    assertDuplex(t, world, "a");
    const before = lan.state.vms.get("vm1")?.followed?.announcement;
    t.equal((before?.gen.n ?? 0) > 5, true, "many generations later");
    for (const name of HOSTS) {
      crash(world, name);
      world.hosts[name].disk = blankDisk();
    }
    runTo(world, 15_100);
    if (isStoreNew) {
      const store = { cluster: "c", service: "q1", records: [], instance: "f".repeat(32) };
      cutService(world);
      world.services.q1 = createQuorumService({ ...store, confirmAfterRestart: false });
      healService(world);
    }
    for (const name of HOSTS) startHost(world, name);
    openLinks(world);
    runTo(world, 30_000);
    assertDuplex(t, world, "a");
    const { announcement } = lan.state.vms.get("vm1")?.followed ?? {};
    t.equal(announcement?.vmBoot.id, world.hosts.a.core.peek().vmBoot?.id, "the VM is followed");
    t.end();
  });
}

await t.test(
  "a VM that is protected again on blank disks is followed without a quorum service",
  (t) => {
    // As above, but with no service configured, so the pair stays pre-elected.
    // Bug: only an `open` host rearmed until its number was high enough.
    const world = pairWithWrites(createWorld(undefined, NO_SERVICE));
    // Both disks are replaced.
    allowViolations(world, "no-lost-ack");
    const lan = addSwitch(world);
    at(world, 2_000, () => cutLinks(world));
    at(world, 3_000, () => openLinks(world));
    runTo(world, 8_000);
    t.match(statusOf(world, "a"), { right: "elected", running: true, acceptsInput: true });
    for (const name of HOSTS) {
      crash(world, name);
      world.hosts[name].disk = blankDisk();
    }
    runTo(world, 8_100);
    for (const name of HOSTS) startHost(world, name);
    openLinks(world);
    runTo(world, 25_000);
    t.match(statusOf(world, "a"), { running: true, acceptsInput: true });
    const { announcement } = lan.state.vms.get("vm1")?.followed ?? {};
    t.equal(announcement?.vmBoot.id, world.hosts.a.core.peek().vmBoot?.id, "the VM is followed");
    t.end();
  },
);

await t.test("the side that an operator keeps inherits no session from the other", (t) => {
  // 1. At Level 3 with no quorum service and policy `continue`, the hosts are partitioned. Both
  // continue from the same memory, in generations of one number, and the switch follows one.
  // 2. They reconnect, and are partitioned again. 3. An operator keeps the other side, whose
  // generation gets a higher number.
  // Bug: the switch no longer recognized it as the other side, and moved client 7 there without a
  // reset. That machine lacked 7's bytes since step 1, so the client waited for ever.
  const { world, lan } = withClient(t, 9_000);
  at(world, 5_000, () => cutLinks(world));
  at(world, 6_000, () => openLinks(world));
  at(world, 7_000, () => cutLinks(world));
  runTo(world, 7_500);
  for (const host of HOSTS)
    t.match(statusOf(world, host), { right: "sole", running: true, derived: "split-brain" });
  t.same(lan.resets, [], "client 7 is served by the side that is followed");
  const other: Host = lan.followed() === "a" ? "b" : "a";
  sendResolve(world, other, other);
  runTo(world, 8_000);
  t.ok(
    lan.followed() !== other || lan.resets.includes(CLIENT_7),
    "it is not moved without a reset",
  );
  t.end();
});

await t.test(
  "a session of the discarded side does not continue, however late the switch learns",
  (t) => {
    // 1. As above, both continue from the same memory, and the followed side serves client 7.
    // 2. The switch loses both hosts. 3. They reconnect, the operator keeps the other side, and
    // they pair again. 4. The switch reaches that host again, with a higher number and the same
    // boot.
    // Bug: the announcement named no other side, so client 7 was moved to a machine that lacked its
    // bytes, and waited for ever.
    const { world, lan } = withClient(t, 6_000);
    at(world, 5_000, () => cutLinks(world));
    runTo(world, 7_000);
    const followed = lan.followed();
    const other: Host = followed === "a" ? "b" : "a";
    lan.lose(other);
    lan.lose(followed === "a" ? "a" : "b");
    t.ok(lan.state.sessions.has(CLIENT_7), "client 7 waits");
    openLinks(world);
    runTo(world, 8_000);
    sendResolve(world, other, other);
    runTo(world, 14_000);
    assertDuplex(t, world, other);
    t.same(lan.resets, [], "the switch does not know yet");
    lan.dial(other);
    runTo(world, 14_100);
    t.equal(lan.followed(), other);
    t.same(lan.resets, [CLIENT_7], "client 7 is not moved without a reset");
    t.end();
  },
);

await t.test("a stale snapshot is all that is left, and is forced", (t) => {
  // There is no quorum service. 1. A snapshot of `b` is taken. 2. The links fail four times, and
  // the switch follows each new generation. 3. Both hosts are lost. The snapshot is restored, and
  // forced.
  // Bug: nothing recorded the newer generations, so its number was below theirs and no client
  // reached it. As it was standalone, a second force was refused, and so was `--keep b`.
  const world = pairWithWrites(createWorld(undefined, NO_SERVICE));
  const lan = addSwitch(world);
  runTo(world, 1_500);
  const image = structuredClone(world.hosts.b.disk);
  for (let time = 2_000; time < 9_000; time += 2_000) {
    at(world, time, () => cutLinks(world));
    at(world, time + 500, () => openLinks(world));
  }
  runTo(world, 12_000);
  for (const name of HOSTS) {
    crash(world, name);
    lan.lose(name);
  }
  world.hosts.b.disk = image;
  startHost(world, "b");
  at(world, 13_000, () => sendCommand(world, "b", FORCE));
  runTo(world, 15_000);
  t.match(statusOf(world, "b"), { right: "sole", running: true, acceptsInput: true });
  t.equal(lan.followed(), "b", "its clients reach it");
  t.end();
});
