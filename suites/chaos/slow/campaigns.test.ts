/**
 * Campaigns (runs over many seeds) through `run` and `sim`. Both commands share time limits,
 * `--resume` and settings, and refuse flags that they cannot honour. Most tests use `swarm/calm`,
 * the random plan without faults.
 */
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import { runProgram } from "../../../chaos/cli/program.ts";
import type { CampaignSummary } from "../../../reports/model/campaign.ts";
import { HUNG_AFTER_MS } from "../../support/hung.ts";
import { fullSizeTest } from "../../support/size.ts";
import { type Ended, inShell } from "../cli/here.ts";

const cwd = mkdtempSync(join(tmpdir(), "faultline-campaigns-"));
t.teardown(() => rmSync(cwd, { recursive: true, force: true }));
t.setTimeout(HUNG_AFTER_MS);

const KILL = "level2/kill-active --bed sim --workload short --jobs 1";
/** A job queue that need not exist: every command that uses it is refused before it connects. */
const QUEUE = { FAULTLINE_QUEUE: "redis://127.0.0.1:1" };

/** @param stopAt simulates Ctrl-C when the progress output contains this text */
function faultline(line: string, env = {}, stopAt?: string): Promise<Ended> {
  const interruption = new AbortController();
  return inShell(cwd, (shell) => {
    const err = (text: string): void => {
      if (stopAt !== undefined && text.includes(stopAt)) interruption.abort();
      shell.err(text);
    };
    return runProgram(line.split(" "), "0", { ...shell, env, err, signal: interruption.signal });
  });
}

async function campaign(line: string): Promise<CampaignSummary & { status: number }> {
  const { out, status } = await faultline(`${line} --json`);
  return { ...(JSON.parse(out) as CampaignSummary), status };
}

await t.test("run stops at its time limit, and resumes with the next seed", async (t) => {
  const line = `run ${KILL} --time-limit 1ms --out timed`;
  const first = await campaign(line);
  t.match(first, { status: 0, verdict: "pass", isOpenEnded: true, next: first.seeds + 1 });
  const second = await campaign(`${line} --resume`);
  t.same([first.seeds, second.seeds], [1, 2], "each runs one seed, however short its time");
  t.equal(second.next, second.seeds + 1);
  const other = await faultline(`${line} --resume --max-downtime 1ms`);
  t.match(other, { status: 4, err: /no campaign to resume/ }, "other settings do not inherit them");
});

await fullSizeTest("a campaign does not resume after its workload file has changed", async (t) => {
  const source = `export default {
    name: "own",
    generator: () => ({ next: () => ({ f: "get" }) }),
    invoke: (client) => client.read("key"),
    checkers: [{ name: "own", check: () => ({ verdict: "pass", why: "" }) }],
  };`;
  const open = async (text: string, more = ""): Promise<Ended> => {
    writeFileSync(join(cwd, "own.mjs"), text);
    return faultline(`sim swarm/calm --workload ./own.mjs --runs 1 --jobs 1${more}`);
  };
  t.has(await open(source), { status: 0 });
  t.notMatch((await open(source, " --resume")).err, /no campaign to resume/);
  t.match(await open(`${source} // edited`, " --resume"), { status: 4, err: /no campaign to/ });
});

await t.test("a bed that the system lacks is refused before any seed", async (t) => {
  t.match(await faultline("sim --runs 1 --bed containers"), { status: 4, err: /not run in bed/ });
});

await fullSizeTest("an interrupted range resumes, and keeps the failures so far", async (t) => {
  const line = `run ${KILL} --runs 2 --max-downtime 1ms --out range`;
  t.match(await faultline(line, {}, "[1/2]"), { status: 130 });
  const resumed = await campaign(`${line} --resume`);
  t.match(resumed, { status: 1, seeds: 2, failures: [{ seed: 1 }, { seed: 2 }] });
  const records = readdirSync(join(cwd, "range/runs")).filter((name) => name !== "latest");
  t.equal(records.length, 2, "no seed ran twice");
});

await t.test("sim applies a gate, and stops at the first seed that misses it", async (t) => {
  const line = "sim level2/kill-active --workload short --jobs 1 --seeds 1..2 --max-downtime";
  const failures = [{ seed: 1, replay: /--bed sim --workload short --max-downtime 1ms$/ }];
  t.match(await campaign(`${line} 1ms`), { status: 1, seeds: 1, failures });
  t.match(await campaign(`${line} 1m`), { status: 0, seeds: 2 });
});

await t.test("what a campaign cannot honour is refused", async (t) => {
  for (const [line, err] of Object.entries({
    "run level2 --time-limit 1s": /--time-limit needs a single scenario/,
    "run swarm/calm --resume": /--resume needs --seeds, --runs or --time-limit/,
    "run swarm/calm --time-limit 1s --seed 3": /cannot be combined with --seed/,
    "run swarm/calm --time-limit 1m --baseline x": /cannot be combined with --baseline/,
    "run swarm/calm --runs 2 --seeds 1..2": /cannot be used with/,
    "sim --system etcd --runs 1 --require-marks": /count no coverage points/,
    "sim --runs 1 --host-command sh": /for real processes/,
  }))
    t.match(await faultline(line), { status: 4, err }, line);
});

await t.test("FAULTLINE_QUEUE is never silently ignored", async (t) => {
  for (const line of ["sim --runs 1 --rate 50", "run swarm/calm --system etcd --time-limit 1s"])
    t.match(await faultline(line, QUEUE), { status: 4, err: /a queue's workers run/ }, line);
  t.match(await faultline("sim --runs 1 --jobs 1", QUEUE), { status: 4, err: /FAULTLINE_QUEUE/ });
  t.match(await faultline("run nothing", QUEUE), { err: /add --queue to use FAULTLINE_QUEUE/ });
});
