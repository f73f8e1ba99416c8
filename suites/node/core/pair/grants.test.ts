/**
 * The grant to go standalone goes to a host that can serve, with every acknowledged write. Scripted
 * on two host cores (support/world.ts); times are virtual milliseconds.
 */

import t, { type Test } from "tap";
import type { HostCore } from "../../../../node/core/pair/host/host.ts";
import type { Instant } from "../../../../node/core/units.ts";
import {
  ask,
  codesOf,
  cut,
  die,
  isDuplex,
  NO_SERVICE,
  watchTwice,
  written,
} from "../support/courses.ts";
import {
  boot,
  close,
  completeOf,
  input,
  inputEvery,
  lackedBy,
  openAll,
  stand,
} from "../support/world.ts";
import { READ, tell } from "../support/world-effects.ts";
import { after, at, createWorld, HOSTS, runTo, WAYS, type World } from "../support/world-state.ts";

/**
 * A power dip at 10,000: `b` restarts, and `a`'s disk stalls for the given time. Some host must
 * then serve, with every write that was complete at `last`.
 */
function dip(t: Test, world: World, of: { readonly last: Instant; readonly silent: number }): void {
  runTo(world, of.last);
  const owed = completeOf(world, "a");
  world.commitTime = (host) =>
    host === "a" && world.now >= 10_000 && world.now < 10_000 + of.silent
      ? 10_000 + of.silent - world.now
      : 0.5;
  at(world, 10_000, () => die(world, "b"));
  at(world, 13_000, () => boot(world, "b"));
  at(world, 13_005, () => openAll(world));
  runTo(world, 25_000);
  t.ok(
    HOSTS.some((host) => stand(world, host).intake),
    "somebody serves",
  );
  t.same(lackedBy(world, "b", owed), [], "with every acknowledged write");
}

for (const silent of [1_500, Number.MAX_SAFE_INTEGER]) {
  const span = silent === 1_500 ? "for a while" : "for good";
  await t.test(`the peer dies, and the disk of an idle host stalls ${span}`, (t) => {
    // 1. In a power dip, `b` restarts and `a`'s disk stalls. 2. `a` claims and is granted, but
    // cannot persist its standalone page. 3. `b` returns with every acknowledged write.
    // Bug: `a`'s disk counted as dead until a restart, and `b` was refused for ever because the
    // quorum record named `a`.
    dip(t, written(), { last: 9_990, silent });
    t.end();
  });

  await t.test(`the same during writes, ${span}`, (t) => {
    // The disk last responded 200 ms before `b` is suspected (a few ms if its process was killed).
    // Bug: that counted as proof of a working disk.
    const world = written();
    inputEvery(world, 9_000, 10_000, 5);
    dip(t, world, { last: 9_999, silent });
    t.end();
  });
}

await t.test("the links fail before the host with the older copy has ceded", (t) => {
  // 1. `b` restarts quickly, and has lost block 3, as after restoring a snapshot of the same
  // incarnation. 2. They reconnect. The copies differ, so the active host `a` should go standalone,
  // and asks `b` to cede (T6). 3. All links are cut before `b` has ceded. 4. Both time out
  // together, but `b` is a few milliseconds faster, or nearer to the quorum service.
  // Bug: `b` was granted and booted without block 3. When the links returned, its resync overwrote
  // the only copy of that acknowledged write.
  const world = written();
  runTo(world, 9_900);
  const owed = completeOf(world, "a");
  t.ok(owed.has(3), "the block was complete");
  // Its ticks come 3 ms before those of `a`.
  at(world, 9_987, () => {
    die(world, "b");
    world.hosts.b.disk.blocks.delete(3);
    boot(world, "b");
  });
  at(world, 10_003, () => openAll(world));
  let isDue = true;
  world.onSend = (frame) => {
    if (!isDue || world.now < 10_000 || frame.body.kind !== "cede") return frame;
    isDue = false;
    // The session is open on both sides by then.
    at(world, world.now + 0.4, () => cut(world));
    return null;
  };
  at(world, 12_000, () => openAll(world));
  runTo(world, 20_000);
  t.notOk(isDue, "a asked b to cede");
  isDuplex(t, world, "a");
  for (const host of HOSTS) t.same(lackedBy(world, host, owed), [], `all of it is on ${host}`);
  t.end();
});

await t.test("the active host dies just after it resynced the older copy", (t) => {
  // 1. `b` restarts quickly and lacks block 3, so its claims are delayed by 2 s. 2. `a` goes
  // standalone and resyncs it in just over 1 s. 3. The pair is duplex, and `a` dies at once.
  // Bug: `b` had a complete copy, but did not claim until the 2 s were over.
  const world = written();
  at(world, 9_987, () => {
    die(world, "b");
    world.hosts.b.disk.blocks.delete(3);
    boot(world, "b");
  });
  at(world, 10_003, () => openAll(world));
  let diedAt = 0;
  world.afterEach = () => {
    if (diedAt > 0 || world.now < 10_500) return;
    if (stand(world, "a").derived !== "duplex" || stand(world, "b").derived !== "duplex") return;
    diedAt = world.now;
    after(world, 10, () => die(world, "a"));
  };
  runTo(world, 11_700);
  t.ok(diedAt > 0 && diedAt < 11_300, "the pair was duplex a second after it reconnected");
  t.match(stand(world, "b"), { running: true, intake: true }, "b serves 400 ms later");
  t.end();
});

