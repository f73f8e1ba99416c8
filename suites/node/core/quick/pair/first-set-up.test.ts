/** A stall of the active host `a` must not abort a guest's first set-up (support/world.ts). */
import t from "tap";
import { crash, startedPair } from "../../support/schedules.ts";
import {
  closeLink,
  cutService,
  healService,
  openLinks,
  startHost,
  statusOf,
} from "../../support/world.ts";
import { createWorld, LINKS, runTo, type World } from "../../support/world-state.ts";

/** A pair in the middle of a first boot of 5 s. */
function bootingPair(hasSetUp: boolean): World {
  const policies = { release: "received", mismatch: "keep-active", bootDelay: 5_000 } as const;
  const world = startedPair(createWorld(undefined, { ...policies, hasSetUp }));
  runTo(world, 1_000);
  return world;
}

for (const hasSetUp of [true, false]) {
  await t.test(`the standby takes over a first boot only without a set-up: ${hasSetUp}`, (t) => {
    const world = bootingPair(hasSetUp);
    crash(world, "a");
    runTo(world, 3_000);
    t.equal(statusOf(world, "b").durableRight, hasSetUp ? "ceded" : "sole");
    startHost(world, "a");
    openLinks(world);
    runTo(world, 12_000);
    t.ok(statusOf(world, hasSetUp ? "a" : "b").acceptsInput, "the guest serves in the end");
    t.end();
  });
}

await t.test("the set-up outlasts a silence, and the pair can then fail over", (t) => {
  const world = bootingPair(true);
  for (const link of LINKS) closeLink(world, link);
  cutService(world);
  runTo(world, 3_000);
  openLinks(world);
  healService(world);
  runTo(world, 4_900);
  t.not(statusOf(world, "b").durableRight, "open", "a reconnect does not arm the pair");
  runTo(world, 7_000);
  t.ok(statusOf(world, "a").acceptsInput);
  t.equal(world.hosts.a.guest?.vmBoot.n, 1, "it is still the first boot");
  crash(world, "a");
  runTo(world, 14_000);
  t.ok(statusOf(world, "b").acceptsInput);
  t.end();
});
