/** Random network plans and a suite agree with the oracle. `ORACLE_SEEDS=1..300` checks more. */
import { rmSync } from "node:fs";
import fc from "fast-check";
import t from "tap";
import { startCluster } from "../../../../chaos/index.ts";
import { planSwarm } from "../../../../chaos/random/draw-plan.ts";
import { bedStarter } from "../../../../chaos/run/beds.ts";
import { runScenario } from "../../../../chaos/run/run.ts";
import { failoverMsOf, systemOf } from "../../../../harness/systems/registry.ts";
import { disagreementsIn } from "../../../support/oracle/stored-run.ts";
import { sized } from "../../../support/size.ts";

// At Level 3, seed 50 gives up writes that were in flight when its split brain began.
const seeds = process.env["ORACLE_SEEDS"] ?? sized({ small: "50..50", full: "1..50" });
const [first = 1, last = first] = seeds.split("..").map(Number);
const runRoot = t.testdir();

for (const level of [2, 3] as const) {
  for (let seed = first; seed <= last; seed += 1) {
    const plan = planSwarm("network", { seed, level, bed: "sim" });
    const { folder } = await runScenario(plan, {
      startBed: bedStarter("sim", { env: {} }),
      isRecorded: true,
      runRoot,
      startedAt: new Date(0),
      commit: "test",
      environment: {},
      replayOf: () => "",
      onProgress: () => undefined,
    });
    const { services } = systemOf(plan.topology).topology(plan.topology);
    const setting = { services, failoverUs: 1_000 * failoverMsOf(plan.topology) };
    t.same(disagreementsIn(folder, setting), [], `Level ${level}, seed ${seed}`);
    rmSync(folder, { recursive: true });
  }
}

await t.test("a suite with a flapping link", async (t) => {
  const flaps = fc.record({
    level: fc.constantFrom(2, 3),
    cut: fc.constantFrom("refuse", "blackhole"),
    downMs: fc.integer({ min: 300, max: 600 }),
  });
  const out = t.testdir();
  for (const { level, ...flap } of fc.sample(flaps, {
    seed: 1,
    numRuns: sized({ small: 1, full: 8 }),
  })) {
    await using cluster = await startCluster({ bed: "sim", seed: flap.downMs, level, out });
    await cluster.load("probe");
    await cluster.inject({
      fault: "flap-link",
      on: "standby",
      channels: ["alink"],
      ...flap,
      upMs: 1_800,
      forMs: 3_000,
    });
    await cluster.run(3_000);
    const { folder, recovery } = await cluster.finish("redundant");
    t.same(disagreementsIn(folder, { failoverUs: 400_000, services: [] }), []);
    t.ok(Number(recovery[0]?.redundancyLosses) >= 2);
  }
});
