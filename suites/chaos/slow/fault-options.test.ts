/**
 * A field of a fault means the same in a scenario, in a suite and on a live cluster, or is refused.
 * All three inject through one class, so the same step is the same fault.
 */
import t from "tap";
import * as v from "valibot";
import { fieldsOfFlags } from "../../../chaos/cli/cluster/fault-flags.ts";
import { FAULTS } from "../../../chaos/faults/registry.ts";
import { type Cluster, startCluster } from "../../../chaos/index.ts";
import { planRun } from "../../../chaos/plan/plan.ts";
import { parseScenario } from "../../../chaos/plan/scenario.ts";
import { handFaultSchema, scenarioStepsSchemaOf } from "../../../chaos/plan/steps.ts";
import { HandFaults } from "../../../chaos/run/steps/by-hand.ts";
import { startSim } from "../../../harness/systems/pair/sim/start-sim.ts";
import { HUNG_AFTER_MS } from "../../support/hung.ts";
import { verdictOf } from "../passes.ts";

t.setTimeout(HUNG_AFTER_MS);
const out: string = t.testdir();

type Fields = Readonly<Record<string, unknown>>;

/** A value for each field that is not its default. */
const SAMPLES: Fields = {
  ...{ forMs: 700, secondAfterMs: 300, first: "b", graceMs: 900, reboot: true, image: 1 },
  ...{ silent: false, newAddress: false, idleMs: 40, cut: "jam", groups: "bridge", way: "out" },
  ...{ channels: ["mgmt"], latencyMs: 30, jitterMs: 3, rateKBps: 90, lossPercent: 2 },
  ...{ control: false, downMs: 70, upMs: 80, slowMs: 60, replace: true, restart: false },
  ...{ page: 3, byMs: 2_000, percent: 2, part: "checksums", blocks: 2, place: 5, file: "*.wal" },
  ...{ repairWithinMs: 90, how: "zero", on: "b" },
};
const OWN_SAMPLES: Readonly<Record<string, Fields>> = {
  "break-disk": { how: "full" },
  "lose-site": { on: "primary" },
  "kill-storage": { on: "storage" },
};
/** A fault is not valid without these. */
const REQUIRED = ["on", "latencyMs", "byMs", "percent"];

const SCENARIO_STEPS = scenarioStepsSchemaOf(FAULTS);

function inScenario(fields: Fields): Fields | null {
  const before = { atMs: 0, fault: "pause-host", on: "a" };
  const parsed = v.safeParse(SCENARIO_STEPS, [before, { ...fields, atMs: 1 }]);
  if (!parsed.success) return null;
  const { atMs: _atMs, ...step }: Fields = { ...parsed.output[1] };
  return step;
}

/** A suite and a live cluster share this schema. */
function byHand(fields: Fields): Fields | null {
  const parsed = v.safeParse(handFaultSchema, fields);
  return parsed.success ? parsed.output : null;
}

await t.test("each field of each fault arrives in the step, or is refused", async (t) => {
  const refused: string[] = [];
  for (const { name, fields, idleField } of FAULTS) {
    const samples: Fields = { ...SAMPLES, ...OWN_SAMPLES[name] };
    const required = [...REQUIRED, "forMs"].filter((field) => field in fields);
    for (const field of new Set([...Object.keys(fields), "forMs"])) {
      t.ok(field in samples, `${field} has a sample`);
      const given = Object.fromEntries([...required, field].map((one) => [one, samples[one]]));
      const steps = [inScenario, byHand].map((read) => read({ fault: name, ...given }));
      const [planned, manual] = steps;
      if (planned === null) refused.push(`${name} ${field}`);
      else t.same(planned?.[field], samples[field], `${name} ${field}`);
      if (manual === null && planned !== null) refused.push(`${name} ${field}, by hand`);
      else t.same(manual, planned, `${name} ${field}, by hand`);
      if (planned === null) t.ok(idleField?.(given), "for having no effect");
    }
  }
  t.same(refused, [
    "cut-power secondAfterMs",
    "break-disk slowMs",
    "old-disk image, by hand",
    "memory-bitflip forMs",
    "crash-guest forMs",
    "restore-quorum image, by hand",
  ]);
});

