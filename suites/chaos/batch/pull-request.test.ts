/** What a comparison with the base branch shows, in every format. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { compareWithBaseline } from "../../../chaos/experiments/batch/baseline.ts";
import { prepareReports, writeReports } from "../../../chaos/experiments/batch/reporters.ts";
import { readBaseline } from "../../../chaos/experiments/batch/summary-file.ts";
import { type ClusterOptions, planOf, workloadOfSuite } from "../../../chaos/run/suite/options.ts";
import { conditionsOf } from "../../../chaos/run/verdict/conditions.ts";
import { revisionOf } from "../../../harness/record/project.ts";
import { summarizeResults } from "../../../reports/ci/cases.ts";
import type { RunEntry, RunSummary } from "../../../reports/ci/summary.ts";
import { renderSummary } from "../../../reports/text/results.ts";
import { entry } from "./entries.ts";

const SCREEN = { width: 80, colour: false, isTty: false };

async function compared(before: RunEntry, after: RunEntry): Promise<RunSummary> {
  const base = { commit: "tool", project: { commit: "aaaaaaa1", branch: "main" }, runs: [before] };
  const baseline = await compareWithBaseline([after], base);
  const project = { commit: "bbbbbbb2", branch: "topic" };
  return summarizeResults({ command: "run", commit: "tool", project, runs: [after], baseline });
}

await t.test("a regression is a failed row, with the user's commits", async (t) => {
  const summary = await compared(entry(200), entry(700));
  t.match(
    renderSummary(summary, SCREEN),
    /fail +a\/b +200 → 700 ms[\s\S]*Before: aaaaaaa on main. After: bbbbbbb on topic/,
  );
  for (const [name, row] of [
    ["github", /\| fail \| a.{1,6}b \| 200 → 700 ms[\s\S]*aaaaaaa on main/],
    ["html", /FAIL<\/span><\/td>.*200 → 700 ms[\s\S]*bbbbbbb on topic/],
    ["csv", /a\/b,regression,fail/],
    ["junit", /<failure.*downtime rose/],
    ["tap", /not ok 2 - a\/b, regression/],
    ["history", /"verdict":"fail"/],
  ] as const) {
    const cwd = t.testdir();
    await writeReports(
      summary,
      prepareReports(
        { out: ".", reporter: [{ name, path: name }] },
        { cwd, env: {}, signal: new AbortController().signal },
      ),
    );
    t.ok(row.test(readFileSync(join(cwd, name), "utf8")), name);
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
