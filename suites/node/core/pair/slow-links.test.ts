/**
 * Links that are slower than the timeouts allow for cost at most redundancy, not the service. The
 * timeouts here are a LAN's.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - `right` is what a host may do without its peer. An `elected` host may continue unasked, because
 *   its peer has `ceded` (agreed not to).
 * - The pair arms by registering with a quorum service, and disarms by electing one host.
 * - A machine is one host's instance of the VM. Level 2 mirrors the disk, and Level 3 also runs
 *   both instances in lockstep.
 * - A generation is like a data generation UUID in DRBD.
 * - A hello starts or answers a handshake.
 * - Duplex means redundant.
 *
 * Rule numbers refer to docs/internals/protocol.
 */
import t, { type Test } from "tap";
import { timingFor } from "../../../../node/core/timing.ts";
import { sampled } from "../../../support/size.ts";
import {
  assertDuplex,
  CONTINUE,
  cutLinks,
  pairWithWrites,
  sendCommand,
} from "../support/schedules.ts";
import { input, inputEvery, openLinks, statusOf } from "../support/world.ts";
import { READ } from "../support/world-effects.ts";
import { after, at, createWorld, HOSTS, runTo, type World } from "../support/world-state.ts";

/** Runs over slow links until 15 s, then over fast ones. */
function assertServedThenDuplex(t: Test, world: World): void {
  inputEvery(world, 1_000, 20_000, 100);
  let served = 0;
  for (let time = 5_000; time < 15_000; time += 7.3)
    at(world, time, () => {
      if (HOSTS.some((host) => statusOf(world, host).acceptsInput)) served += 7.3;
    });
  runTo(world, 15_000);
  t.ok(served > 9_900, `served for ${Math.round(served)} of 10,000 ms`);
  world.delay = () => 0.3;
  runTo(world, 25_000);
  assertDuplex(t, world, "a");
}

for (const trip of sampled([120, 150, 170, 190], 1)) {
  await t.test(`a round trip of ${trip} ms, and a session that is lost meanwhile`, (t) => {
    // Regression: each hello timed out before its reply, and each reply before its confirmation.
    // Both hosts received hellos, so neither was suspected and neither served. Above about 155 ms
    // the session survives, but no lease lasts until the next.
    const world = pairWithWrites();
    at(world, 1_000, () => {
      world.delay = () => trip / 2;
      cutLinks(world);
      openLinks(world);
    });
    assertServedThenDuplex(t, world);
    t.end();
  });
}

await t.test("a round trip of 160 ms, no service configured, policy continue", (t) => {
  // The pair disarms (rule T6). That elects the active host, which then needs no lease. Regression:
  // without a quorum service, it rearmed at once without checking the links, needed a lease again
  // and disarmed again. It never served, and each round made two generations.
  const world = pairWithWrites(createWorld(undefined, CONTINUE));
  at(world, 1_000, () => {
    world.delay = () => 80;
  });
  assertServedThenDuplex(t, world);
  t.end();
});

await t.test("a standby that lags only by the link delay counts as caught up", (t) => {
  // At 10,000 reads a second and a round trip of 20 ms, 200 entries are always unacknowledged.
  // Regression: the limit was 64, so the machine was copied again every minute, without success.
  const world = pairWithWrites(createWorld(timingFor({ peer: 20, quorum: 0 })));
  world.delay = () => 10;
  runTo(world, 2_000);
  t.match(
    statusOf(world, "a"),
    { running: true, acceptsInput: true, right: "open" },
    "a serves, in sync",
  );
  const read = (): void => {
    input(world, READ);
    if (world.now < 3_500) after(world, 0.1, read);
  };
  at(world, 2_000, read);
  at(world, 2_100, () => sendCommand(world, "a", { op: "level", level: 3 }));
  runTo(world, 3_400);
  t.equal(world.hosts.a.core.peek().lockstep?.isOn, true, "in lockstep");
  t.end();
});
