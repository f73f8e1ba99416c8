/**
 * Goal: an operator who says which copy stays is answered, also where the hosts have not met since, or where he says it again.
 * Method: as operator/resolve.test.ts. Times are milliseconds of virtual time.
 */
import t from "tap";
import { answersOf, cut, isDuplex, keep, split, written } from "../../support/courses.ts";
import { openAll } from "../../support/world.ts";
import { at, runTo } from "../../support/world-state.ts";

await t.test("a word for the own copy, before the hosts have met", (t) => {
  // 1. The links are cut; `b` is forced, and `a` is granted. 2. `--keep b` on `b`, which knows by the service that `a` is alone too. 3. They meet: `a` gives its copy up. `b` never answered.
  const world = split(written());
  at(world, 12_900, () => keep(world, "b", "b"));
  runTo(world, 24_000);
  isDuplex(t, world, "b");
  t.same(answersOf(world, "b").slice(2), ["resolve accepted", "resolve done"]);
  t.end();
});

await t.test("the same word again, while the peer is away", (t) => {
  const world = split(written());
  at(world, 15_900, () => cut(world));
  at(world, 16_000, () => keep(world, "a", "a"));
  at(world, 17_000, () => keep(world, "a", "a"));
  at(world, 18_000, () => openAll(world));
  runTo(world, 24_000);
  isDuplex(t, world, "a");
  const once = ["resolve accepted", "resolve done"];
  t.same(answersOf(world, "a"), [...once, ...once]);
  t.end();
});
