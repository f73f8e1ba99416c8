/**
 * A `resolve` command gets a reply, even if the hosts have not reconnected yet or it is repeated.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - An `open` host needs a grant from the quorum service to continue.
 * - `resolve --keep` chooses one host's copy. Duplex means redundant.
 */
import t from "tap";
import {
  assertDuplex,
  commandResultsOf,
  cutLinks,
  pairWithWrites,
  sendResolve,
  splitBrainPair,
} from "../../support/schedules.ts";
import { openLinks } from "../../support/world.ts";
import { at, runTo } from "../../support/world-state.ts";

await t.test("a host is told to keep its own copy before the hosts reconnect", (t) => {
  // 1. The links are cut. `b` is forced, and `a` is granted.
  // 2. `b` gets `--keep b`, and knows from the quorum service that `a` is standalone too.
  // 3. They reconnect, and `a` discards its copy.
  // Regression: `b` never replied to the command.
  const world = splitBrainPair(pairWithWrites());
  at(world, 12_900, () => sendResolve(world, "b", "b"));
  runTo(world, 24_000);
  assertDuplex(t, world, "b");
  t.same(commandResultsOf(world, "b").slice(2), ["resolve accepted", "resolve done"]);
  t.end();
});

await t.test("a repeated command gets a reply while the peer is down", (t) => {
  const world = splitBrainPair(pairWithWrites());
  at(world, 15_900, () => cutLinks(world));
  at(world, 16_000, () => sendResolve(world, "a", "a"));
  at(world, 17_000, () => sendResolve(world, "a", "a"));
  at(world, 18_000, () => openLinks(world));
  runTo(world, 24_000);
  assertDuplex(t, world, "a");
  const once = ["resolve accepted", "resolve done"];
  t.same(commandResultsOf(world, "a"), [...once, ...once]);
  t.end();
});
