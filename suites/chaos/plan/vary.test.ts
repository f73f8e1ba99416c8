/** `vary` expands a scenario into cells, each planned as the same scenario written out by hand. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import fc from "fast-check";
import t from "tap";
import { type Plan, parsePlan } from "../../../chaos/plan/plan.ts";
import { prepareCells } from "../../../chaos/uses/ci/experiment.ts";
import { planBatch } from "../../../chaos/uses/ci/plan-batch.ts";
import type { RunsAsked, ScenarioRuns } from "../../../chaos/uses/ci/scenario-runs.ts";
import { commandHere } from "../cli/here.ts";
import { ARBITRARY_CASES, scenarioWith } from "../varied-cases.ts";

const cwd = t.testdir();
const PLACE = { cwd, env: {}, signal: new AbortController().signal };
const HANG = "level2/hang-active";
const TWO_STEPS = `steps:
  - { atMs: 0, fault: pause-host, on: standby, forMs: 1s }
  - { atMs: 3s, fault: pause-host, on: active, forMs: 1s }
`;

/** With a queue, this machine need not have a guest's prerequisites. */
function cellsOf(
  name: string,
  vary: string,
  flags: Partial<RunsAsked> = {},
): readonly ScenarioRuns[] {
  const typed = vary === "" ? undefined : vary.split(" ");
  return prepareCells(
    { name, vary: typed, bed: "sim", out: cwd, commit: "abc", queue: true, ...flags },
    PLACE,
  );
}

function plansOf(name: string, vary: string, flags: Partial<RunsAsked> = {}): readonly Plan[] {
  return cellsOf(name, vary, flags).map((cell) => cell.planFor(1));
}

function file(text: string): string {
  writeFileSync(join(cwd, "mine.yaml"), text);
  return "mine.yaml";
}

const valuesOf = (plans: readonly Plan[]): readonly string[] =>
  plans.map(({ vary }) => vary?.settings.map(({ text }) => text).join(" ") ?? "");
const lengthOf = (plan: Plan | undefined): number =>
  Number(Reflect.get(plan?.steps[0] ?? {}, "forMs"));

await t.test("a cell's plan is that of the scenario written out by hand", async (t) => {
  const cases = fc.oneof(...Object.values(ARBITRARY_CASES));
  const property = fc.property(cases, fc.integer({ min: 1, max: 1_000 }), (one, seed) => {
    const [cell] = cellsOf(file(scenarioWith(one, "unset")), `${one.name}=${one.value}`);
    const { vary, ...plan } = cell?.planFor(seed) ?? {};
    const [byHand] = cellsOf(file(scenarioWith(one, "set")), "");
    t.same(
      { ...plan, scenario: vary?.scenario },
      byHand?.planFor(seed),
      `${one.name}=${one.value}`,
    );
  });
  fc.assert(property, { seed: 1, numRuns: 40 });
});

await t.test("several settings give their cross product, in the order given", async (t) => {
  const plans = plansOf(HANG, "failureTimeout=1s,200ms level=3,2");
  t.same(valuesOf(plans), ["1s 3", "1s 2", "200ms 3", "200ms 2"]);
  t.same(
    plans.map(({ topology, level }) => [topology.failureTimeout, level]),
    [
      [1_000, 3],
      [1_000, 2],
      [200, 3],
      [200, 2],
    ],
  );
  const [respelt] = plansOf(HANG, "level=3 topology.failureTimeout=1000");
  t.equal(respelt?.scenario, "level2/hang-active [failureTimeout=1s, level=3]");
  t.equal(respelt?.scenario, plans[0]?.scenario, "the name ignores order and spelling");
  t.same(parsePlan(JSON.stringify(respelt), "plan.json"), respelt);
});

await t.test("a flag replaces the file's values of its setting only", async (t) => {
  const name = file(`steps: [{ atMs: 0, fault: restart-host, on: active }]
vary: { forMs: [1, 2s], level: [2, 3] }`);
  t.same(valuesOf(plansOf(name, "")), ["1s 2", "1s 3", "2s 2", "2s 3"]);
  t.same(valuesOf(plansOf(name, "steps.0.forMs=5s")), ["5s 2", "5s 3"]);
});

