/**
 * Shrinking a failed plan on real processes, where a failure may not repeat, so `RealTrials` tries
 * each candidate several times. No cluster runs here: a stub decides how each run ends.
 */
import { existsSync, mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { RealTrials } from "../../../../chaos/experiments/shrink/real-trials.ts";
import { shrinkPlan } from "../../../../chaos/experiments/shrink/shrink-plan.ts";
import { scenarioText } from "../../../../chaos/experiments/shrink/write-shrunk.ts";
import { type Plan, planRun } from "../../../../chaos/plan/plan.ts";
import { scenarioFrom } from "../../../../chaos/plan/scenario.ts";
import { nameOfStep } from "../../../../chaos/plan/steps.ts";
import { randomScenarioFor } from "../../../../chaos/random/system-plan.ts";
import type { RunOutcome } from "../../../../chaos/run/run.ts";
import type { RunPlan } from "../../../../chaos/uses/ci/plan-runs.ts";

const steps = ["pause-host", "isolate-host", "restart-host"].map((fault) => ({
  when: { after: "recovered" },
  fault,
  on: "active",
  forMs: 2_000,
}));
const PLAN = planRun(scenarioFrom("mine", { system: "etcd", steps }), { seed: 1, bed: "local" });

/**
 * @param failedIn returns the failed checks of the n-th run (from 1), or null for a harness error
 */
function trialsIn(t: Test, failedIn: (plan: Plan, run: number) => readonly string[] | null) {
  const cwd = t.testdir();
  let runs = 0;
  const runPlan: RunPlan = (plan) => {
    runs += 1;
    const folder = join(cwd, String(runs));
    mkdirSync(folder);
    const failed = failedIn(plan, runs);
    const checks = (failed ?? []).map((name) => ({ name, verdict: "fail", why: "" }));
    const broken =
      failed === null ? { code: "SERVER_NOT_FOUND", message: "no etcd", hint: "" } : null;
    const outcome: unknown = { folder, isInterrupted: false, verdict: { checks, broken } };
    return Promise.resolve(outcome as RunOutcome);
  };
  const place = { cwd, signal: new AbortController().signal };
  const reason = ["durability", "linearizability"];
  return { cwd, trials: new RealTrials({ reason, times: 3, runPlan, place, flags: "" }) };
}

await t.test("a failure in every third run is shrunk, and counted", async (t) => {
  const { cwd, trials } = trialsIn(t, (plan, run) => {
    const isolates = plan.steps.some((step) => nameOfStep(step) === "isolate-host");
    return isolates && run % 3 === 0 ? ["durability"] : ["convergence"];
  });
  const { plan } = await shrinkPlan(
    PLAN,
    { takenAtMs: [0, 0, 0] },
    {
      fails: (it) => trials.fails(it),
      dropsStepsOnly: true,
      isOver: () => false,
      onTry: () => undefined,
    },
  );
  t.strictSame(plan.steps, [PLAN.steps[1]]);
  t.strictSame(await trials.measure(plan, () => undefined), { failed: 1, of: 3 });
  t.ok(existsSync(trials.record ?? ""), "a failed run is kept");
  t.equal(readdirSync(cwd).length, 1, "and no other");
});

await t.test("a broken run does not count, and three in a row end the search", async (t) => {
  const { trials } = trialsIn(t, (_plan, run) => (run === 2 || run > 4 ? null : ["durability"]));
  t.strictSame(await trials.measure(PLAN, () => undefined), { failed: 3, of: 3 });
  await t.rejects(trials.fails(PLAN), { code: "SERVER_NOT_FOUND", message: "no etcd" });
});

await t.test("a scenario can express any random plan of a server", async (t) => {
  for (const system of ["etcd", "postgres", "redis-sentinel"]) {
    for (let seed = 1; seed <= 5; seed += 1) {
      const scenario = randomScenarioFor("everything", { system }, seed);
      const plan = planRun(scenario, { seed, bed: "local" });
      t.strictSame(scenarioText(plan, "shrunk", []).unsaid, []);
    }
  }
});