await t.test("a field that depends on another is accepted only with it", async (t) => {
  for (const fault of ["cut-power", "damage-disk"]) {
    const on: string = fault === "cut-power" ? "all" : "a";
    t.equal(byHand({ fault, on, secondAfterMs: 300 }), null);
    t.match(byHand({ fault, on, secondAfterMs: 300, forMs: 1 }), { secondAfterMs: 300 });
  }
  const broken = { fault: "break-disk", on: "a" };
  t.equal(inScenario({ ...broken, slowMs: 50 }), null);
  t.equal(inScenario({ ...broken, how: "full", slowMs: 60 }), null);
  t.match(byHand({ ...broken, ...fieldsOfFlags({ slow: 60 }) }), { how: "slow", slowMs: 60 });
});

function planOf(step: object, converge: string) {
  const steps = [{ atMs: 0, fault: "kill-host", on: "active", ...step }];
  const text: string = JSON.stringify({ steps, workload: "short", converge });
  return planRun(parseScenario(text, "kill.json"), { seed: 1, bed: "sim" });
}

await t.test("a scenario restarts a killed host after `forMs`, and only then", async (t) => {
  const timed = await verdictOf(planOf({ forMs: "3s" }, "duplex"));
  t.equal(timed.verdict, "pass");
  const lasting = await verdictOf(planOf({}, "duplex"));
  t.match(
    lasting.checks.find(({ name }) => name === "convergence"),
    { verdict: "fail" },
  );
});

const isAlive = (cluster: Cluster): unknown =>
  cluster.hosts().find(({ host }) => host === "a")?.alive;

await t.test("a suite restarts it after `forMs` or `heal()`, and only then", async (t) => {
  const cluster: Cluster = await startCluster({ bed: "sim", out, seed: 1 });
  t.teardown(() => cluster.close());
  await cluster.load("short");
  await cluster.inject({ fault: "kill-host", on: "a", forMs: "1s" });
  await cluster.run(900);
  t.equal(isAlive(cluster), false);
  await cluster.run(200);
  t.equal(isAlive(cluster), true, "after forMs");
  await cluster.waitFor("redundant");
  const kill = await cluster.inject({ fault: "kill-host", on: "a" });
  await cluster.run(2_000);
  t.equal(isAlive(cluster), false);
  await kill.heal();
  t.equal(isAlive(cluster), true, "after heal()");
  await cluster.waitFor("redundant");
  await cluster.inject({ fault: "kill-host", on: "a" });
  t.match(await cluster.finish("served"), { verdict: "pass" });
  const starts = cluster.events().filter(({ what }) => what === "started");
  t.equal(starts.filter((event) => event["process"] === "a").length, 2, "not at the end");
});

await t.test("a live cluster restarts it too, and takes `forMs` as an option", async (t) => {
  const { topology } = planOf({}, "service");
  const rig = await startSim(topology, { runDir: null, scenario: "live", probePeriodMs: 10 });
  const faults: HandFaults = new HandFaults(rig, { images: [], open: [] }, () => undefined);
  t.teardown(async () => {
    faults.close();
    await rig.teardown();
  });
  const { id } = await faults.inject({ fault: "kill-host", on: "a" }, null);
  t.notOk(rig.alive("a"));
  await faults.heal(id);
  t.ok(rig.alive("a"));
  t.match(await faults.inject({ fault: "kill-host", on: "b", forMs: "3s" }, null), {
    forMs: 3_000,
  });
  await t.rejects(faults.inject({ fault: "crash-guest" }, 500), /crash-guest: .*nothing to heal/);
});
