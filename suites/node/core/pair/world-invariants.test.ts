/**
 * The scripted world (support/world.ts) checks the simulator's invariants on every step. These
 * tests break one on purpose, to show that the check is active. `peer-current` requires the peer's
 * disk to hold every completed write, and `one-runner` that only one host serves.
 */

import t from "tap";
import { pairWithWrites } from "../support/schedules.ts";
import { inputEvery } from "../support/world.ts";
import { allowViolations } from "../support/world-invariants.ts";
import { runTo, type World } from "../support/world-state.ts";

/** The standby's core is told that its commits are durable, but its blocks never reach the disk. */
function withLyingStandby(): World {
  const world = pairWithWrites();
  const host = world.hosts.b;
  const { core } = host;
  host.core = {
    peek: () => core.peek(),
    step: (event) =>
      core
        .step(event)
        .map((effect) =>
          effect.kind === "commit"
            ? { ...effect, ops: effect.ops.filter(({ op }) => op !== "block" && op !== "applied") }
            : effect,
        ),
  };
  inputEvery(world, 1_000, 1_100, 50);
  return world;
}

await t.test("a scripted run fails when an invariant is violated", async (t) => {
  t.throws(() => runTo(withLyingStandby(), 1_200), {
    message: /invariant peer-current is violated/,
  });
});

await t.test("allowing one invariant leaves the others on", async (t) => {
  const world = withLyingStandby();
  allowViolations(world, "one-runner");
  t.throws(() => runTo(world, 1_200), { message: /peer-current/ });
});
