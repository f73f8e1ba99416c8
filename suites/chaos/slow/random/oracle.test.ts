/** The figures of random network plans agree with the oracle. `ORACLE_SEEDS=1..300` checks more. */
import { rmSync } from "node:fs";
import t from "tap";
import { planSwarm } from "../../../../chaos/random/draw-plan.ts";
import { bedStarter } from "../../../../chaos/run/beds.ts";
import { runScenario } from "../../../../chaos/run/run.ts";
import { failoverMsOf, systemOf } from "../../../../harness/systems/registry.ts";
import { disagreementsIn } from "../../../support/oracle/stored-run.ts";
import { sized } from "../../../support/size.ts";

const seeds = process.env["ORACLE_SEEDS"] ?? sized({ small: "1..2", full: "1..30" });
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
