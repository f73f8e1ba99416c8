/**
 * Goal: two hosts whose files differ in who is preferred do not wait for each other for ever.
 * Method: host cores in the small world of world.ts. Times are milliseconds of virtual time.
 */
import t from "tap";
import { die, NO_SERVICE, written } from "../support/courses.ts";
import { boot, openAll, stand } from "../support/world.ts";
import { at, createWorld, HOSTS, runTo } from "../support/world-state.ts";

for (const hasService of [true, false]) {
  const where = hasService ? "with" : "without";
  await t.test(`each host is the preferred one by its own file, ${where} a service`, (t) => {
    // Both lose their power. Each takes the turn to boot for its own, and confirmed the other's beats: both promises were renewed for ever.
    const world = written(createWorld(undefined, hasService ? undefined : NO_SERVICE));
    at(world, 2_000, () => {
      for (const host of HOSTS) die(world, host);
    });
    at(world, 3_000, () => {
      const { policies } = world;
      boot(world, "a");
      Object.assign(world, { policies: { ...policies, preferred: "b" } });
      boot(world, "b");
      Object.assign(world, { policies });
    });
    at(world, 3_005, () => openAll(world));
    runTo(world, 10_000);
    t.equal(HOSTS.filter((host) => stand(world, host).intake).length, 1, "one serves");
    t.end();
  });
}
