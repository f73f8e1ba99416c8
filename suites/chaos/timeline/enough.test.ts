/**
 * A run's warm-up and baseline (`calm`) phases can end early, once the probe has had `enough`
 * replies. The probe is the client that writes at a fixed rate to measure downtime. A phase ends
 * early only where the shorter phase proves as much.
 */
import t from "tap";
import { type Plan, planRun } from "../../../chaos/plan/plan.ts";
import { scenarioFrom } from "../../../chaos/plan/scenario.ts";
import { bedStarter } from "../../../chaos/run/beds.ts";
import { runScenario } from "../../../chaos/run/run.ts";
import { phaseStart } from "../../../harness/check/shared/operations.ts";
import type { Rig } from "../../../harness/rig/rig.ts";

const KILL = { atMs: 0, fault: "kill-host", on: "active" };
/** The simulated probe writes every 10 ms. */
const ENOUGH = { warmUp: 10, calm: 20 };

function planOf(bed: "sim" | "local", fields: object = {}): Plan {
  const scenario = scenarioFrom("mine", { steps: [KILL], converge: "service", ...fields });
  return planRun(scenario, { seed: 1, bed });
}

/** Simulates the plan, and returns the lengths of its phases in tenths of a second. */
async function phasesOf(plan: Plan, enough?: typeof ENOUGH): Promise<readonly number[]> {
  const rigs: Rig[] = [];
  const workload = { ...plan.workload, ...(enough === undefined ? {} : { enough }) };
  const { verdict } = await runScenario(
    { ...plan, workload },
    {
      async startBed(spec, run) {
        const rig = await bedStarter("sim", { env: {} })(spec, run);
        rigs.push(rig);
        return rig;
      },
      isRecorded: false,
      runRoot: "",
      startedAt: new Date(0),
      commit: "test",
      environment: {},
      replayOf: () => "",
      onProgress: () => undefined,
    },
  );
  if (verdict.verdict !== "pass") throw new Error(JSON.stringify(verdict.checks));
  const starts = (["warm-up", "calm", "fault", "final-reads"] as const).map(
    (phase) => phaseStart(rigs[0]?.history ?? [], phase) ?? Number.NaN,
  );
  return starts.slice(1).map((at, index) => Math.round((at - (starts[index] ?? 0)) / 100_000));
}

await t.test(
  "the warm-up and the baseline end on the probe's replies, if given a number",
  async (t) => {
    const [warmUp, calm, fault = 0] = await phasesOf(planOf("sim"), ENOUGH);
    t.same([warmUp, calm], [1, 2]);
    const stored = await phasesOf(planOf("sim"));
    t.same(stored.slice(0, 2), [10, 20]);
    t.ok(fault > 30, `a restored service is watched for 3 s all the same: ${fault}`);
  },
);

await t.test("a phase with too few replies ends on time", async (t) => {
  const phases = await phasesOf(planOf("sim"), { warmUp: 1e6, calm: 1e6 });
  t.same(phases, await phasesOf(planOf("sim")));
});

await t.test("only the reference workload on a real WebAssembly VM ends phases early", (t) => {
  t.ok(planOf("local").workload.enough);
  t.notOk(planOf("sim").workload.enough, "sim");
  for (const fields of [{ calmMs: 2_000 }, { guest: "redis" }, { workload: "register" }]) {
    t.notOk(planOf("local", fields).workload.enough, JSON.stringify(fields));
  }
  t.end();
});

await t.test("every system on real processes gets the same burst", async (t) => {
  const burstOf = (fields: object) => planOf("local", fields).workload.spec.burst;
  for (const fields of [{}, { workload: "probe" }, { guest: "redis" }, { system: "etcd" }])
    t.same(burstOf(fields), { writes: 2_500, withinMs: 5_000 }, JSON.stringify(fields));
  for (const fields of [{ calmMs: 500 }, { workload: "short" }])
    t.equal(burstOf(fields), undefined, JSON.stringify(fields));
  t.equal(planOf("sim").workload.spec.burst, undefined, "sim");
});

await t.test("the baseline waits for the burst, which is quicker than the probe", async (t) => {
  const plan = planOf("sim");
  const spec = { ...plan.workload.spec, burst: { writes: 300, withinMs: 5_000 } };
  const [warmUp = 0, calm] = await phasesOf(
    { ...plan, workload: { ...plan.workload, spec } },
    ENOUGH,
  );
  t.ok(warmUp > 2 && warmUp < 15, `at the probe's rate it would take 30: ${warmUp}`);
  t.equal(calm, 2, "the baseline has the probe's own rate");
});
