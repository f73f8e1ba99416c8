/**
 * Goal: the switch leads clients to the only host that runs the VM, whatever it followed before; no session goes on with the other side of a split brain.
 * Method: host cores in the small world of world.ts, and a switch of the real kind (real-switch.ts). Times are milliseconds of virtual time.
 */

import t, { type Test } from "tap";
import { createQuorumService } from "../../../../node/core/quorum/service.ts";
import { sessionOf } from "../../../../node/core/switch/home.ts";
import { stepSwitch } from "../../../../node/core/switch/switch.ts";
import {
  ask,
  CONTINUE,
  cut,
  die,
  FORCE,
  isDuplex,
  keep,
  NO_SERVICE,
  written,
} from "../support/courses.ts";
import { addSwitch } from "../support/real-switch.ts";
import { boot, cutService, healService, inputEvery, openAll, stand } from "../support/world.ts";
import { allowViolations } from "../support/world-invariants.ts";
import { at, blankDisk, createWorld, HOSTS, type Host, runTo } from "../support/world-state.ts";

const SEVEN = sessionOf(1, 7);

/** At 4,000: the hosts run the VM in lockstep, and both may go on alone by themselves; client 7 is connected. */
function withClient(t: Test, inputUntil: number) {
  const world = written(createWorld(undefined, CONTINUE));
  const lan = addSwitch(world, false);
  at(world, 1_000, () => ask(world, "a", { op: "level", level: 3 }));
  inputEvery(world, 1_500, inputUntil, 50);
  runTo(world, 4_000);
  t.equal(world.hosts.a.core.peek().lockstep?.isOn, true, "in lockstep");
  const nowUs = world.now * 1_000;
  stepSwitch(lan.state, { kind: "client-accepted", nowUs, vm: "vm1", session: SEVEN });
  return { world, lan };
}

await t.test(
  "the copy that an operator kept is followed, also when the other side is gone",
  (t) => {
    // 1. The hosts are cut off from each other; `a` is granted (generation n+1), `b` refused, which names that grant. 2. `b` is forced: its number is above it, n+2, and the switch follows.
    // 3. They meet, and the operator keeps `a`. `b` stops its VM, and dies. 4. `a` runs with n+1; the switch follows no lower number than n+2, and `a` cannot get a higher one alone: its
    // clients never reached it again. (With `b` alive it takes as long as the whole resync.)
    const world = written();
    const lan = addSwitch(world);
    inputEvery(world, 1_000, 20_000, 50);
    at(world, 10_000, () => cut(world));
    at(world, 11_000, () => ask(world, "b", FORCE));
    at(world, 13_000, () => openAll(world));
    runTo(world, 13_900);
    t.equal(lan.followed(), "b", "the forced copy is followed");
    at(world, 14_000, () => keep(world, "a", "a"));
    at(world, 14_010, () => die(world, "b"));
    runTo(world, 20_000);
    t.match(stand(world, "a"), { right: "sole", running: true, intake: true });
    t.equal(lan.followed(), "a", "and its clients reach it");
    t.end();
  },
);

await t.test("an operator keeps a, which dies before b gave up its copy, and then b", (t) => {
  // 1. A split brain; `a` is kept, and numbers its generation above `b`'s: the switch follows. 2. `a` dies before `b`'s blocks are saved. 3. The operator keeps `b` after all. `b` had heard the new
  // number in a hello, and not remembered it, for the generation is the same: it stayed below, and no client ever reached the only host that serves.
  const world = written();
  const lan = addSwitch(world);
  inputEvery(world, 1_000, 20_000, 50);
  at(world, 10_000, () => cut(world));
  at(world, 11_000, () => ask(world, "b", FORCE));
  at(world, 13_000, () => openAll(world));
  at(world, 14_000, () => keep(world, "a", "a"));
  let isLost = false;
  world.onSend = (frame) => {
    if (isLost || frame.body.kind !== "mapped") return frame;
    isLost = true;
    at(world, world.now, () => die(world, "a"));
    return null;
  };
  runTo(world, 15_000);
  t.ok(isLost, "a died before b gave up its copy");
  t.equal(lan.followed(), "a", "a was followed");
  keep(world, "b", "b");
  runTo(world, 20_000);
  t.match(stand(world, "b"), { right: "sole", running: true, intake: true });
  t.equal(lan.followed(), "b", "and its clients reach it");
  t.end();
});

