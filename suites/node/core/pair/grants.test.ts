/**
 * When a pair loses contact, the quorum service lets one host continue standalone. That grant must
 * go to a host that can serve, with every acknowledged write.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - An `open` host that loses its peer claims the VM from the quorum service, which grants it to
 *   one host. An `elected` host may continue unasked, because its peer has `ceded` (agreed not to).
 * - The page is a host's persisted metadata.
 * - Duplex means redundant.
 *
 * Rule numbers refer to docs/internals/protocol.
 */

import t, { type Test } from "tap";
import type { HostCore } from "../../../../node/core/pair/host/host.ts";
import type { Instant } from "../../../../node/core/units.ts";
import { sized } from "../../../support/size.ts";
import {
  alertCodesOf,
  assertDuplex,
  crash,
  cutLinks,
  NO_SERVICE,
  pairWithWrites,
  sendCommand,
  watchBothServing,
} from "../support/schedules.ts";
import {
  closeLink,
  completedWritesOf,
  input,
  inputEvery,
  missingOn,
  openLinks,
  startHost,
  statusOf,
} from "../support/world.ts";
import { deliver, READ } from "../support/world-effects.ts";
import { after, at, createWorld, HOSTS, LINKS, runTo, type World } from "../support/world-state.ts";

/**
 * A power dip at 10,000: `b` restarts, and `a`'s disk stalls for the given time. Some host must
 * then serve, with every write that was complete at `last`.
 */
function assertSurvivesPowerDip(
  t: Test,
  world: World,
  of: { readonly last: Instant; readonly silent: number },
): void {
  runTo(world, of.last);
  const required = completedWritesOf(world, "a");
  world.commitTime = (host) =>
    host === "a" && world.now >= 10_000 && world.now < 10_000 + of.silent
      ? 10_000 + of.silent - world.now
      : 0.5;
  at(world, 10_000, () => crash(world, "b"));
  at(world, 13_000, () => startHost(world, "b"));
  at(world, 13_005, () => openLinks(world));
  runTo(world, 25_000);
  t.ok(
    HOSTS.some((host) => statusOf(world, host).acceptsInput),
    "a host serves",
  );
  t.same(missingOn(world, "b", required), [], "with every acknowledged write");
}

for (const silent of [1_500, Number.MAX_SAFE_INTEGER]) {
  const span = silent === 1_500 ? "for a while" : "for good";
  await t.test(`the peer dies, and the disk of an idle host stalls ${span}`, (t) => {
    // 1. In a power dip, `b` restarts and `a`'s disk stalls.
    // 2. `a` claims and is granted, but cannot persist its standalone page.
    // 3. `b` returns with every acknowledged write.
    // Regression: `a`'s disk counted as dead until a restart, and `b` was refused for ever because
    // the quorum record named `a`.
    assertSurvivesPowerDip(t, pairWithWrites(), { last: 9_990, silent });
    t.end();
  });

  await t.test(`the peer dies, and the disk of a writing host stalls ${span}`, (t) => {
    // The disk last responded 200 ms before `b` is suspected (a few ms if its process was killed).
    // Regression: that counted as proof of a working disk.
    const world = pairWithWrites();
    inputEvery(world, 9_000, 10_000, 5);
    assertSurvivesPowerDip(t, world, { last: 9_999, silent });
    t.end();
  });
}

await t.test("the links fail before the host with the older copy has ceded", (t) => {
  // 1. `b` restarts quickly, and has lost block 3, as after restoring a snapshot taken since its
  //    last start.
  // 2. They reconnect. The copies differ, so the active host `a` should go standalone, and asks `b`
  //    to cede first (rule T6).
  // 3. All links are cut before `b` has ceded.
  // 4. Both time out together, but `b` is a few milliseconds faster, or nearer to the quorum
  //    service.
  // Regression: `b` was granted and booted without block 3. When the links returned, its resync
  // overwrote the only copy of that acknowledged write.
  const world = pairWithWrites();
  runTo(world, 9_900);
  const required = completedWritesOf(world, "a");
  t.ok(required.has(3), "the block was complete");
  // Its ticks come 3 ms before those of `a`.
  at(world, 9_987, () => {
    crash(world, "b");
    world.hosts.b.disk.blocks.delete(3);
    startHost(world, "b");
  });
  at(world, 10_003, () => openLinks(world));
  let isDue = true;
  world.onSend = (frame) => {
    if (!isDue || world.now < 10_000 || frame.body.kind !== "cede") return frame;
    isDue = false;
    // The session is open on both sides by then.
    at(world, world.now + 0.4, () => cutLinks(world));
    return null;
  };
  at(world, 12_000, () => openLinks(world));
  runTo(world, 20_000);
  t.notOk(isDue, "a asked b to cede");
  assertDuplex(t, world, "a");
  for (const host of HOSTS) t.same(missingOn(world, host, required), [], `all of it is on ${host}`);
  t.end();
});

await t.test("the active host dies just after it resynced the older copy", (t) => {
  // 1. `b` restarts quickly and lacks block 3, so its claims are delayed by 2 s.
  // 2. `a` goes standalone and resyncs it in just over 1 s.
  // 3. The pair is duplex, and `a` dies at once.
  // Regression: `b` had a complete copy, but did not claim until the 2 s were over.
  const world = pairWithWrites();
  at(world, 9_987, () => {
    crash(world, "b");
    world.hosts.b.disk.blocks.delete(3);
    startHost(world, "b");
  });
  at(world, 10_003, () => openLinks(world));
  let diedAt = 0;
  world.afterEach = () => {
    if (diedAt > 0 || world.now < 10_500) return;
    if (statusOf(world, "a").derived !== "duplex" || statusOf(world, "b").derived !== "duplex")
      return;
    diedAt = world.now;
    after(world, 10, () => crash(world, "a"));
  };
  runTo(world, 11_700);
  t.ok(diedAt > 0 && diedAt < 11_300, "the pair was duplex a second after it reconnected");
  t.match(statusOf(world, "b"), { running: true, acceptsInput: true }, "b serves 400 ms later");
  t.end();
});

