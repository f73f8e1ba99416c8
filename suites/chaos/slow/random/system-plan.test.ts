/**
 * Random fault plans for `--system`, such as etcd or a user's adapter (a module that starts and
 * queries a server). Plans use only the faults that the system supports and tolerates. They are
 * inspected as data, and none is run. `swarm/<profile>` names a generator of such plans, and `pool`
 * is Faultline's own shared-storage cluster.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { applyToRandomPlan } from "../../../../chaos/plan/apply-settings.ts";
import type { Plan } from "../../../../chaos/plan/plan.ts";
import { isFaultStep, nameOfStep } from "../../../../chaos/plan/steps.ts";
import { planSwarm } from "../../../../chaos/random/draw-plan.ts";
import { faultKindsOf } from "../../../../chaos/random/system-plan.ts";
import { prepareRuns, type RunsAsked } from "../../../../chaos/uses/ci/scenario-runs.ts";
import { loadSystem } from "../../../../harness/systems/registry.ts";
import { HUNG_AFTER_MS } from "../../../support/hung.ts";

t.setTimeout(HUNG_AFTER_MS);

const cwd = t.testdir();
const place = { cwd, env: {}, signal: new AbortController().signal };

function plansOf(asked: Partial<RunsAsked>, count = 10): readonly Plan[] {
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
    faults: [{ name: "fill-up", summary: "fills up", fields: { part: ["log", "data"] }, inject() {} }], ${fields} };`;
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
  t.strictSame(
    [...sites].map(String).sort(),
    ["site-a", "site-b"],
    "the leader may be at neither site",
  );
  t.ok(plans.some(({ steps }) => steps.some((step) => "on" in step && step.on === "clients")));
  for (const trigger of ["recovered", "injected", "election", "takeover", "recovering", "rename"])
    t.ok(triggersIn(plans).includes(trigger), trigger);
});

await t.test("any two consecutive seeds have every kind of fault, and many faults", async (t) => {
  for (const system of ["etcd", "redis-sentinel", "postgres", await adapter("plain.mjs", "")]) {
    const plans = plansOf({ system }, 3);
    const kinds = [...faultKindsOf("everything", { system })].filter(([, isDrawn]) => isDrawn);
    for (const first of [0, 1]) {
      const drawn = faultsIn(plans.slice(first, first + 2)).toSorted();
      t.strictSame(drawn, kinds.map(([kind]) => kind).sort(), `${system}, from seed ${first + 1}`);
    }
    t.ok(plans.every(({ steps }) => steps.length >= (system === "postgres" ? 12 : 24)));
  }
});

await t.test("seeds vary the load, and the flags override it", async (t) => {
  const [busy, bulky, light] = plansOf({ system: "etcd" }, 3).map(({ workload }) => workload.spec);
  t.ok(Number(busy?.clients) >= 12 && Number(light?.clients) <= 8);
  t.ok(Number(busy?.thinkMs) < Number(light?.thinkMs));
  t.ok(Number(bulky?.valueBytes) >= 8_192);
  t.equal(plansOf({ system: "etcd", valueBytes: 50 }, 1)[0]?.workload.spec.valueBytes, 50);
  t.doesNotThrow(() => plansOf({ system: "postgres", workload: "bank" }, 1));
});

await t.test("recovery from overlapping faults is required only if it is promised", async (t) => {
  const unpromised = (system: string): number =>
    plansOf({ system }, 1)[0]?.steps.filter((step) => "budget" in step).length ?? 0;
  t.equal(unpromised("etcd"), 0);
  t.ok(unpromised(await adapter("silent.mjs", "")) > 0);
});

await t.test("data damage is opt-in, never overlaps, and always hits one node", async (t) => {
  const tolerates = 'tolerates: { "blank-disk": true, "lose-flushes": true }';
  for (const { steps } of plansOf({ system: await adapter("sturdy.mjs", tolerates) }, 2)) {
    const damage = steps.filter(isFaultStep).filter(({ fault }) => /^(blank|lose)-/.test(fault));
    t.equal(damage.length, 2);
    t.equal(new Set(damage.map((step) => "on" in step && step.on)).size, 1);
    for (const step of damage)
      t.equal(steps[steps.indexOf(step) + 1]?.when?.after ?? "recovered", "recovered");
  }
});

await t.test("a system that need not survive a power loss gets none on every node", async (t) => {
  const system = await adapter("cache.mjs", 'tolerates: { "cut-power": false }');
  const plans = plansOf({ system }, 3);
  t.notOk(faultsIn(plans).includes("cut-power"));
  const failing = plans.flatMap(({ steps }) => steps).filter((step) => "restart" in step);
  t.ok(failing.every(({ when }) => when?.after === "recovered"));
});

await t.test("a system can ask for one fault at a time; witnesses are hit too", async (t) => {
  const system = await adapter("single.mjs", "tolerates: { overlap: false }");
  t.strictSame(triggersIn(plansOf({ system }, 3)), ["recovered"]);
  t.ok(faultsIn(plansOf({ system: "redis-sentinel" }, 2)).includes("kill-quorum"));
});

await t.test("faults last longer for a system with longer timeouts", async (t) => {
  const longest = (electionMs: number): number =>
    Math.max(
      ...plansOf({ system: "etcd", option: { electionMs: String(electionMs) } }, 1)
        .flatMap(({ steps }) => steps.filter(isFaultStep))
        .map(({ forMs }) => forMs ?? 0),
    );
  t.ok(longest(1_000) >= 2_000 && longest(1_000) < 5_000);
  t.ok(longest(10_000) >= 20_000);
});

await t.test("an adapter adds its own faults, and rules out others", async (t) => {
  const system = await adapter("calm.mjs", 'tolerates: { "restart-host": false }');
  const faults = faultsIn(plansOf({ system }, 2));
  const own = plansOf({ system }, 12).flatMap(({ steps }) => steps.filter((it) => "impairs" in it));
  t.strictSame([...new Set(own.map((it) => String(Reflect.get(it, "part"))))].sort(), [
    "data",
    "log",
  ]);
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
