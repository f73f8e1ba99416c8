/** The cells of an experiment are ordinary runs: their figures, shards, baselines and replays. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import fc from "fast-check";
import t from "tap";
import { readValues } from "../../../chaos/plan/vary/values.ts";
import type { VerdictDocument } from "../../../harness/record/types.ts";
import type { RunSummary } from "../../../reports/ci/summary.ts";
import { figuresOf } from "../../../reports/model/figures.ts";
import { sized } from "../../support/size.ts";
import { commandHere, type Ended } from "../cli/here.ts";
import { ARBITRARY_CASES, scenarioWith } from "../varied-cases.ts";

const cwd = t.testdir();
const faultline = (words: string): Promise<Ended> => commandHere(cwd, ...words.split(" "));
const read = (path: string): string => readFileSync(join(cwd, path), "utf8");

async function verdictOf(text: string, flags: string): Promise<VerdictDocument> {
  writeFileSync(join(cwd, "mine.yaml"), text);
  const { out, err } = await faultline(`run mine.yaml --bed sim --json ${flags}`);
  if (out === "") throw new Error(err);
  return JSON.parse(out) as VerdictDocument;
}

for (const [kind, cases] of Object.entries(ARBITRARY_CASES)) {
  await t.test(`a cell's figures are those of the scenario written by hand: ${kind}`, async (t) => {
    const property = fc.asyncProperty(
      cases,
      fc.integer({ min: 1, max: 999 }),
      async (one, seed) => {
        const varied = `--seed ${seed} --vary ${one.name}=${one.value}`;
        const cell = await verdictOf(scenarioWith(one, "unset"), varied);
        const byHand = await verdictOf(scenarioWith(one, "set"), `--seed ${seed}`);
        const { vary: _vary, ...rest } = cell;
        t.same({ ...rest, scenario: "mine", replay: "" }, { ...byHand, replay: "" }, varied);
        t.ok(Number.isFinite(figuresOf(cell).downtimeMs));
      },
    );
    await fc.assert(property, { seed: 7, numRuns: sized({ small: 1, full: 6 }) });
  });
}

await t.test(
  "a built-in hang outlasts a long timeout, in shards and against a baseline",
  async (t) => {
    const run =
      "run level3/hang-active --bed sim --workload probe --jobs 1 --vary failureTimeout=3.5s,200ms";
    for (const index of [1, 2])
      t.equal((await faultline(`${run} --shard ${index}/2 --out shards`)).status, 0);
    const merged = await faultline("merge shards --out base --reporter csv");
    t.match(merged.out, /^3500ms +1\/1 +35\d\d .*\n200ms +1\/1 +2\d\d /m);
    t.match(read("base/results.csv"), /,failure_timeout_ms\r\n.*,3500\r\n.*,200\r\n$/);
    const again = await faultline(`${run} --baseline base --out next --json`);
    const { verdict, baseline, runs } = JSON.parse(again.out) as RunSummary;
    t.equal(verdict, "pass");
    t.same(
      baseline?.compared,
      runs.map((entry) => entry.verdict.scenario),
    );
    const last = runs[1];
    t.match((await faultline(`replay ${last?.record}`)).out, "identical");
    const words = last?.verdict.replay.replace(/^.*faultline /, "");
    t.same(JSON.parse((await faultline(`${words} --json`)).out), last?.verdict);
    const stored = await faultline(
      `run level3/hang-active --plan ${last?.record}/plan.json --json`,
    );
    t.same((JSON.parse(stored.out) as VerdictDocument).recovery, last?.verdict.recovery);
  },
);

await t.test("a failover is false if only a slow link preceded it", async (t) => {
  const hang = "{ atMs: 0, fault: pause-host, on: active, forMs: 600 }";
  const delay =
    "{ when: { after: recovered, plusMs: 1s }, fault: delay-link, on: all, latencyMs: 300, forMs: 2s }";
  const text = `workload: probe\ncalmMs: 200\nsteps: [${hang}, ${delay}]\nconverge: duplex`;
  const countWith = async (forMs: number, latencyMs: number): Promise<number | null> => {
    const flags = `--seed 1 --vary steps.0.forMs=${forMs} --vary latencyMs=${latencyMs}`;
    return (await verdictOf(text, flags)).falseFailovers;
  };
  t.equal(await countWith(600, 5), 0, "the hang caused its failover");
  t.equal(await countWith(600, 300), 1);
  t.equal(await countWith(50, 300), 1, "a hang that went unnoticed accounts for none");
});

const withStep = (step: string, topology = ""): string =>
  `workload: probe\nload: { rate: 20 }\nconverge: duplex\ntopology: { preferred: a, ${topology} }\nsteps: [{ atMs: 0, ${step} }]`;
const DELAY = "fault: delay-link, on: between-sites";

await t.test("every loss of redundancy counts, for as long as it lasted", async (t) => {
  const cases = [
    [withStep("fault: pause-host, on: active, forMs: 1s"), 1, "pass", 1, 2_000],
    [withStep(`${DELAY}, rateKBps: 50, forMs: 10s`, "distance: 150mi"), 2, "pass", 1, 6],
    [
      withStep("fault: flap-link, on: standby, channels: [alink], upMs: 3s, forMs: 20s"),
      1,
      "fail",
      6,
      9_200,
    ],
    [
      withStep(
        `${DELAY}, latencyMs: 200, jitterMs: 200, forMs: 20s`,
        "distance: 100mi, failureTimeout: 400ms",
      ),
      1,
      "fail",
      2,
      17_500,
    ],
  ] as const;
  for (const [text, seed, verdict, redundancyLosses, ms] of cases) {
    const run = await verdictOf(text, `--seed ${seed} --max-redundancy 3s`);
    t.has(run, { verdict, recovery: [{ redundancyLosses }] });
    const { redundantMs, isPreElected = false } = run.recovery[0] ?? {};
    t.ok(Math.abs(Number(redundantMs) - ms) < 1 + ms / 50, `${redundantMs} ms`);
    t.equal(isPreElected, text.includes("jitterMs"));
  }
});

await t.test("0 is the control, and the table shows the latency under the fault", async (t) => {
  const steps = {
    latencyMs: `${DELAY}, latencyMs: 5, jitterMs: 1`,
    slowMs: "fault: break-disk, on: standby, how: slow",
  };
  for (const [field, step] of Object.entries(steps)) {
    writeFileSync(join(cwd, "mine.yaml"), withStep(`${step}, forMs: 1s`, "distance: 10mi"));
    const { status, out, err } = await faultline(
      `run mine.yaml --bed sim --seed 1 --vary ${field}=0,20`,
    );
    t.equal(status, 0, err);
    t.match(out, /pass +downtime +p99\n.*\n0ms .* \d\.\d\n20ms .* \d\d\n/);
  }
});

await t.test("a value may be a range or a bandwidth", async (t) => {
  t.same(readValues("distance", "0..600mi"), ["0mi", "150mi", "300mi", "450mi", "600mi"]);
  t.same(readValues("rateKBps", "0,1,10Mbit"), ["0", "125", "1250"]);
  t.throws(() => readValues("forMs", "200ms..1s"), /has the range/);
});
