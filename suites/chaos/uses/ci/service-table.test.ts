/**
 * The service table tests a user's compose file. Each cell is one run of one fault on one service,
 * and a stack is the file's running services. These tests use scripted outcomes to check when cells
 * share a stack, the table's verdict, and how it is drawn.
 */
import { join } from "node:path";
import t from "tap";
import type { Plan } from "../../../../chaos/plan/plan.ts";
import type { Task } from "../../../../chaos/uses/ci/plan-batch.ts";
import type { ScenarioRuns } from "../../../../chaos/uses/ci/scenario-runs.ts";
import { runTable } from "../../../../chaos/uses/ci/table/run-table.ts";
import { summarizeResults } from "../../../../reports/ci/cases.ts";
import { renderJunit } from "../../../../reports/ci/junit.ts";
import type { RunSummary } from "../../../../reports/ci/summary.ts";
import { renderReport } from "../../../../reports/html/report.ts";
import { renderSummary } from "../../../../reports/text/results.ts";
import { type Outcome, verdictOf } from "./cell-outcomes.ts";

const SCREEN = { width: 80, colour: false, isTty: false, program: "faultline" };
const RUNS = t.testdir();

/**
 * Runs a table. Each cell returns its listed outcomes, one per attempt. In the log, `+` is the
 * start of a fresh stack and `-` is its removal.
 */
async function run(cells: Record<string, Outcome[]>, workload = "http://app/", options = {}) {
  const log: string[] = [];
  const periods: (number | undefined)[] = [];
  const teardown = async (): Promise<readonly string[]> => {
    log.push("-");
    return [];
  };
  const tasks = Object.entries(cells).map(([name, outcomes]): Task => {
    const scenario: ScenarioRuns = {
      ...{ name, title: name, bed: "containers", asked: { name, out: "", commit: "c" } },
      planFor: () => ({ topology: {}, workload: { name: workload, choosesRate: true } }) as Plan,
      async run(plan, _progress, { spare = { parked: null } } = {}) {
        periods.push(plan.workload.probePeriodMs);
        log.push(spare.parked === null ? `+${name}` : name);
        spare.parked = { finished: [], teardown };
        const verdict = verdictOf(name, outcomes.shift() ?? "broken");
        return {
          verdict,
          folder: join(RUNS, "one"),
          isInterrupted: false,
          covered: { us: 0, steps: 0, marks: {} },
        };
      },
    };
    return { scenario, seed: 1 };
  });
  const [signal, ignore] = [new AbortController().signal, () => undefined];
  const table = await runTable(tasks, {
    cwd: "",
    env: {},
    signal,
    onResult: ignore,
    progress: ignore,
    ...options,
  });
  return {
    log: log.join(" "),
    periods,
    ...summarizeResults({ command: "run", commit: "c", ...table }),
  };
}

await t.test("cells share a stack until one does not pass", async (t) => {
  const copy = (): Record<string, Outcome[]> => ({
    "crash/a": ["pass"],
    "cut/a": ["idle"],
    "crash/b": ["lost", "lost"],
    "cut/b": ["down"],
  });
  t.match(await run(copy()), {
    log: /^\+crash\/a cut\/a crash\/b - \+crash\/b - \+cut\/b -$/,
    counts: { pass: 1, skipped: 1, fail: 2 },
  });
  const own = await run(copy(), "reference");
  t.equal(own.log, "+crash/a - +cut/a - +crash/b - +cut/b -", "unless the workload reuses keys");
});

await t.test("with one job, cells run in the order in which they were named", async (t) => {
  const options = { jobs: 1, named: ["cut/a", "crash/a"] };
  const { log } = await run({ "crash/a": ["pass"], "cut/a": ["pass"] }, undefined, options);
  t.equal(log, "+cut/a crash/a -");
});

await t.test("a loss that the repeat does not show stays in its cell", async (t) => {
  for (const repeat of ["pass", "down"] as const) {
    const summary = await run({ "crash/a": ["pass"], "cut/a": ["lost", repeat] });
    t.match(summary, { verdict: "fail", counts: { pass: 1, fail: 1 } });
    const text = renderSummary(summary, SCREEN);
    t.match(text, /^FAIL {2}cut\/a: 270 acknowledged writes lost \(intermittent\)\n/);
    t.match(text, /before it: crash\/a\.[\s\S]*run crash\/a cut\/a --jobs 1 /);
    t.match(text, /\na +- +pass +- +FAIL +-\n +intermittent\n[\s\S]*\n lost +- +270\n/);
    t.match(text, /FAIL {2}1 passed, 1 failed\n$/);
    t.match(renderReport(summary.runs), ">intermittent</small>");
  }
  const twice = await run({ "crash/a": ["pass"], "cut/a": ["lost", "lost"] });
  t.notMatch(renderSummary(twice, SCREEN), "intermittent");
});

await t.test("writes that no longer appear are not called lost", async (t) => {
  const text = renderSummary(await run({ "crash/a": ["stalled"] }), SCREEN);
  t.match(
    text,
    /^FAIL {2}crash\/a: 270 acknowledged writes missing, and new ones no longer appear/,
  );
});

await t.test("an application whose read keeps failing did not recover", async (t) => {
  const text = renderSummary(await run({ "full/a": ["unread"] }), SCREEN);
  t.match(text, /^FAIL {2}full\/a: did not recover\n.*reads: the read still fails/);
});

await t.test("a cell that broke on a used stack keeps the table from passing", async (t) => {
  const summary = await run({ "crash/a": ["pass"], "cut/a": ["broken", "pass"] });
  t.match(summary, { verdict: "unknown", counts: { pass: 2, unknown: 0 } });
  t.match(summary.problems, [/^cut\/a was broken on a stack that had been through crash\/a/]);
});