await t.test("values are spelt as in the file, and a trailing unit applies to all", async (t) => {
  const name = file(`topology: { rtt: 9ms }\n${TWO_STEPS}`);
  t.same(plansOf(name, "steps.0.forMs=1,2,0.5s").map(lengthOf), [1_000, 2_000, 500]);
  const ranged = plansOf(name, "", { vary: ["steps.0.forMs=7, { from: 9, to: 9 }"] });
  t.same(ranged.map(lengthOf), [7, 9]);
  const distances = plansOf(name, "distance=0,100km");
  t.same(valuesOf(distances), ["0km", "100km"]);
  t.same(
    distances.map(({ topology }) => topology.linkDelayMs),
    [0, 0.735],
    "it replaces rtt",
  );
  t.same(valuesOf(plansOf(name, "rate=50/s,1k/s,120/min")), ["50", "1000", "2"]);
  t.match(plansOf(name, "confirmAfterRestart=true")[0], {
    topology: { confirmAfterRestart: true },
  });
});

await t.test("it varies the options of a guest, a system and a workload", async (t) => {
  const redis = plansOf(HANG, "appendfsync=always,no", { guest: "redis", bed: "local" });
  t.same(
    redis.map(({ topology }) => topology.options),
    [{ appendfsync: "always" }, { appendfsync: "no" }],
  );
  const etcd = plansOf("any/pause-primary", "electionMs=1,4s forMs=3s", {
    system: "etcd",
    bed: "local",
  });
  t.same(
    etcd.map(({ topology }) => topology.options?.["electionMs"]),
    [1_000, 4_000],
  );
  t.same(etcd.map(lengthOf), [3_000, 3_000], "a varied time is not scaled");
  const [bank] = plansOf(HANG, "isolation=read-committed", { guest: "sqlite", workload: "bank" });
  t.same(bank?.workload.spec.options, { isolation: "read-committed" });
  t.same(
    plansOf("any/kill-primary", "level=1,2,3").map(({ topology }) => topology.system),
    ["pool", undefined, undefined],
  );
});

await t.test("a built-in scenario follows a slower failover", async (t) => {
  const [original] = plansOf("level3/hang-active", "");
  const [same, slow] = plansOf("level3/hang-active", "failureTimeout=200ms,4s");
  t.equal(lengthOf(same), lengthOf(original));
  t.same(same?.expect, original?.expect);
  t.equal(lengthOf(slow), lengthOf(original) + 3_800);
  t.same(slow?.expect, { ...original?.expect, interruptionMaxMs: { sim: 4_100, local: 4_400 } });
  t.equal(slow?.workload.spec.timeoutMs, 5_800);
  t.equal(plansOf(HANG, "failureTimeout=4s", { maxDowntime: 500 })[0]?.gates?.maxDowntimeMs, 500);
  t.ok(lengthOf(plansOf(HANG, "distance=3000mi")[0]) > lengthOf(original));
  t.equal(lengthOf(plansOf(file(TWO_STEPS), "failureTimeout=4s")[0]), 1_000, "a file does not");
  const [ranged] = plansOf(HANG, "", { vary: ["failureTimeout=2s", "forMs={ from: 1s, to: 1s }"] });
  t.equal(lengthOf(ranged), 1_000, "a varied range is not lengthened");
  t.throws(() => plansOf("level2/kill-active", "resyncKBps=1000,50000"), /a host that returns/);
  const [short] = plansOf(HANG, "forMs=50ms");
  t.same([short?.expect, short?.vary?.adapted], [{}, ["expectations"]]);
  t.same(short?.checks, plansOf(HANG, "")[0]?.checks);
});

await t.test("real cells take turns, and each shard has runs of every cell", async (t) => {
  const order = (bed: "sim" | "local", shard?: { index: number; count: number }): string =>
    planBatch(cellsOf(HANG, "rtt=1,2ms", { bed }), { first: 1, last: 4 }, shard)
      .tasks.map(({ scenario, seed }) => `${scenario.asked.cell?.[0]?.shown.value}:${seed}`)
      .join(" ");
  t.equal(order("local"), "1:1 2:1 2:2 1:2 1:3 2:3 2:4 1:4");
  t.equal(order("local", { index: 1, count: 2 }), "1:1 2:1 1:3 2:3");
  t.equal(order("sim"), "1:1 1:2 1:3 1:4 2:1 2:2 2:3 2:4");
});

