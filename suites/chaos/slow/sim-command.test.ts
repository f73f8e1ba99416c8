/**
 * `faultline sim` runs a campaign: one random fault plan per seed. It prints its totals, stops at a
 * failure, can be interrupted and resumed, and lists the coverage points (rare branches, `marks`)
 * that it missed. suites/tools/mutants tests campaigns that fail on deliberate bugs. The profile
 * `calm` generates plans without faults.
 */
import { existsSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import t from "tap";
import { readCampaign } from "../../../harness/record/campaign-file.ts";
import type { CampaignSummary } from "../../../reports/model/campaign.ts";
import { eventually } from "../../e2e/local/echo.ts";
import { HUNG_AFTER_MS } from "../../support/hung.ts";
import { fullSizeTest } from "../../support/size.ts";

const BIN = join(process.cwd(), "harness/cli/bin.js");
const cwd = realpathSync(mkdtempSync(join(tmpdir(), "faultline-sim-")));
t.teardown(() => rmSync(cwd, { recursive: true, force: true }));

function sim(...args: readonly string[]) {
  const { NODE_OPTIONS: _hooks, ...env } = process.env;
  return execa(process.execPath, [BIN, "sim", ...args], {
    cwd,
    env,
    extendEnv: false,
    reject: false,
    stdin: "ignore",
    timeout: HUNG_AFTER_MS,
  });
}

/** Parses the output of `--json`. The program wrote it, so it is not validated. */
const summaryIn = (stdout: string): CampaignSummary => JSON.parse(stdout) as CampaignSummary;

await t.test("passing seeds print totals and leave no run folder", async (t) => {
  const { exitCode, stdout, stderr } = await sim("--seeds", "1..2", "swarm/power");
  t.equal(exitCode, 0, stderr);
  t.match(stdout, /^PASS {2}swarm\/power, bed sim, level 2: 2 of 2 seeds\n/);
  t.match(stdout, /seeds\/s with \d+ threads; [\d.]+ × real time/);
  t.match(stdout, /marks +\d+ of \d+ rare branches reached/);
  t.ok(
    stdout.split("\n").every((line) => line.length <= 80),
    "80 columns",
  );
  t.notOk(existsSync(join(cwd, ".faultline/runs")), "no run folder");
});

await fullSizeTest("one and two threads give equal coverage; --json is one document", async (t) => {
  const of = async (jobs: string): Promise<CampaignSummary> => {
    const { stdout } = await sim("--seeds", "1..2", "swarm/network", "--jobs", jobs, "--json");
    return summaryIn(stdout);
  };
  const [one, two] = [await of("1"), await of("2")];
  t.same(one.marks, two.marks);
  t.match(one, {
    seeds: 2,
    next: 3,
    verdict: "pass",
    failures: { length: 0 },
    broken: { length: 0 },
    speed: { jobs: 1 },
  });
  t.ok(one.marksMissed.length > 0 && (one.marks["peer-suspected"] ?? 0) > 0);
  t.equal(one.speed.simulatedHours, two.speed.simulatedHours);
});

await t.test("--require-marks makes missed coverage points an unknown verdict", async (t) => {
  const { exitCode, stdout } = await sim("--seeds", "1..1", "swarm/calm", "--require-marks");
  t.equal(exitCode, 2);
  t.match(stdout, /^UNKNOWN[\s\S]*missed +alone-by-policy/);
});

await t.test("a stopped campaign resumes where it was", async (t) => {
  const args = ["--seeds", "1..400", "swarm/calm", "--jobs", "1"];
  const run = sim(...args);
  const file = join(cwd, ".faultline/sim/calm-1-400.json");
  // It is saved while it runs, at first perhaps before any seed has finished.
  const isBegun = (): boolean => existsSync(file) && (readCampaign(file)?.done ?? 0) > 0;
  t.ok(await eventually(isBegun, HUNG_AFTER_MS), "it is saved while it runs");
  run.kill("SIGINT");
  const { exitCode, stdout } = await run;
  t.equal(exitCode, 130);
  t.match(stdout, /^UNKNOWN/, "an interrupted campaign has not passed");
  const stopped = readCampaign(file);
  if (stopped === null) throw new Error(`${file} holds no campaign`);
  t.ok(stopped.done > 0 && stopped.done < 400, `${stopped.done} seeds are through`);
  const nearly = { ...stopped, done: 398, next: 399, early: [] };
  writeFileSync(file, JSON.stringify(nearly));
  const resumed = await sim(...args, "--resume", "--json");
  t.equal(resumed.exitCode, 0, resumed.stderr);
  const summary = summaryIn(resumed.stdout);
  t.equal(summary.seeds, 400, "two more seeds, and those before");
  t.ok(summary.speed.simulatedHours >= Math.floor(stopped.simulatedUs / 360e6) / 10);
  writeFileSync(file, JSON.stringify({ ...nearly, commit: "another" }));
  const other = await sim(...args, "--resume");
  t.equal(other.exitCode, 4);
  t.match(other.stderr, /is of commit another[\s\S]*hint: Leave --resume out/);
  writeFileSync(file, JSON.stringify(nearly).slice(0, 40));
  t.match((await sim(...args, "--resume")).stderr, /there is no campaign to resume/);
});

await t.test("an unknown profile is a usage error", async (t) => {
  const { exitCode, stderr } = await sim("--seeds", "1..2", "swarm/chaos");
  t.equal(exitCode, 4);
  t.match(stderr, /swarm\/chaos/);
  t.equal((await sim()).exitCode, 4);
});