for (const move of ["an operator moves it", "the switch loses a"] as const) {
  for (const fault of ["a dies", "the links are cut"] as const) {
    await t.test(`the VM is moved from a to b, since ${move}; then ${fault}`, (t) => {
      const world = written(createWorld(undefined, NO_SERVICE));
      // Clients reach the VM through the switch alone.
      inputEvery(world, 6_000, 20_000, 50);
      const twice = watchTwice(world);
      at(world, 2_000, () => {
        if (move === "an operator moves it") ask(world, "a", { op: "switch-over" });
        else world.reached.delete("a");
      });
      runTo(world, 9_990);
      t.match(stand(world, "b"), { running: true, intake: true }, "b serves");
      const boot = world.hosts.b.core.peek().vmBoot?.n;
      at(world, 10_000, () => (fault === "a dies" ? die(world, "a") : cut(world)));
      runTo(world, 20_000);
      t.match(stand(world, "b"), { running: true, intake: true }, "and keeps serving");
      t.equal(world.hosts.b.core.peek().vmBoot?.n, boot, "the same VM");
      t.equal(twice.count, 0, "never both");
      t.end();
    });
  }
}

/** From now on that host's writes fail, as on a read-only file system or a full storage pool. */
function refuseWrites(world: World): void {
  const { a } = world.hosts;
  const core = a.core;
  const refused = new Set<number>();
  const step: HostCore["step"] = (event) => {
    const isRefused = event.kind === "disk-done" && refused.has(event.token);
    const { now, wallMs } = event;
    const told = isRefused
      ? ({ kind: "disk-failed", token: event.token, code: "EROFS", now, wallMs } as const)
      : event;
    return core.step(told).map((effect) => {
      if (effect.kind !== "commit" || effect.ops.length === 0) return effect;
      refused.add(effect.token);
      return { ...effect, ops: [] };
    });
  };
  a.core = { step, peek: () => core.peek() };
}

await t.test("the idle active host's disk rejects writes, and the links are cut for 2 s", (t) => {
  for (let moment = 0; moment < 25; moment += 8) {
    const world = written();
    at(world, 10_000, () => refuseWrites(world));
    at(world, 12_000 + moment, () => cut(world));
    at(world, 14_000, () => openAll(world));
    inputEvery(world, 15_000, 25_000, 50);
    runTo(world, 25_000);
    t.match(stand(world, "b"), { running: true, intake: true }, `b serves (cut at +${moment} ms)`);
  }
  t.end();
});

await t.test("the VM is moved to b, whose disk fails as the guest begins to write", (t) => {
  const stuck: string[] = [];
  for (let moment = 0; moment < 3; moment += 0.5) {
    const world = written(createWorld(undefined, NO_SERVICE));
    inputEvery(world, 1_000, 12_000, 50);
    at(world, 4_000, () => ask(world, "a", { op: "switch-over" }));
    world.onMachineReady = (host) => {
      if (host !== "b") return;
      at(world, world.now + moment, () => {
        world.hosts.b.disk.isDead = true;
      });
    };
    runTo(world, 12_000);
    const { right } = stand(world, "a");
    if (!HOSTS.some((host) => stand(world, host).intake))
      stuck.push(`${moment} ms: a is ${right}; ${codesOf(world, 4_000).join()}`);
  }
  t.same(stuck, [], "a has all data: it serves, or b is redirected to its copy");
  t.end();
});

await t.test(
  "the VM is moved to b, whose disk takes 200 ms for a write, and b dies 300 ms later",
  (t) => {
    const world = written(createWorld(undefined, NO_SERVICE));
    inputEvery(world, 1_000, 12_000, 50);
    at(world, 4_000, () => ask(world, "a", { op: "switch-over" }));
    world.onMachineReady = (host) => {
      if (host !== "b") return;
      world.commitTime = (of) => (of === "b" ? 200 : 0.5);
      at(world, world.now + 300, () => die(world, "b"));
    };
    runTo(world, 12_000);
    t.match(stand(world, "a"), { running: true, intake: true }, "a serves");
    t.end();
  },
);

await t.test("the VM moves away and back while a heartbeat's reply is in flight", (t) => {
  const world = written();
  // 1. mgmt is slower than the A-links. The VM writes nothing. 2. `b` acknowledges a heartbeat of
  // `a`, and the reply over mgmt is in flight. 3. The VM moves to `b`, which ends its promise to
  // `a`. 4. It moves back at once. 5. `b` loses its connections and its dials are refused. `a` has
  // not noticed yet. 6. The reply of step 2 arrives.
  // Bug: it gave `a` a lease, and `a` booted. `b` had made no promise since, so it was granted and
  // booted too.
  world.delay = (way) => (way === "mgmt" ? 20 : 0.3);
  for (let time = 1_000; time < 4_000; time += 5) at(world, time, () => input(world, READ));
  runTo(world, 3_000);
  const twice = watchTwice(world);
  ask(world, "a", { op: "switch-over" });
  while (!stand(world, "b").intake && world.now < 3_100) runTo(world, world.now + 0.1);
  ask(world, "b", { op: "switch-over" });
  while (stand(world, "b").running && world.now < 3_100) runTo(world, world.now + 0.1);
  // `b` loses all contact with `a`: its connections are closed, and new ones refused.
  at(world, world.now + 0.25, () => {
    for (const way of WAYS) close(world, way, "b");
    tell(world, world.hosts.b, { kind: "path-refused", path: "mgmt" });
  });
  runTo(world, 3_500);
  t.equal(twice.count, 0, "never two hosts that serve at once");
  t.end();
});
