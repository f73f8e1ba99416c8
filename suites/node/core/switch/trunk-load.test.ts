/**
 * Goal: clients whose site rides over a trunk are served while that carries much, and hear it once, also when the trunk blinks.
 * Method: two real switches and a host core (trunk-bed.ts), links of 100 Mbit/s. Times are milliseconds of virtual time.
 */
import t from "tap";
import { sessionOf } from "../../../../node/core/switch/home.ts";
import { twoSites } from "../support/trunk-bed.ts";
import { runTo } from "../support/world-state.ts";

const MIB = 1024 * 1024;
const SEVEN = sessionOf(1, 7);
const EIGHT = sessionOf(1, 8);
/** Bytes a millisecond. */
const SLOW = 12_500;
const FAST = 125_000;

await t.test("a large reply is said twice at most when the trunk blinks", (t) => {
  // 1. A client reads 4 MiB over the trunk, which is cut for 20 ms. 2. Each frame that was on its way lies behind the gap. 3. The switch asked for the rest once for each of them, and the host said all
  // of it as often: 180 MiB, and 14 s for another client.
  const bed = twoSites(SLOW);
  const { world, sent, got } = bed;
  for (const session of [SEVEN, EIGHT]) bed.accept(session);
  runTo(world, 600);
  bed.ask(SEVEN, 4 * MIB);
  runTo(world, 700);
  bed.cutTrunk();
  runTo(world, 720);
  bed.healTrunk();
  runTo(world, 1_500);
  bed.ask(EIGHT, 3);
  runTo(world, 1_600);
  t.equal(got.get(EIGHT), 3, "another client has its answer at once");
  runTo(world, 3_000);
  t.equal(got.get(SEVEN), 4 * MIB);
  t.ok(sent.trunk < 3 * 4 * MIB, `${(sent.trunk / MIB).toFixed(1)} MiB`);
  t.end();
});

await t.test("a trunk that carries much and answers late is no silent one", (t) => {
  // Ten clients read 1 MiB again and again. The answer to a beat waits behind that for longer than a silence: the way was left, and each new client reset.
  const bed = twoSites(SLOW, FAST);
  const { world, got } = bed;
  const readers = Array.from({ length: 10 }, (_, index) => ({
    session: sessionOf(1, index + 1),
    asked: 0,
  }));
  for (const { session } of readers) bed.accept(session);
  for (let time = 600; time < 4_000; time += 2) {
    runTo(world, time);
    for (const reader of readers) {
      if ((got.get(reader.session) ?? 0) < reader.asked * MIB) continue;
      reader.asked += 1;
      bed.ask(reader.session, MIB);
    }
    if (time % 50 === 0) bed.accept(sessionOf(1, 1_000 + time));
  }
  t.same(bed.reset, [], "no client is refused");
  t.end();
});
