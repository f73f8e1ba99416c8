/** A folder as `--workload` gives each of its request files a run of its own. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { readPlan } from "../../../../chaos/uses/ci/given-plan.ts";
import { planBatch } from "../../../../chaos/uses/ci/plan-batch.ts";
import { type RunFlags, readRequest } from "../../../../chaos/uses/ci/run-request.ts";
import { replayCommand } from "../../../../chaos/uses/ci/scenario-runs.ts";
import { encodeSummary } from "../../../../chaos/uses/ci/summary-file.ts";
import { writeDocument } from "../../../../harness/record/writer.ts";
import { summarizeResults } from "../../../../reports/ci/cases.ts";
import { commandHere } from "../../cli/here.ts";
import { entry } from "./entries.ts";

const KILL = "level2/kill-active";
const WRITE = "### write\nPOST {{host}}/\n\n{{id}}\n### read\nGET {{host}}/{{id}}\n";
const FILES = {
  "setup.http": "@host = http://127.0.0.1:1\n",
  "b's [order].http": WRITE,
  "a.rest": WRITE,
  "._a.http": "\0",
  "http-client.env.json": "{}",
};
const NAMES = ["a.rest", "b's [order].http"].map((file) => `${KILL} [workload=${file}]`);

function placeIn(t: Test, requests: Readonly<Record<string, string>> = FILES) {
  const cwd: string = t.testdir({ requests, reference: { ...requests } });
  return { cwd, env: {}, signal: new AbortController().signal, packageRoot: process.cwd() };
}

function read(place: ReturnType<typeof placeIn>, flags: Partial<RunFlags> = {}) {
  return readRequest([KILL], { out: "out", bed: "local", workload: "requests", ...flags }, place);
}

await t.test("each file has the plan that it has alone, under its own name", async (t) => {
  const place = placeIn(t);
  const { scenarios, isSingle } = await read(place);
  t.same([isSingle, ...scenarios.map(({ name }) => name)], [false, ...NAMES]);
  const { vary: _vary, ...plan } = scenarios[0]?.planFor(7) ?? {};
  const alone = await read(place, { workload: "./requests/a.rest" });
  t.strictSame({ ...plan, scenario: KILL }, alone.scenarios[0]?.planFor(7));
  const builtIn = await read(place, { workload: "reference" });
  t.equal(builtIn.scenarios[0]?.name, KILL, "a folder does not hide a built-in workload");
});

await t.test("one file that a scenario cannot take does not skip the others", async (t) => {
  const write = "### write\nPOST http://cluster/\n\n{{id}}\n";
  const place = placeIn(t, {
    "a.http": `${write}### read\nGET http://cluster/\n`,
    "b.http": write,
  });
  const flags = { out: "out", bed: "local", workload: "requests" } as const;
  await t.rejects(readRequest([KILL, "dr/site-loss"], flags, place), /b\.http/);
});

await t.test("a run is repeated with its own file", async (t) => {
  const place = placeIn(t);
  const [, runs] = (await read(place)).scenarios;
  if (runs === undefined) throw new Error("the second file has no runs");
  const plan = runs.planFor(1);
  const command = replayCommand(runs.asked, plan, place.cwd, place.cwd);
  t.match(
    command,
    String.raw`run ${KILL} --seed 1 --bed local --workload './requests/b'\''s [order].http'`,
  );
  writeDocument(join(place.cwd, "plan.json"), plan);
  const flags = { workload: "./requests/b's [order].http", plan: "plan.json" };
  const { scenarios, options } = await read(place, flags);
  t.equal(readPlan("plan.json", scenarios[0] ?? runs, options, place).scenario, NAMES[1]);
});

await t.test("shards divide the files, and --vary repeats each", async (t) => {
  const place = placeIn(t);
  const { scenarios } = await read(place, { shard: { index: 1, count: 2 } });
  const shards = [1, 2].map((index) => {
    const { tasks } = planBatch(scenarios, { first: 1, last: 1 }, { index, count: 2 });
    return tasks.map(({ scenario }) => scenario.name);
  });
  t.same(shards, [[NAMES[0]], [NAMES[1]]]);
  const varied = await read(place, { vary: ["failureTimeout=1s,2s"] });
  t.equal(new Set(varied.scenarios.map(({ name }) => name)).size, 4);
  t.equal(varied.scenarios[1]?.planFor(1).scenario, `${KILL} [failureTimeout=2s, workload=a.rest]`);
});

await t.test("each file takes its own rate from the baseline", async (t) => {
  const place = placeIn(t);
  const plan = (await read(place)).scenarios[0]?.planFor(1);
  const run = entry(1, {
    scenario: NAMES[0] ?? "",
    rate: 3,
    ...(plan?.vary && { vary: plan.vary }),
  });
  const summary = summarizeResults({ command: "run", commit: "", runs: [run] });
  writeFileSync(join(place.cwd, "before.json"), encodeSummary(summary));
  const { scenarios } = await read(place, { baseline: "before.json" });
  const rates = scenarios.map(({ asked }) => asked.baselineRate);
  t.strictSame(rates, [3, undefined]);
});

const RUN = `run ${KILL} --bed local`;
const REFUSALS = [
  [RUN, { "setup.http": "" }, /requests has no request file with a write/],
  [RUN, { ...FILES, "c.http": "POST {{shop}}/" }, /c\.http:1: \{\{shop\}\} is not defined/],
  [RUN, { ...FILES, "\u001b[2J.http": WRITE }, /"\\u001b\[2J\.http" in .* control character/],
  [`${RUN} --keep-cluster`, FILES, /take no folder of requests/],
  [`${RUN} --plan plan.json`, FILES, /take no folder of requests/],
  [`${RUN} --time-limit 1m`, FILES, /take no folder of requests/],
  ["limits", FILES, /is a folder, but one workload file is needed here/],
] as const;

for (const [index, [line, files, message]] of REFUSALS.entries()) {
  await t.test(`refusal ${index + 1} comes before any run: ${line}`, async (t) => {
    const words = [...line.split(" "), "--workload", "./requests"];
    const { status, err } = await commandHere(placeIn(t, files).cwd, ...words);
    t.equal(status, 4);
    t.match(err.replaceAll(/\s+/g, " "), message);
  });
}
