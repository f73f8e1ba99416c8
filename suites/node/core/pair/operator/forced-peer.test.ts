/**
 * A host whose peer was forced while it was dead does not serve, if a quorum service knows of the
 * force. Scripted on two host cores (support/world.ts); times are virtual milliseconds.
 */
import t from "tap";
import { ask, die, FORCE, isDuplex, keep, watchTwice, written } from "../../support/courses.ts";
import { boot, cutService, healService, inputEvery, openAll, stand } from "../../support/world.ts";
import { at, runTo } from "../../support/world-state.ts";

for (const fate of ["is cut off from its peer", "has died since"] as const) {
  await t.test(`an elected host dies, its peer is forced, and ${fate} when it returns`, (t) => {
    // 1. The quorum service is down, and `a` is elected. 2. `a` dies, and `b` is forced. 3. The
    // service returns, and learns of the force. 4. `a` returns, and reaches only the service.
    const world = written();
    at(world, 1_500, () => cutService(world));
    runTo(world, 4_900);
    t.match(stand(world, "a"), { right: "elected", running: true });
    at(world, 5_000, () => die(world, "a"));
    at(world, 6_000, () => ask(world, "b", FORCE));
    at(world, 7_000, () => healService(world));
    inputEvery(world, 7_500, 8_500, 50);
    runTo(world, 9_000);
    t.match(stand(world, "b"), { right: "sole", running: true, intake: true }, "b serves");
    const twice = watchTwice(world);
    if (fate === "has died since") at(world, 9_500, () => die(world, "b"));
    at(world, 10_000, () => boot(world, "a"));
    runTo(world, 14_000);
    t.equal(twice.count, 0, "never both");
    t.match(
      stand(world, "a"),
      { running: false, intake: false },
      "a does not serve its stale copy",
    );
    if (fate === "has died since") {
      ask(world, "a", FORCE);
      runTo(world, 16_000);
      t.match(stand(world, "a"), { running: true, intake: true }, "an operator may boot it");
    } else {
      at(world, 14_000, () => openAll(world));
      runTo(world, 22_000);
      isDuplex(t, world, "b");
    }
    t.end();
  });
}

await t.test("a standalone host dies; its peer is forced, and unreachable when it returns", (t) => {
  const world = written();
  at(world, 2_000, () => die(world, "b"));
  inputEvery(world, 2_500, 3_000, 50);
  at(world, 4_000, () => die(world, "a"));
  at(world, 5_000, () => boot(world, "b"));
  runTo(world, 5_900);
  t.match(stand(world, "b"), { right: "open", running: false }, "b is refused");
  at(world, 6_000, () => ask(world, "b", FORCE));
  runTo(world, 9_000);
  t.match(stand(world, "b"), { right: "sole", running: true, intake: true }, "b serves");
  const twice = watchTwice(world);
  at(world, 10_000, () => boot(world, "a"));
  runTo(world, 14_000);
  t.equal(twice.count, 0, "never both");
  at(world, 14_000, () => die(world, "b"));
  at(world, 15_000, () => keep(world, "a", "a"));
  runTo(world, 18_000);
  t.match(stand(world, "a"), { running: true, intake: true }, "an operator may choose it");
  t.end();
});
