/**
 * Goal: a host that went on alone as the elected one, which no quorum service was asked for, is the only one that a service lets go on.
 * Method: host cores in the small world of world.ts. Times are milliseconds of virtual time.
 */
import t from "tap";
import { die, written } from "../support/courses.ts";
import { boot, close, cutService, healService, inputEvery, open, stand } from "../support/world.ts";
import { at, HOSTS, runTo, WAYS, type World } from "../support/world-state.ts";

/** Links that are down on either side are dialled every 20 ms. */
function redial(world: World): void {
  for (const way of WAYS) {
    const ends = world.ways[way];
    if (ends.a === null && ends.b === null) open(world, way);
    else if (ends.a === null || ends.b === null) close(world, way);
  }
  at(world, world.now + 20, () => {
    if (HOSTS.every((name) => world.hosts[name].isAlive)) redial(world);
  });
}

for (const isAway of [false, true]) {
  await t.test(`an old image claims; the service was ${isAway ? "away" : "there"}`, (t) => {
    // 1. An image of `b` is kept; the disk of `a` takes 750 ms a commit. 2. `b` returns with the image: the copies differ, `a` is elected, and goes on alone. 3. `b` returns with it again. The disk of `a` keeps it from
    // greeting: `b` hears nothing for a silence. 4. It claims from the generation that the service knows, is granted, and serves its old copy beside `a`.
    const world = written();
    inputEvery(world, 3_000, 12_500, 50);
    let image = structuredClone(world.hosts.b.disk);
    at(world, 3_500, () => {
      world.commitTime = (host) => (host === "a" ? 750 : 0.5);
    });
    at(world, 6_700, () => {
      image = structuredClone(world.hosts.b.disk);
    });
    for (const time of [7_160, 10_440]) {
      at(world, time, () => {
        die(world, "b");
        world.hosts.b.disk = structuredClone(image);
      });
      at(world, time + (time < 10_000 ? 80 : 5), () => {
        boot(world, "b");
        redial(world);
      });
    }
    if (isAway) {
      at(world, 7_300, () => cutService(world));
      at(world, 10_300, () => healService(world));
    }
    let twice = 0;
    let isAlone = false;
    world.afterEach = () => {
      isAlone ||= stand(world, "a").durableRight === "sole";
      if (HOSTS.every((name) => stand(world, name).intake)) twice += 1;
    };
    runTo(world, 12_500);
    t.ok(isAlone, "a went on alone");
    t.equal(twice, 0, "instants at which both serve");
    t.end();
  });
}
