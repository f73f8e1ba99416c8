/**
 * A simulated run ends at the first invariant violation, and names it. Each test injects a bug into
 * the core, a host's protocol state machine, and expects the invariant that catches it.
 */

import t from "tap";
import { type MakeCore, makeCore } from "../../../harness/systems/pair/sim/core.ts";
import { startSim } from "../../../harness/systems/pair/sim/start-sim.ts";
import type { HostEffect } from "../../../node/core/pair/contract/contract.ts";
import { BASE_SPEC } from "../../support/spec.ts";

/** A core whose effects (the I/O that it requests) are rewritten by `change`. */
const changed =
  (change: (effect: HostEffect) => readonly HostEffect[]): MakeCore =>
  (config) => {
    const core = makeCore(config);
    return { peek: () => core.peek(), step: (event) => core.step(event).flatMap(change) };
  };

async function violationOf(
  mutant: MakeCore,
): Promise<{ readonly name: unknown; readonly hasStopped: boolean }> {
  const rig = await startSim(
    { ...BASE_SPEC, volumeBlocks: 16_384 },
    { scenario: "planted", runDir: null, makeCore: mutant },
  );
  const spec = { clients: 4, thinkMs: 100, warmUpMs: 0, calmMs: 0, seed: 1 };
  // The run may end before the guest answers.
  await rig.startWorkload({ kind: "probe", ...spec }).catch(() => null);
  await rig.until(3_000_000);
  const found = rig.events().filter(({ source }) => source === "invariant");
  t.equal(found.length, 1, "the first violation ends the run");
  const before = rig.now();
  const isMet = await rig.waitFor(() => rig.now() > before, before + 1_000_000);
  return { name: found[0]?.["name"], hasStopped: !isMet && rig.now() === before };
}

await t.test("a core that skips the write-intent log is caught, and the run stops", async (t) => {
  const mutant = changed((effect) =>
    effect.kind === "commit"
      ? [{ ...effect, ops: effect.ops.filter(({ op }) => op !== "intents") }]
      : [effect],
  );
  t.same(await violationOf(mutant), { name: "intent-first", hasStopped: true });
  t.end();
});

await t.test("a core whose lease never expires is caught", async (t) => {
  const mutant: MakeCore = (config) =>
    makeCore({ ...config, timing: { ...config.timing, lease: config.timing.lease + 30 } });
  t.same(await violationOf(mutant), { name: "promise-covers-lease", hasStopped: true });
  t.end();
});

await t.test("a standby that acknowledges a write before it is durable is caught", async (t) => {
  const mutant = changed((effect) => {
    if (effect.kind !== "commit") return [effect];
    return [{ ...effect, ops: effect.ops.filter(({ op }) => op !== "block") }];
  });
  t.same(await violationOf(mutant), { name: "peer-current", hasStopped: true });
  t.end();
});
