/**
 * Goal: links that are slower than the table of times is made for cost at most the protection, not the service.
 * Method: schedules found by an attack on the finished core, told to two host cores in the small world of world.ts. The table is a LAN's, the round trip is not.
 */
import t, { type Test } from "tap";
import { timingFor } from "../../../../node/core/timing.ts";
import { ask, CONTINUE, cut, isDuplex, written } from "../support/courses.ts";
import { input, inputEvery, openAll, stand } from "../support/world.ts";
import { READ } from "../support/world-effects.ts";
import { after, at, createWorld, HOSTS, runTo, type World } from "../support/world-state.ts";

/** Over slow links until 15 s, then over quick ones. */
function isServedThenDuplex(t: Test, world: World): void {
  inputEvery(world, 1_000, 20_000, 100);
  let served = 0;
  for (let time = 5_000; time < 15_000; time += 7.3)
    at(world, time, () => {
      if (HOSTS.some((host) => stand(world, host).intake)) served += 7.3;
    });
  runTo(world, 15_000);
  t.ok(served > 9_900, `served for ${Math.round(served)} of 10,000 ms`);
  world.delay = () => 0.3;
  runTo(world, 25_000);
  isDuplex(t, world, "a");
}

for (const trip of [120, 150, 170, 190]) {
  await t.test(`a round trip of ${trip} ms, and a session that is lost meanwhile`, (t) => {
    // Each hello was given up before its answer came, and the answer before its opener's word. Both hosts heard hellos, so nobody was suspected, and nobody served.
    // From some 155 ms on there is no lease that lasts until the next one, though the session does.
    const world = written();
    at(world, 1_000, () => {
      world.delay = () => trip / 2;
      cut(world);
      openAll(world);
    });
    isServedThenDuplex(t, world);
    t.end();
  });
}

await t.test("a round trip of 160 ms, no service configured, policy continue", (t) => {
  // T6 makes the runner the elected one, which needs no lease. Without a service the elected host arms the pair at once, before it asks whether the links are quick again: it needs a lease
  // again, asks for T6 again, and so for as long as the links are slow. It served for no moment, and each round made two generations.
  const world = written(createWorld(undefined, CONTINUE));
  at(world, 1_000, () => {
    world.delay = () => 80;
  });
  isServedThenDuplex(t, world);
  t.end();
});

await t.test("a standby that is behind by the length of the link alone is near", (t) => {
  // 10,000 reads a second, and 20 ms there and back: of 200 entries the runner cannot have heard yet. The standby was to be 64 behind at most, and its machine was copied again
  // every minute, in vain.
  const world = written(createWorld(timingFor({ peer: 20, quorum: 0 })));
  world.delay = () => 10;
  runTo(world, 2_000);
  t.match(stand(world, "a"), { running: true, intake: true, right: "open" }, "a serves at par");
  const read = (): void => {
    input(world, READ);
    if (world.now < 3_500) after(world, 0.1, read);
  };
  at(world, 2_000, read);
  at(world, 2_100, () => ask(world, "a", { op: "level", level: 3 }));
  runTo(world, 3_400);
  t.equal(world.hosts.a.core.peek().lockstep?.isOn, true, "in lockstep");
  t.end();
});
