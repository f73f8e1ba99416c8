/**
 * Goal: who is granted to go alone is the host that can serve, with all that was acknowledged.
 * Method: host cores in the small world of world.ts. Times are milliseconds of virtual time.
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

/** A dip of the power at 10,000: `b` starts anew, and `a`'s disk answers nothing for so long. Somebody is to serve, with what was complete at `last`. */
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
  t.same(lackedBy(world, "b", owed), [], "with all that was acknowledged");
}

for (const silent of [1_500, Number.MAX_SAFE_INTEGER]) {
  const span = silent === 1_500 ? "for a while" : "for good";
  await t.test(`the peer dies, and the disk of an idle host answers nothing ${span}`, (t) => {
    // A dip of the power: 1. `b` starts anew; `a`'s disk answers nothing. 2. `a` claims and is granted, and its page `sole` does not become durable: its disk counted as dead, for the life of the
    // process. 3. `b` is back with all that was ever acknowledged, is to go alone, and is refused: the record names `a`. For ever.
    dip(t, written(), { last: 9_990, silent });
    t.end();
  });

  await t.test(`the same amid writes, ${span}`, (t) => {
    // The disk's last answer is 200 ms old when `b` is suspected (a few ms where its process was killed), and counted as a proof.
    const world = written();
    inputEvery(world, 9_000, 10_000, 5);
    dip(t, world, { last: 9_999, silent });
    t.end();
  });
}

await t.test("the links fail before the host with the lesser copy has ceded", (t) => {
  // 1. `b` blinks, and its disk has lost block 3, as one does that is set back to an image within one start. 2. They meet: the copies differ, and both know that `a`, whose VM runs, is to go
  // alone. It asks `b` to cede (T6). 3. All links are cut before `b` has. 4. Both suspect each other after the same silence, and `b` is a few milliseconds earlier (or nearer to the service): it is granted,
  // boots without block 3, and `a` is refused. 5. The links are back: `a`, the only one that holds what was acknowledged, is made equal to `b`.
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

await t.test("the runner dies just after the lesser copy was made equal", (t) => {
  // 1. `b` blinks and lacks block 3: its claim is put off by 2 s. 2. `a` goes alone and makes it equal, which takes little more than 1 s. 3. Duplex; `a` dies at once.
  // 4. `b`, whose copy is whole, asks for nothing until the 2 s are over.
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
  t.ok(diedAt > 0 && diedAt < 11_300, "the pair was duplex a second after it had met");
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
      t.match(stand(world, "b"), { running: true, intake: true }, "and goes on");
      t.equal(world.hosts.b.core.peek().vmBoot?.n, boot, "the same VM");
      t.equal(twice.count, 0, "never both");
      t.end();
    });
  }
}

/** From now on writes fail there: a file system that became read-only, a full storage pool. */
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

await t.test(
  "the idle runner's disk takes no write any more, and the links are cut for 2 s",
  (t) => {
    for (let moment = 0; moment < 25; moment += 8) {
      const world = written();
      at(world, 10_000, () => refuseWrites(world));
      at(world, 12_000 + moment, () => cut(world));
      at(world, 14_000, () => openAll(world));
      inputEvery(world, 15_000, 25_000, 50);
      runTo(world, 25_000);
      t.match(
        stand(world, "b"),
        { running: true, intake: true },
        `b serves (cut at +${moment} ms)`,
      );
    }
    t.end();
  },
);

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
  t.same(stuck, [], "a has all data: it serves, or b over its copy");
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

await t.test("the VM is moved there and back while an answer to a beat is under way", (t) => {
  const world = written();
  // 1. mgmt is slower than the A-links. The VM writes nothing. 2. `b` has confirmed a beat of `a`; the answer over mgmt is under way. 3. The VM is moved to `b`: its promise to `a` ends. 4. It is moved back at once. 5. `b` loses
  // its connections, and is refused when it dials; `a` sees nothing of that yet. 6. The answer of step 2 comes: `a` has a lease, and boots. 7. `b` has promised nothing since: it is granted, and boots.
  world.delay = (way) => (way === "mgmt" ? 20 : 0.3);
  for (let time = 1_000; time < 4_000; time += 5) at(world, time, () => input(world, READ));
  runTo(world, 3_000);
  const twice = watchTwice(world);
  ask(world, "a", { op: "switch-over" });
  while (!stand(world, "b").intake && world.now < 3_100) runTo(world, world.now + 0.1);
  ask(world, "b", { op: "switch-over" });
  while (stand(world, "b").running && world.now < 3_100) runTo(world, world.now + 0.1);
  // All that `b` hears from `a` ends: its connections are closed, and refused.
  at(world, world.now + 0.25, () => {
    for (const way of WAYS) close(world, way, "b");
    tell(world, world.hosts.b, { kind: "path-refused", path: "mgmt" });
  });
  runTo(world, 3_500);
  t.equal(twice.count, 0, "never two hosts that serve at once");
  t.end();
});