await t.test("a setting may be idle in some cells, and such a cell can be replayed", async (t) => {
  t.equal(cellsOf(HANG, "release=received,compared level=2,3").length, 4);
  t.equal(cellsOf(HANG, "release=compared level=2").length, 1);
});

const TEN = "=1,2,3,4,5,6,7,8,9,10";
const MILLION = ["forMs", "rate", "rtt", "count", "stallMs", "bootDelayMs"].map(
  (name) => `--vary ${name}${TEN}`,
);

const REFUSED: readonly (readonly [words: string, said: RegExp, text?: string])[] = [
  [`${HANG} ${MILLION.join(" ")}`, /give 1,000,000 cells/],
  [`${HANG} --vary failureTimeout=1s,100ms`, /with failureTimeout=100ms: .*at least 200ms/],
  [`${HANG} --vary failuretimeout=1s`, /no setting failuretimeout; did you mean "failureTimeout"/],
  [`${HANG} --vary latencyMs=1,2`, /has no setting latencyMs/],
  [`${HANG} --vary steps.1.forMs=1s`, /Use steps.0.forMs/],
  [`${HANG} --vary constructor.name=x`, /has no setting/],
  [`${HANG} --vary release=received,compared`, /release has no effect .* needs Level 3/],
  [`${HANG} --vary routeFactor=2`, /routeFactor has no effect/],
  [`${HANG} --vary distance=0mi --vary routeFactor=1,2`, /all of its values give the same runs/],
  [`${HANG} --vary thinkMs=5,50 --rate 100`, /thinkMs has no effect/],
  ["level2/vm-crash --vary forMs=1s,2s", /has nothing to heal/],
  ["level3/hang-active --vary level=2,3", /needs Level 3.* Use level2\/hang-active/],
  [`${HANG} --vary rate=10,20 --rate 5`, /--rate sets rate, which is varied/],
  [`${HANG} --vary level=2 --vary level=3`, /level is given twice/],
  [`${HANG} --vary forMs=1s,1000ms`, /has the value 1s twice/],
  [`${HANG} --vary forMs=200ms,500,1s`, /the unit of forMs=500 is unclear/],
  [`${HANG} --vary rate=1,000`, /Write 1000/],
  [`${HANG} --vary forMs=`, /has no value/],
  [`${HANG} --vary forMs=1s,,2s`, /are not a list/],
  [`${HANG} --vary forMs`, /name=values/],
  [`${HANG} --vary level=2,3 --time-limit 1m`, /one value of each varied setting/],
  [`${HANG} --vary level=3 --plan plan.json`, /Leave --vary out/],
  ["swarm/everything --vary distance=1,2mi", /draws its settings and steps from the seed/],
  ["mine.yaml --vary forMs=1s,2s", /ambiguous.* steps.0.forMs or steps.1.forMs/, TWO_STEPS],
  ["mine.yaml", /mine.yaml:4:\d+: vary: must map names to values/, `${TWO_STEPS}vary: [level]`],
  ["mine.yaml", /rename `matrix` to `vary`/, `${TWO_STEPS}matrix: { level: [2, 3] }`],
  ["mine.yaml", /`vary: { lease: \[1s, 2s\] }`/, `${TWO_STEPS}topology: { lease: [1s, 2s] }`],
  [`${HANG} --distance 0,100mi`, /Did you mean `--vary distance=0,100mi`/],
  [`${HANG} --failure-timeout=1s --level 2,3`, /`--vary failureTimeout=1s --vary level=2,3`/],
  [`${HANG} --client-timeout 1s,2s`, /`--vary timeoutMs=1s,2s`/],
  [`${HANG} --option failureTimeout=1s`, /`--vary failureTimeout=1s`/],
  [`${HANG} --repeat 5`, /`--runs 5`/],
];

await t.test("mistakes are refused before the first run, with what was meant", async (t) => {
  for (const [words, said, text] of REFUSED) {
    if (text !== undefined) file(text);
    const { status, err } = await commandHere(cwd, "run", "--bed", "sim", ...words.split(" "));
    t.equal(status, 4, words);
    t.match(err.replaceAll(/\s+/g, " "), said);
    t.notMatch(err, /starting \d/);
  }
  t.notMatch((await commandHere(cwd, "run", "no-such", "--level", "3")).err, "--vary");
});