await t.test("the last copy is followed when an operator says that it stays", (t) => {
  // 1. The hosts are cut off from each other; `a` is granted (n+1), and dies. 2. `b` is forced (n+2), and serves. 3. `b` is destroyed. 4. `a` is repaired: it is alone, boots, and the
  // switch, which has followed n+2, leads nobody there. `keep a` was refused (b is not known to be alone, although the service's record says so), and force as well (a is alone already).
  const world = written();
  const lan = addSwitch(world);
  inputEvery(world, 1_000, 9_000, 50);
  at(world, 10_000, () => cut(world));
  at(world, 11_000, () => {
    die(world, "a");
    lan.lose("a");
  });
  at(world, 12_000, () => ask(world, "b", FORCE));
  runTo(world, 13_900);
  t.equal(lan.followed(), "b", "the forced copy is followed");
  at(world, 14_000, () => {
    die(world, "b");
    lan.lose("b");
  });
  at(world, 15_000, () => boot(world, "a"));
  at(world, 17_000, () => keep(world, "a", "a"));
  runTo(world, 20_000);
  t.match(stand(world, "a"), { right: "sole", running: true, intake: true });
  t.equal(lan.followed(), "a", "and its clients reach it");
  t.end();
});

for (const isStoreNew of [false, true]) {
  const also = isStoreNew ? ", with a new quorum store" : "";
  await t.test(`a VM that is protected anew on blank disks is followed${also}`, (t) => {
    // Its generations began with 1, and the switch, which lived on, followed no lower number than that of the disks that were replaced.
    const world = written();
    // Both disks are replaced.
    allowViolations(world, "no-lost-ack");
    const lan = addSwitch(world);
    for (let time = 1_000; time < 9_000; time += 2_000) {
      at(world, time, () => cut(world));
      at(world, time + 1_000, () => openAll(world));
    }
    runTo(world, 15_000);
    isDuplex(t, world, "a");
    const before = lan.state.vms.get("vm1")?.followed?.announcement;
    t.equal((before?.gen.n ?? 0) > 5, true, "many generations on");
    for (const name of HOSTS) {
      die(world, name);
      world.hosts[name].disk = blankDisk();
    }
    runTo(world, 15_100);
    if (isStoreNew) {
      const store = { cluster: "c", service: "q1", records: [], instance: "f".repeat(32) };
      cutService(world);
      world.services.q1 = createQuorumService({ ...store, confirmAfterRestart: false });
      healService(world);
    }
    for (const name of HOSTS) boot(world, name);
    openAll(world);
    runTo(world, 30_000);
    isDuplex(t, world, "a");
    const { announcement } = lan.state.vms.get("vm1")?.followed ?? {};
    t.equal(announcement?.vmBoot.id, world.hosts.a.core.peek().vmBoot?.id, "the VM is followed");
    t.end();
  });
}

await t.test(
  "a VM that is protected anew on blank disks is followed without a quorum service",
  (t) => {
    // As above, but no service is configured: the pair stays pre-elected, and only an `open` host armed anew until its number was high enough.
    const world = written(createWorld(undefined, NO_SERVICE));
    // Both disks are replaced.
    allowViolations(world, "no-lost-ack");
    const lan = addSwitch(world);
    at(world, 2_000, () => cut(world));
    at(world, 3_000, () => openAll(world));
    runTo(world, 8_000);
    t.match(stand(world, "a"), { right: "elected", running: true, intake: true });
    for (const name of HOSTS) {
      die(world, name);
      world.hosts[name].disk = blankDisk();
    }
    runTo(world, 8_100);
    for (const name of HOSTS) boot(world, name);
    openAll(world);
    runTo(world, 25_000);
    t.match(stand(world, "a"), { running: true, intake: true });
    const { announcement } = lan.state.vms.get("vm1")?.followed ?? {};
    t.equal(announcement?.vmBoot.id, world.hosts.a.core.peek().vmBoot?.id, "the VM is followed");
    t.end();
  },
);