for (const move of ["an operator moves it", "the switch loses a"] as const) {
  for (const fault of ["a dies", "the links are cut"] as const) {
    await t.test(`the VM is moved from a to b, since ${move}; then ${fault}`, (t) => {
      const world = pairWithWrites(createWorld(undefined, NO_SERVICE));
      // Clients reach the VM through the switch alone.
      inputEvery(world, 6_000, 20_000, 50);
      const bothServing = watchBothServing(world);
      at(world, 2_000, () => {
        if (move === "an operator moves it") sendCommand(world, "a", { op: "switch-over" });
        else world.reachedBySwitch.delete("a");
      });
      runTo(world, 9_990);
      t.match(statusOf(world, "b"), { running: true, acceptsInput: true }, "b serves");
      const boot = world.hosts.b.core.peek().vmBoot?.n;
      at(world, 10_000, () => (fault === "a dies" ? crash(world, "a") : cutLinks(world)));
      runTo(world, 20_000);
      t.match(statusOf(world, "b"), { running: true, acceptsInput: true }, "and keeps serving");
      t.equal(world.hosts.b.core.peek().vmBoot?.n, boot, "the same VM");
      t.equal(bothServing.count, 0, "the hosts never serve at once");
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
  for (let moment = 0; moment < 25; moment += sized({ small: 24, full: 8 })) {
    const world = pairWithWrites();
    at(world, 10_000, () => refuseWrites(world));
    at(world, 12_000 + moment, () => cutLinks(world));
    at(world, 14_000, () => openLinks(world));
    inputEvery(world, 15_000, 25_000, 50);
    runTo(world, 25_000);
    t.match(
      statusOf(world, "b"),
      { running: true, acceptsInput: true },
      `b serves (cut at +${moment} ms)`,
    );
  }
  t.end();
});

await t.test("the VM is moved to b, whose disk fails as the guest begins to write", (t) => {
  const stuck: string[] = [];
  for (let moment = 0; moment < 3; moment += sized({ small: 2.5, full: 0.5 })) {
    const world = pairWithWrites(createWorld(undefined, NO_SERVICE));
    inputEvery(world, 1_000, 12_000, 50);
    at(world, 4_000, () => sendCommand(world, "a", { op: "switch-over" }));
    world.onMachineReady = (host) => {
      if (host !== "b") return;
      at(world, world.now + moment, () => {
        world.hosts.b.disk.isDead = true;
      });
    };
    runTo(world, 12_000);
    const { right } = statusOf(world, "a");
    if (!HOSTS.some((host) => statusOf(world, host).acceptsInput))
      stuck.push(`${moment} ms: a is ${right}; ${alertCodesOf(world, 4_000).join()}`);
  }
  t.same(stuck, [], "a has all data: it serves, or b is redirected to its copy");
  t.end();
});

await t.test(
  "the VM is moved to b, whose disk takes 200 ms for a write, and b dies 300 ms later",
  (t) => {
    const world = pairWithWrites(createWorld(undefined, NO_SERVICE));
    inputEvery(world, 1_000, 12_000, 50);
    at(world, 4_000, () => sendCommand(world, "a", { op: "switch-over" }));
    world.onMachineReady = (host) => {
      if (host !== "b") return;
      world.commitTime = (of) => (of === "b" ? 200 : 0.5);
      at(world, world.now + 300, () => crash(world, "b"));
    };
    runTo(world, 12_000);
    t.match(statusOf(world, "a"), { running: true, acceptsInput: true }, "a serves");
    t.end();
  },
);

await t.test("the VM moves away and back while a heartbeat's reply is in flight", (t) => {
  const world = pairWithWrites();
  // 1. mgmt is slower than the replication links. The VM writes nothing.
  // 2. `b` acknowledges a heartbeat of `a`, and the reply over mgmt is in flight.
  // 3. The VM moves to `b`, which ends the lease that it gave `a`.
  // 4. It moves back at once.
  // 5. `b` loses its connections and its dials are refused. `a` has not noticed yet.
  // 6. The reply of step 2 arrives.
  // Regression: it gave `a` a lease, and `a` booted. `b` knew of no lease since, so it was granted
  // and booted too.
  world.delay = (link) => (link === "mgmt" ? 20 : 0.3);
  for (let time = 1_000; time < 4_000; time += 5) at(world, time, () => input(world, READ));
  runTo(world, 3_000);
  const bothServing = watchBothServing(world);
  sendCommand(world, "a", { op: "switch-over" });
  while (!statusOf(world, "b").acceptsInput && world.now < 3_100) runTo(world, world.now + 0.1);
  sendCommand(world, "b", { op: "switch-over" });
  while (statusOf(world, "b").running && world.now < 3_100) runTo(world, world.now + 0.1);
  // `b` loses all contact with `a`: its connections are closed, and new ones refused.
  at(world, world.now + 0.25, () => {
    for (const link of LINKS) closeLink(world, link, "b");
    deliver(world, world.hosts.b, { kind: "path-refused", path: "mgmt" });
  });
  runTo(world, 3_500);
  t.equal(bothServing.count, 0, "never two hosts that serve at once");
  t.end();
});
