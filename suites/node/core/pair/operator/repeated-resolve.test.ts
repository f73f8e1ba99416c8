/**
 * A `resolve` command gets a reply, even if the hosts have not reconnected yet or it is repeated.
 * Scripted on two host cores (support/world.ts); times are virtual milliseconds.
 */
import t from "tap";
import { answersOf, cut, isDuplex, keep, split, written } from "../../support/courses.ts";
import { openAll } from "../../support/world.ts";
import { at, runTo } from "../../support/world-state.ts";

await t.test("a host is told to keep its own copy before the hosts reconnect", (t) => {
  // 1. The links are cut. `b` is forced, and `a` is granted. 2. `b` gets `--keep b`, and knows from
  // the quorum service that `a` is standalone too. 3. They reconnect, and `a` discards its copy.
  // Bug: `b` never replied to the command.
  const world = split(written());
  at(world, 12_900, () => keep(world, "b", "b"));
  runTo(world, 24_000);
  isDuplex(t, world, "b");
  t.same(answersOf(world, "b").slice(2), ["resolve accepted", "resolve done"]);
  t.end();
});

await t.test("the same command again, while the peer is down", (t) => {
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