await t.test("the side that an operator keeps takes over no session of the other one", (t) => {
  // 1. Level 3, no service, policy `continue`: the hosts lose each other, and both go on from one memory, in generations of one number. The switch follows one of them. 2. They have met, and
  // lost each other again. 3. An operator keeps the other side: its generation gets a higher number, by which the switch does not know it for the other side any more. Client 7, of which that
  // machine lacks all since 1., went on with it unreset: what it says lies behind a gap that nobody fills, and it waits for ever.
  const { world, lan } = withClient(t, 9_000);
  at(world, 5_000, () => cut(world));
  at(world, 6_000, () => openAll(world));
  at(world, 7_000, () => cut(world));
  runTo(world, 7_500);
  for (const host of HOSTS)
    t.match(stand(world, host), { right: "sole", running: true, derived: "split-brain" });
  t.same(lan.resets, [], "client 7 is served by the side that is followed");
  const other: Host = lan.followed() === "a" ? "b" : "a";
  keep(world, other, other);
  runTo(world, 8_000);
  t.ok(lan.followed() !== other || lan.resets.includes(SEVEN), "it is not moved without a reset");
  t.end();
});

await t.test(
  "a session of the side that was given up does not go on, however late the switch hears of that",
  (t) => {
    // 1. As above, both go on from one memory, and client 7 is served by the side that is followed. 2. The switch loses both hosts. 3. They meet, the operator keeps the other side, and it is paired anew:
    // nobody is alone any more, and its announcement named no other side. 4. The switch hears it again, under a higher number and the same boot: client 7 went on with a machine that knows
    // nothing of what it was told, and waited for ever.
    const { world, lan } = withClient(t, 6_000);
    at(world, 5_000, () => cut(world));
    runTo(world, 7_000);
    const followed = lan.followed();
    const other: Host = followed === "a" ? "b" : "a";
    lan.lose(other);
    lan.lose(followed === "a" ? "a" : "b");
    t.ok(lan.state.sessions.has(SEVEN), "client 7 waits");
    openAll(world);
    runTo(world, 8_000);
    keep(world, other, other);
    runTo(world, 14_000);
    isDuplex(t, world, other);
    t.same(lan.resets, [], "the switch has heard nothing of it");
    lan.dial(other);
    runTo(world, 14_100);
    t.equal(lan.followed(), other);
    t.same(lan.resets, [SEVEN], "client 7 is not moved without a reset");
    t.end();
  },
);

await t.test("an old image is all that is left, and is forced", (t) => {
  // No service. 1. An image of `b` is kept. 2. The links fail four times, and the switch follows each new generation. 3. Both hosts are lost; the image is put back, and forced. Nobody is left who could
  // name the newer generations: its number was below theirs, and no client ever reached it. It is alone, so a second force is refused, and so is `--keep b`.
  const world = written(createWorld(undefined, NO_SERVICE));
  const lan = addSwitch(world);
  runTo(world, 1_500);
  const image = structuredClone(world.hosts.b.disk);
  for (let time = 2_000; time < 9_000; time += 2_000) {
    at(world, time, () => cut(world));
    at(world, time + 500, () => openAll(world));
  }
  runTo(world, 12_000);
  for (const name of HOSTS) {
    die(world, name);
    lan.lose(name);
  }
  world.hosts.b.disk = image;
  boot(world, "b");
  at(world, 13_000, () => ask(world, "b", FORCE));
  runTo(world, 15_000);
  t.match(stand(world, "b"), { right: "sole", running: true, intake: true });
  t.equal(lan.followed(), "b", "its clients reach it");
  t.end();
});
