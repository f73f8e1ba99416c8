/**
 * Cutting the links between two healthy hosts costs redundancy but not the VM, however the links
 * close and reopen.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - `right` is what a host may do without its peer. An `open` host needs a grant from the quorum
 *   service to continue. `sole` is standalone.
 * - Level 2 mirrors the disk, and Level 3 also runs the VM on both hosts in lockstep.
 * - A forced host was booted by an operator, without its peer or a quorum service.
 */

import t from "tap";
import { timingFor } from "../../../../node/core/timing.ts";
import { sampled, sized } from "../../../support/size.ts";
import {
  commandResultsOf,
  cutLinks,
  FORCE,
  pairInLockstep,
  pairWithWrites,
  sendCommand,
  watchBothServing,
} from "../support/schedules.ts";
import { cutService, inputEvery, openLinks, startHost, statusOf } from "../support/world.ts";
import { at, createWorld, HOSTS, runTo } from "../support/world-state.ts";

for (const how of ["close", "are black-holed", "close (and no switch reaches b)"] as const) {
  await t.test(`all links ${how}, at any moment: the VM stays where it runs`, (t) => {
    let stopped = 0;
    let count = 0;
    for (const lag of sampled([0, 3, 7], 1)) {
      for (let moment = 0; moment < 25; moment += sized({ small: 24, full: 4 })) {
        const world = createWorld();
        startHost(world, "a");
        at(world, lag, () => startHost(world, "b"));
        at(world, lag + 5, () => openLinks(world));
        if (how === "close (and no switch reaches b)")
          at(world, 1_000, () => world.reachedBySwitch.delete("b"));
        inputEvery(world, 900, 2_500, 20);
        at(world, 1_500 + moment, () => {
          if (how === "are black-holed") world.onSend = () => null;
          else cutLinks(world);
        });
        runTo(world, 2_500);
        count += 1;
        if (!statusOf(world, "a").acceptsInput) stopped += 1;
      }
    }
    t.equal(stopped, 0, `of ${count} cuts ${stopped} stop a healthy VM, which is booted at b`);
    t.end();
  });
}

for (const [up, down] of sampled(
  [
    [40, 100],
    [40, 150],
    [25, 100],
  ],
  1,
)) {
  await t.test(
    `10 ms one way; all links are up for ${up} ms, down for ${down}, up for ${up} …`,
    (t) => {
      const world = pairWithWrites(createWorld(timingFor({ peer: 20, quorum: 0 })));
      world.delay = () => 10;
      inputEvery(world, 1_000, 15_000, 50);
      for (let time = 4_000; time < 14_000; time += up + down) {
        at(world, time, () => cutLinks(world));
        at(world, time + down, () => openLinks(world));
      }
      let served = 0;
      for (let time = 4_000; time < 14_000; time += 10) {
        runTo(world, time);
        if (HOSTS.some((host) => statusOf(world, host).acceptsInput)) served += 10;
      }
      t.ok(served >= 7_000, `served for ${served} of 10,000 ms`);
      t.end();
    },
  );
}

for (const how of ["close", "are black-holed"] as const)
  await t.test(`lockstep is on, no switch reaches b, all links ${how}`, (t) => {
    let lost = 0;
    let count = 0;
    for (let moment = 0; moment < 25; moment += sized({ small: 24, full: 3 })) {
      const world = pairInLockstep();
      inputEvery(world, 1_500, 5_000, 20);
      at(world, 1_700, () => world.reachedBySwitch.delete("b"));
      at(world, 3_000 + moment, () => {
        if (how === "are black-holed") world.onSend = () => null;
        else cutLinks(world);
      });
      runTo(world, 2_999);
      if (world.hosts.a.core.peek().lockstep?.isOn !== true) t.fail("lockstep is on");
      runTo(world, 5_000);
      count += 1;
      if (!statusOf(world, "a").acceptsInput) lost += 1;
    }
    t.equal(lost, 0, `of ${count} cuts ${lost} take the VM from a, the only host with clients`);
    t.end();
  });

for (const took of sampled([50, 60, 70, 80], 1))
  await t.test(`all links are cut, and disks take ${took} ms for a commit`, (t) => {
    let stopped = 0;
    let count = 0;
    for (let moment = 0; moment < 25; moment += sized({ small: 24, full: 2 })) {
      const world = pairWithWrites();
      inputEvery(world, 1_000, 6_000, 20);
      at(world, 1_200, () => {
        world.commitTime = () => took;
      });
      at(world, 3_000 + moment, () => cutLinks(world));
      runTo(world, 6_000);
      count += 1;
      if (!statusOf(world, "a").acceptsInput) stopped += 1;
    }
    t.equal(stopped, 0, `of ${count} cuts ${stopped} stop a healthy VM, which is booted at b`);
    t.end();
  });

await t.test(
  "links and quorum service are down; when the links return the VM resumes at once",
  (t) => {
    const waits: number[] = [];
    for (let back = 12_000; back < 16_000; back += sized({ small: 3_500, full: 500 })) {
      const world = pairWithWrites();
      inputEvery(world, 1_000, 20_000, 50);
      at(world, 10_000, () => {
        cutService(world);
        cutLinks(world);
      });
      at(world, back, () => openLinks(world));
      runTo(world, back);
      while (!HOSTS.some((host) => statusOf(world, host).acceptsInput) && world.now < back + 6_000)
        runTo(world, world.now + 5);
      waits.push(world.now - back);
    }
    t.ok(
      Math.max(...waits) < 500,
      `ms without service after the links are back: ${waits.join(" ")}`,
    );
    t.end();
  },
);

await t.test("b is partitioned, and forced after the links return while a serves", (t) => {
  for (let after = 5; after < 2_000; after += 400) {
    const world = pairWithWrites();
    inputEvery(world, 1_000, 20_000, 50);
    at(world, 2_000, () => sendCommand(world, "a", { op: "switch-over" }));
    // Every link of b except the one to its switch is black-holed. a gets the grant and serves.
    at(world, 10_000, () => {
      cutLinks(world);
      world.hosts.b.serviceConns.q1 = null;
    });
    const bothServing = watchBothServing(world);
    at(world, 12_600, () => openLinks(world));
    at(world, 12_600 + after, () => sendCommand(world, "b", FORCE));
    runTo(world, 12_599);
    t.match(statusOf(world, "a"), { right: "sole", acceptsInput: true });
    t.match(statusOf(world, "b"), { running: true, acceptsInput: false });
    runTo(world, 20_000);
    const said = commandResultsOf(world, "b").join();
    t.equal(bothServing.count, 0, `links up for ${after} ms; never both (${said})`);
  }
  t.end();
});
