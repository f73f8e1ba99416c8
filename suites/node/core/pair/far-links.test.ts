/**
 * Links so slow that every lease expires in transit cost redundancy but not the service, even if no
 * host runs the VM at that moment. A host needs a lease from its peer to serve, unless it is
 * elected.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - `right` is what a host may do without its peer. An `elected` host may continue unasked, because
 *   its peer has `ceded` (agreed not to).
 * - Level 2 mirrors the disk, and Level 3 also runs the VM on both hosts in lockstep.
 * - A drained host leaves the pair on request. Duplex means redundant.
 */
import t from "tap";
import {
  assertDuplex,
  cutLinks,
  NO_SERVICE,
  pairWithWrites,
  sendCommand,
} from "../support/schedules.ts";
import { inputEvery, kill, openLinks, startHost, statusOf } from "../support/world.ts";
import { createWorld, HOSTS, runTo, type World } from "../support/world-state.ts";

/**
 * One-way delay. A heartbeat's reply takes 184 ms and its lease lasts 180, but no path reaches the
 * failure timeout of 200.
 */
const FAR = 92;

const isServed = (world: World): boolean =>
  HOSTS.some((host) => statusOf(world, host).acceptsInput);

for (const policies of [undefined, NO_SERVICE]) {
  const where = policies === undefined ? "" : ", without a service";
  for (const op of ["switch-over", "drain"] as const)
    await t.test(`a VM at Level 2 is moved (${op}) over far links${where}`, (t) => {
      // 1. The links become slow. `a` is elected and keeps serving.
      // 2. An operator moves the VM, which stops on `a`.
      // 3. `b` needs a lease to boot it, but each one has expired when it arrives.
      const world = pairWithWrites(createWorld(undefined, policies));
      runTo(world, 2_000);
      world.delay = () => FAR;
      inputEvery(world, 2_000, 20_000, 50);
      runTo(world, 6_000);
      t.match(statusOf(world, "a"), { right: "elected", running: true, acceptsInput: true });
      sendCommand(world, "a", { op });
      runTo(world, 12_000);
      t.ok(isServed(world), "a host serves");
      world.delay = () => 0.3;
      runTo(world, 22_000);
      t.ok(isServed(world));
      if (op === "switch-over" && policies === undefined)
        assertDuplex(t, world, statusOf(world, "a").running ? "a" : "b");
      t.end();
    });

  await t.test(`both hosts lose power, and the links are far${where}`, (t) => {
    const world = pairWithWrites(createWorld(undefined, policies));
    runTo(world, 3_000);
    for (const host of HOSTS) kill(world, host);
    cutLinks(world);
    runTo(world, 4_000);
    world.delay = () => FAR;
    for (const host of HOSTS) startHost(world, host);
    openLinks(world);
    runTo(world, 10_000);
    t.ok(isServed(world), "a host serves");
    t.end();
  });
}