await t.test("a cell that the machine disturbed is repeated once", async (t) => {
  t.match(await run({ "crash/a": ["starved", "pass"], "cut/a": ["unproven", "pass"] }), {
    log: /^\+crash\/a - \+crash\/a cut\/a - \+cut\/a -$/,
    verdict: "pass",
  });
  const twice = await run({ "crash/a": ["starved", "starved", "pass"], "cut/a": ["pass"] });
  t.match(twice, { verdict: "unknown", counts: { pass: 1, unknown: 1 } });
  t.match(await run({ "crash/a": ["starved", "down"], "cut/a": ["pass"] }), { verdict: "fail" });
});

await t.test("a table stops at a fresh stack without a healthy baseline", async (t) => {
  t.match(await run({ "crash/a": ["cold"], "cut/a": ["pass"] }), {
    log: /^\+crash\/a -$/,
    verdict: "unknown",
    problems: [/stopped after 1 of 2 runs, because .* no healthy baseline/],
  });
});

await t.test("later cells reuse the rate that the first one chose", async (t) => {
  const summary = await run({ "crash/a": ["pass"], "cut/a": ["pass"] });
  t.same(summary.periods, [undefined, 250]);
  t.match(renderSummary(summary, SCREEN), /Load: 4 requests a second/);
});

await t.test("a cell at another rate is named", async (t) => {
  const summary = await run({ "power/a": ["pass"], "crash/a": ["pass"], "cut/a": ["pass"] });
  const runs = summary.runs.map((each) =>
    each.verdict.scenario === "power/a" ? { ...each, verdict: { ...each.verdict, rate: 2 } } : each,
  );
  t.match(renderSummary({ ...summary, runs }, SCREEN), "Load: 4 requests a second; 2 in power/a.");
});

await t.test("a stack that does not start is tried once", async (t) => {
  const summary = await run({ "crash/a": ["broken"], "cut/a": ["broken"] });
  t.match(summary, {
    log: /^\+crash\/a -$/,
    verdict: "broken",
    problems: [/stopped after 1 of 2/],
  });
});

await t.test("a table passes with an idle service, but not with only idle ones", async (t) => {
  const some = await run({ "crash/db": ["pass"], "crash/cron": ["idle"] });
  t.equal(some.verdict, "pass");
  t.match(renderSummary(some, SCREEN), /depends on it: cron\.[\s\S]*Exercised crash-host, /);
  t.match(renderJunit(some), '<skipped message="exercised: not exercised"/>');
  const none = await run({ "crash/db": ["idle"], "crash/cron": ["idle"] });
  t.match(none, { verdict: "unknown", counts: { unknown: 2 } });
});

await t.test("findings come first, worst first, and the table fits 80 columns", async (t) => {
  const long = "a-service-with-a-rather-long-name";
  const summary = await run({
    "crash/db": ["down"],
    "cut/db": ["lost"],
    [`delay/${long}`]: ["idle"],
  });
  const text = renderSummary(summary, SCREEN);
  t.match(text, /^FAIL {2}cut\/db: 270 acknowledged writes lost\n.*\n.*faultline run cut\/db /);
  t.match(text, /\nFAIL {2}crash\/db: did not recover\n[\s\S]*\nservice +restart +crash/);
  t.match(text, /\n failed +1,118 × 502 +1,118 × 502\n/);
  t.equal(Math.max(...text.split("\n").map(({ length }) => length)), 80);
  const page = renderReport(summary.runs);
  t.match(page, /Services against faults[\s\S]*270 acknowledged writes lost[\s\S]*Who called whom/);
  t.notMatch(page, "<db>");
});

await t.test("a figure that is wider than its column continues below", async (t) => {
  const summary = JSON.stringify(await run({ "crash/db": ["pass"] }));
  const wide = JSON.parse(summary.replaceAll('"502"', '"not sent"')) as RunSummary;
  const text = renderSummary(wide, SCREEN);
  t.match(text, /\n failed +1,118 not\n +sent\n/);
});

await t.test("a cell without its disks is not run, and the others decide", async (t) => {
  const summary = await run({ "crash/db": ["pass"], "power/db": ["no disk"] });
  t.match(summary, { verdict: "pass", counts: { pass: 1, skipped: 1, broken: 0 } });
  const text = renderSummary(summary, SCREEN);
  t.match(text, /\nservice +replace +reboot +power +full\ndb +- +- +not run +-\n/);
  t.match(text, "Not run (power/db): no engine. Use sudo.");
  const skipped = [{ scenario: "power/db", why: `no root. Run \`sudo${" word".repeat(20)}\`` }];
  for (const runs of [summary.runs, []])
    t.match(renderSummary({ ...summary, runs, skipped }, SCREEN), /\n +sudo( word)+ \\\n +word/);
  t.equal((await run({ "power/db": ["no disk"] })).verdict, "unknown", "unless it is the only one");
});

await t.test("a crash that recovers is a finding in a cell that passes", async (t) => {
  const summary = await run({ "crash/db": ["crashed"] });
  t.equal(summary.verdict, "pass");
  const text = renderSummary(summary, SCREEN);
  t.match(text, /^FINDING {2}crash\/db: app crashed 2 times with status 1, and recovered\n/);
  t.match(text, /\| Error: <gone>\n[\s\S]*\n crashed +app\n/);
  t.match(renderReport(summary.runs), /Error: &#?\w+;gone&#?\w+;/);
});
