/** A plan of one fault expands into a series of failovers, and any other is refused. */
import t from "tap";
import { loadScenario, scenarioNames } from "../../../chaos/plan/catalogue.ts";
import { withFailovers } from "../../../chaos/plan/failovers.ts";
import { type Plan, parsePlan, planRun } from "../../../chaos/plan/plan.ts";
import { isFaultStep, nameOfStep } from "../../../chaos/plan/steps.ts";
import { shortPlan } from "../slow/scenario-text.ts";

const KILL = { atMs: 0, fault: "kill-host", on: "active" };

function planOf(name: string): Plan {
  const scenario = loadScenario(name);
  return planRun(scenario, { seed: 1, bed: scenario.beds[0] ?? "local" });
}

const stepsOf = ({ steps }: Plan): readonly string[] =>
  steps.map((step) => [nameOfStep(step), step.vm, step.on].filter(Boolean).join(" "));

await t.test("each built-in scenario of one fault expands, and the others say why", async (t) => {
  for (const name of scenarioNames()) {
    const plan = planOf(name);
    const isOneFault = plan.steps.length === 1 && plan.steps.every(isFaultStep);
    t.notOk("failovers" in plan, `${name} is no series by itself`);
    if (isOneFault && name !== "split/without-quorum") {
      const series = withFailovers(plan, 3);
      t.equal(series.steps.filter(isFaultStep).length, 3, name);
      t.same(parsePlan(JSON.stringify(series), "plan.json"), series, "it can be stored");
    } else t.throws(() => withFailovers(plan, 3), /\d steps|operator's command|split brain/, name);
  }
});

await t.test("the first failover is the scenario's own, and the others wait", async (t) => {
  const plan = planOf("level2/kill-active");
  const { steps, failovers, ...rest } = withFailovers(plan, 20);
  t.equal(withFailovers(plan, undefined), plan);
  t.same({ ...rest, steps: steps.slice(0, 1) }, plan);
  t.equal(failovers, 20);
  t.ok(steps.slice(1).every(({ atMs, when }) => atMs === null && when?.after === "recovered"));
  t.ok(new Set(steps.map(({ when }) => when?.plusMs)).size > 10, "at random times");
  t.same(
    steps.map((step) => "isAimed" in step),
    steps.map((_, index) => index % 2 === 1),
    "every second one is aimed",
  );
});

await t.test("a scenario can say the same, and the flag overrides it", async (t) => {
  const plain = shortPlan({ steps: [KILL] });
  const written = shortPlan({ steps: [KILL], failovers: 4 });
  t.same(written, withFailovers(plain, 4));
  t.same(withFailovers(written, 2), withFailovers(plain, 2));
  t.throws(() => shortPlan({ steps: [KILL], failovers: 0 }), /failovers.*from 1 to 1,?000/);
  t.throws(() => shortPlan({ steps: [KILL, KILL], failovers: 2 }), /it has 2 steps/);
  t.throws(() => shortPlan({ steps: [KILL], swarm: true, failovers: 2 }), /random plan/);
  const pool = { level: 1, topology: {}, steps: [{ ...KILL, on: "a" }], failovers: 2 };
  t.throws(() => shortPlan(pool), /cannot move a VM back to host a/);
  const waiting = shortPlan({ steps: [{ wait: 100 }, KILL, { wait: 200 }], failovers: 2 });
  t.match(waiting, { steps: [{ waitBeforeMs: 100 }, { waitBeforeMs: 300 }], waitAfterMs: 200 });
});

await t.test("a lost site, or a named host, gets its VMs back first", async (t) => {
  const site = "cut-site-power active";
  const lost = withFailovers(planOf("splitsite/site-loss"), 2);
  t.same(stepsOf(lost), [site, "switch-over b", site]);
  t.same(lost.workload.spec.sites, ["b"], "so the clients' site is never hit");
  t.same(stepsOf(withFailovers(planOf("level3/mixed-levels"), 2)), [
    "restart-host a",
    "migrate vm1 b",
    "switch-over vm2 b",
    "restart-host a",
  ]);
});
