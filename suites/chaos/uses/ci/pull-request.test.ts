/** What a comparison with the base branch shows, in every format. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { planRun } from "../../../../chaos/plan/plan.ts";
import { scenarioFrom } from "../../../../chaos/plan/scenario.ts";
import { conditionsOf } from "../../../../chaos/run/identity.ts";
import {
  type ClusterOptions,
  planOf,
  workloadOfSuite,
} from "../../../../chaos/run/suite/options.ts";
import { compareWithBaseline } from "../../../../chaos/uses/ci/baseline.ts";
import type { ReporterChoice } from "../../../../chaos/uses/ci/reporter-names.ts";
import { prepareReports, writeReports } from "../../../../chaos/uses/ci/reporters.ts";
import { readBaseline } from "../../../../chaos/uses/ci/summary-file.ts";
import { revisionOf } from "../../../../harness/record/project.ts";
import { summarizeResults } from "../../../../reports/ci/cases.ts";
import type { RunEntry, RunSummary } from "../../../../reports/ci/summary.ts";
import { pointOf } from "../../../../reports/history/builds.ts";
import { changesIn } from "../../../../reports/history/changes.ts";
import { trendsOf } from "../../../../reports/history/trends.ts";
import { renderSummary } from "../../../../reports/text/results.ts";
import { commandHere } from "../../cli/here.ts";
import { entry } from "./entries.ts";

const SCREEN = { width: 80, colour: false, isTty: false };

async function compared(before: RunEntry, after: RunEntry): Promise<RunSummary> {
  const base = { commit: "tool", project: { commit: "aaaaaaa1", branch: "main" }, runs: [before] };
  const baseline = await compareWithBaseline([after], base);
  const project = { commit: "bbbbbbb2", branch: "topic" };
  return summarizeResults({ command: "run", commit: "tool", project, runs: [after], baseline });
}

async function reportOf(
  summary: RunSummary,
  name: ReporterChoice["name"],
  cwd: string,
): Promise<string> {
  const place = { cwd, env: {}, signal: new AbortController().signal };
  await writeReports(
    summary,
    prepareReports({ out: ".", reporter: [{ name, path: name }] }, place),
  );
  return readFileSync(join(cwd, name), "utf8");
}

await t.test("a regression is a failed row, with the user's commits", async (t) => {
  const summary = await compared(entry(200), entry(700));
  t.match(
    renderSummary(summary, SCREEN),
    /fail +a\/b +200 → 700 ms[\s\S]*Before: aaaaaaa on main. After: bbbbbbb on topic/,
  );
  for (const [name, row] of [
    ["github", /\| fail \| a.{1,6}b \| 200 → 700 ms[\s\S]*aaaaaaa on main/],
    ["html", /FAIL<\/span><\/a><\/td>.*200 → 700 ms[\s\S]*bbbbbbb on topic/],
    ["csv", /a\/b,regression,fail/],
    ["junit", /<failure.*downtime rose/],
    ["tap", /not ok 2 - a\/b, regression/],
    ["history", /"verdict":"fail"/],
  ] as const) {
    t.ok(row.test(await reportOf(summary, name, t.testdir())), name);
  }
});

await t.test("only like is compared with like", async (t) => {
  const runOf = (ms: number, options: ClusterOptions): RunEntry => {
    const plan = planOf({ bed: "sim", ...options });
    return entry(ms, {
      conditions: conditionsOf({ ...plan, workload: workloadOfSuite(plan, options) }),
    });
  };
  for (const options of [
    { guest: "sqlite" },
    { distance: "80km" },
    { failureTimeout: "450ms" },
    { workload: "bulky" },
    { load: { rate: 50 } },
  ]) {
    const { baseline } = await compared(runOf(200, {}), runOf(700, options));
    t.match(baseline, {
      regressions: { length: 0 },
      changes: [{ notCompared: /conditions changed/ }],
    });
  }
  t.equal((await compared(runOf(200, { seed: 1 }), runOf(700, { seed: 2 }))).verdict, "fail");
});

await t.test("other steps make another series, and another seed does not", async (t) => {
  const runOf = (ms: number, forMs: unknown, seed = 1): RunEntry => {
    const steps = [{ fault: "kill-host", on: "active", atMs: 100 * seed, forMs }];
    const plan = planRun(scenarioFrom("a/b", { steps }), { seed, bed: "sim" });
    return entry(ms, { conditions: conditionsOf(plan) });
  };
  const range = { from: 100, to: 900 };
  const short = runOf(200, range);
  t.same(runOf(200, range, 2).verdict.conditions, short.verdict.conditions);
  t.equal(short.verdict.conditions?.["steps"], "#b63c1b", "stored series depend on this digest");
  t.equal((await compared(short, runOf(700, range))).verdict, "fail");
  t.match((await compared(short, runOf(700, 3_000))).baseline, {
    regressions: { length: 0 },
    changes: [{ notCompared: /conditions changed \(steps #/ }],
  });

  const { steps: _steps, ...conditions } = short.verdict.conditions ?? {};
  const stored = entry(200, { conditions });
  t.equal((await compared(stored, runOf(700, range))).verdict, "fail", "stored without steps");
  const builds = [stored, short, runOf(700, 3_000)].map((run, day) => ({
    date: `2026-01-0${day + 1}T00:00:00.000Z`,
    project: { commit: `c${day}`, branch: "main" },
    runs: [pointOf(run)],
  }));
  const trends = trendsOf(builds);
  t.same(new Set(trends.map((trend) => trend.builds.length)), new Set([1, 2]));
  t.match(changesIn(trends), { length: 1, 0: { text: /^New conditions: steps #/ } });
});

await t.test("a cell's steps follow the compose file, so they start no series", async (t) => {
  const plan = { ...planOf({ bed: "sim" }), scenario: "restart/db", stepsDigest: "abcdef" };
  t.equal(conditionsOf(plan)["steps"], "#abcdef");
  t.equal(conditionsOf({ ...plan, bed: "containers" })["steps"], undefined);
});

await t.test("a pull request that repairs a failing base passes, and says so", async (t) => {
  const red = entry(200, { verdict: "fail" });
  t.match(
    renderSummary(await compared(red, entry(700)), SCREEN),
    /pass +a\/b +200 → 700 ms[\s\S]*Repaired since the baseline: a\/b\.[\s\S]*PASS/,
  );
  const threw = { group: "a.mjs", name: "whole file", status: "fail", why: [] } as const;
  const fixed = { ...entry(200), test: { file: "a.mjs", name: "", nth: 1, steps: null } };
  t.same((await compareWithBaseline([fixed], { commit: "", runs: [], tests: [threw] })).repaired, [
    "a/b",
  ]);
  const stillRed = await compared(red, red);
  t.same([stillRed.verdict, stillRed.baseline?.repaired], ["fail", undefined]);
  t.equal((await compared(red, entry(700, { scenario: "c/d" }))).verdict, "unknown");
});

await t.test("the page counts a regression once, and its runs as passed", async (t) => {
  const runsOf = (ms: number): readonly RunEntry[] => [1, 2, 3].map((seed) => entry(ms, { seed }));
  const runs = runsOf(700);
  const baseline = await compareWithBaseline(runs, { commit: "tool", runs: runsOf(200) });
  const summary = summarizeResults({ command: "run", commit: "tool", runs, baseline });
  t.match(renderSummary(summary, SCREEN), "3 passed, 1 slower");
  const page = await reportOf(summary, "html", t.testdir());
  t.ok(page.includes("1 case ran slower than the baseline"));
  const [list = ""] = /<section aria-label="Runs">.*?<\/section>/s.exec(page) ?? [];
  t.same(list.match(/(?<=class="badge )\w+/g), ["pass", "pass", "pass"]);
});

await t.test("a median does not hide the seed that did not recover", async (t) => {
  const before = [1, 2, 3].map((seed) => entry(200, { seed }));
  const runs = before.with(2, entry(null, { seed: 3, verdict: "fail" }));
  const baseline = await compareWithBaseline(runs, { commit: "tool", runs: before });
  const summary = summarizeResults({ command: "run", commit: "tool", runs, baseline });
  t.match(renderSummary(summary, SCREEN), /fail +a\/b +2\/3 +[a-z][\s\S]*200 → 200 ms/);
  t.notMatch(renderSummary(await compared(entry(200), entry(200)), SCREEN), "1/1");
});

await t.test("a later report agrees with the job", async (t) => {
  const cwd = t.testdir();
  await commandHere(cwd, ..."run smoke/crash-level3 --bed sim --seed 1 --out results".split(" "));
  const { runs } = readBaseline("results", cwd);
  const project = { commit: "bbbbbbb2", branch: "topic" };
  const pageWith = async (folder: string, results: Partial<RunSummary>): Promise<string> => {
    const published = { date: new Date().toISOString(), project, ...results };
    const summary = summarizeResults({ command: "run", commit: "tool", ...published });
    await reportOf(summary, "tap", join(cwd, folder));
    await commandHere(cwd, "report", "results", "--output", "later.html");
    return readFileSync(join(cwd, "later.html"), "utf8");
  };
  const baseline = await compareWithBaseline(runs, { commit: "tool", runs: [] });
  t.ok((await pageWith("results", { runs, baseline })).includes("no scenario passed both"));

  const tests = [{ group: "threw.mjs", name: "whole file", status: "fail", why: [] }] as const;
  const withTap = { ...project, commit: "bbbbbbb2-dirty" };
  const suite = { command: "suite", tests, project: withTap } as const;
  const ofBase = { ...suite, project: { commit: "aaaaaaa1", branch: "main" } };
  t.notOk((await pageWith("results/base", ofBase)).includes("threw.mjs"), "the baseline's failure");
  t.ok((await pageWith("results/suite", suite)).includes("threw.mjs"), "a suite without a cluster");
});

await t.test("a VM with KVM is not compared with an emulated one", async (t) => {
  const runOf = (ms: number, mount: "kvm" | "tcg"): RunEntry => {
    const guest = { at: 0, source: "harness", what: "guest", mount } as const;
    return entry(ms, { conditions: conditionsOf(planOf({ bed: "sim" }), [guest]) });
  };
  t.match((await compared(runOf(200, "kvm"), runOf(700, "tcg"))).baseline?.changes, [
    { notCompared: "accelerator kvm" },
  ]);
  t.equal((await compared(runOf(200, "tcg"), runOf(700, "tcg"))).verdict, "fail");
});

await t.test("conditions hold no folder and no secret", async (t) => {
  const plan = planOf({ bed: "sim" });
  const topology = { ...plan.topology, guest: "/hidden/app.yaml", options: { password: "hidden" } };
  const workload = { ...plan.workload, name: "http://me:hidden@app/?token=hidden" };
  t.notMatch(JSON.stringify(conditionsOf({ ...plan, topology, workload })), "hidden");
});

await t.test("a folder without a summary is said, and passes", async (t) => {
  const cwd = t.testdir({ base: {} });
  const runs = [entry(200)];
  const baseline = await compareWithBaseline(runs, readBaseline("base", cwd));
  const summary = summarizeResults({ command: "run", commit: "tool", runs, baseline });
  t.match(renderSummary(summary, SCREEN), /No baseline: base has no summary[\s\S]*PASS/);
  t.throws(() => readBaseline("typo", cwd), /no such file/);
});

await t.test("a pull request is named by its head, not by GitHub's merge commit", async (t) => {
  const cwd = t.testdir({ "event.json": '{"pull_request":{"head":{"sha":"mine"}}}' });
  const env = {
    GITHUB_SHA: "merge",
    GITHUB_HEAD_REF: "topic",
    GITHUB_EVENT_NAME: "pull_request",
    GITHUB_EVENT_PATH: join(cwd, "event.json"),
  };
  t.same(revisionOf({ cwd: join(cwd, "absent"), env }), { commit: "mine", branch: "topic" });
});
