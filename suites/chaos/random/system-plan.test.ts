import { writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { prepareRuns, type RunsAsked } from "../../../chaos/experiments/batch/scenario-runs.ts";
import { applyToRandomPlan } from "../../../chaos/plan/apply-settings.ts";
import type { Plan } from "../../../chaos/plan/plan.ts";
import { isFaultStep, nameOfStep } from "../../../chaos/plan/steps.ts";
import { planSwarm } from "../../../chaos/random/draw-plan.ts";
import { loadSystem } from "../../../harness/systems/registry.ts";

const cwd = t.testdir();
const place = { cwd, env: {}, signal: new AbortController().signal };

function plansOf(asked: Partial<RunsAsked>, count = 40): readonly Plan[] {
  const defaults = { name: "swarm/everything", bootMs: 0, out: "", commit: "" };
  const runs = prepareRuns({ ...defaults, ...asked }, place);
  return Array.from({ length: count }, (_, seed) => runs.planFor(seed + 1));
}

const faultsIn = (plans: readonly Plan[]): readonly string[] => [
  ...new Set(plans.flatMap(({ steps }) => steps.map(nameOfStep))),
];
const triggersIn = (plans: readonly Plan[]): readonly unknown[] => [
  ...new Set(plans.flatMap(({ steps }) => steps.map(({ when }) => when?.after))),
];

function adapter(name: string, fields: string): Promise<string> {
  const source = `export default { name: "mine", nodes: ["x", "y", "z"], ports: [7000], open() {},
    faults: [{ name: "fill-up", summary: "fills up", inject() {} }], ${fields} };`;
  writeFileSync(join(cwd, name), source);
  return loadSystem(`./${name}`, cwd);
}

await t.test("a seed always gives the same plan, of faults that etcd supports", async (t) => {
  const plans = plansOf({ system: "etcd" });
  t.strictSame(plansOf({ system: "etcd" }, 3), plans.slice(0, 3));
  const faults = faultsIn(plans);
  for (const fault of ["partition", "restart-host", "pause-host", "cut-power", "delay-link"])
    t.ok(faults.includes(fault), fault);
  for (const fault of ["kill-quorum", "blank-disk", "lose-flushes"])
    t.notOk(faults.includes(fault), fault);
  const ofSites = plans.flatMap(({ steps }) => steps).filter((it) => /site/.test(nameOfStep(it)));
  const sites = new Set(ofSites.map((step) => ("on" in step ? step.on : "")));
  t.strictSame([...sites].sort(), ["a", "b"], "the leader may be at neither site");
  t.ok(plans.some(({ steps }) => steps.some((step) => "on" in step && step.on === "clients")));
  t.strictSame(triggersIn(plans), ["recovered", "injected"], "etcd tolerates overlap");
});

await t.test("other systems get one fault at a time, on their witnesses too", async (t) => {
  t.strictSame(triggersIn(plansOf({ system: "postgres" })), ["recovered"]);
  t.ok(faultsIn(plansOf({ system: "redis-sentinel" })).includes("kill-quorum"));
});

await t.test("faults last longer for a system with longer timeouts", async (t) => {
  const longest = (electionMs: number): number =>
    Math.max(
      ...plansOf({ system: "etcd", option: { electionMs: String(electionMs) } }, 10)
        .flatMap(({ steps }) => steps.filter(isFaultStep))
        .map(({ forMs }) => forMs ?? 0),
    );
  t.ok(longest(1_000) >= 2_000 && longest(1_000) < 5_000);
  t.ok(longest(10_000) >= 20_000);
});

await t.test("an adapter adds its own faults, and rules out others", async (t) => {
  const system = await adapter("calm.mjs", 'tolerates: { "restart-host": false }');
  const faults = faultsIn(plansOf({ system }));
  t.ok(faults.includes("fill-up"));
  t.notOk(faults.includes("restart-host"));
  const misspelt = await adapter("typo.mjs", "tolerates: { restart: false }");
  t.throws(() => plansOf({ system: misspelt }), /tolerates: there is no fault "restart"/);
});

await t.test("--system also selects the plans of Faultline's own systems", async (t) => {
  t.strictSame(plansOf({ system: "pair" }, 2), plansOf({}, 2));
  t.strictSame(
    plansOf({ system: "pool" }, 2).map(({ steps }) => steps),
    plansOf({ name: "swarm/pool" }, 2).map(({ steps }) => steps),
  );
});

await t.test("every random plan of the pair has room for SQLite", async (t) => {
  for (const level of [2, 3] as const) {
    const plans = Array.from({ length: 100 }, (_, seed) =>
      planSwarm("everything", { seed, bed: "sim", level }),
    );
    t.ok(plans.some(({ topology }) => topology.volumeBlocks < 64));
    t.doesNotThrow(() => plans.map((plan) => applyToRandomPlan(plan, { guest: "sqlite" })));
  }
});

await t.test("what a system cannot run is refused", async (t) => {
  t.throws(() => plansOf({ system: "etcd", name: "swarm/dr" }), /supports no fault/);
  t.throws(() => plansOf({ system: "etcd", name: "swarm/pool" }), /etcd has no profile/);
  t.throws(() => plansOf({ system: "pool", name: "swarm/disk" }), /pool has no profile/);
  t.throws(() => plansOf({ system: "etcd", bed: "sim" }), /does not run in bed sim/);
  t.throws(() => plansOf({ system: "etcd", guest: "sqlite" }), /etcd has no VM/);
});
