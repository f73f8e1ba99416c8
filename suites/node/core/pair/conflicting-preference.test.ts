/**
 * Hosts that disagree about which of them is preferred do not wait for each other for ever.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 */
import t from "tap";
import { crash, NO_SERVICE, pairWithWrites } from "../support/schedules.ts";
import { openLinks, startHost, statusOf } from "../support/world.ts";
import { at, createWorld, HOSTS, runTo } from "../support/world-state.ts";

for (const hasService of [true, false]) {
  const where = hasService ? "with" : "without";
  await t.test(`each host's configuration prefers itself, ${where} a quorum service`, (t) => {
    // Both hosts lose power. Regression: each wanted to boot the VM and kept giving the other a
    // lease, which forbids its own boot.
    const world = pairWithWrites(createWorld(undefined, hasService ? undefined : NO_SERVICE));
    at(world, 2_000, () => {
      for (const host of HOSTS) crash(world, host);
    });
    at(world, 3_000, () => {
      const { policies } = world;
      startHost(world, "a");
      Object.assign(world, { policies: { ...policies, preferred: "b" } });
      startHost(world, "b");
      Object.assign(world, { policies });
    });
    at(world, 3_005, () => openLinks(world));
    runTo(world, 10_000);
    t.equal(HOSTS.filter((host) => statusOf(world, host).acceptsInput).length, 1, "one serves");
    t.end();
  });
}
