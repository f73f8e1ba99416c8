/**
 * The `any/*` scenarios run against every system, so their fault durations and deadlines scale with
 * the system's failover time. Other scenarios keep the times in their files.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { onSystem } from "../../../chaos/plan/apply-settings.ts";
import { planRun } from "../../../chaos/plan/plan.ts";
import { parseScenario } from "../../../chaos/plan/scenario.ts";
import type { SystemChoice } from "../../../chaos/plan/system.ts";
import { packageRoot } from "../../../harness/support/package-paths.ts";

function planOf(name: string, choice: SystemChoice) {
  const path = join(packageRoot(), `chaos/scenarios/${name}.yaml`);
  const scenario = onSystem(parseScenario(readFileSync(path, "utf8"), path), choice, true);
  return planRun(scenario, { seed: 1, bed: "local" });
}

await t.test("the faults of any/* outlast the system's failover", async (t) => {
  for (const [choice, forMs, deadlineMs] of [
    [{}, 4_000, 20_000],
    [{ system: "etcd" }, 4_000, 20_000],
    [{ system: "etcd", options: { electionMs: 200, heartbeatMs: 20 } }, 4_000, 20_000],
    [{ system: "etcd", options: { electionMs: "10s" } }, 40_000, 200_000],
    [{ system: "redis-sentinel", options: { downAfterMs: "30s" } }, 64_000, 320_000],
  ] as const) {
    for (const fault of ["isolate", "pause", "restart"])
      t.has(planOf(`any/${fault}-primary`, choice), { steps: [{ forMs }], deadlineMs });
  }
});

await t.test("other scenarios keep their times", async (t) => {
  const plan = planOf("etcd/partition-leader", { options: { electionMs: "10s" } });
  t.has(plan, { steps: [{ forMs: 4_000 }], deadlineMs: 20_000 });
});
