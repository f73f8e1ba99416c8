/** Series of failovers in the simulator, from the command line to the stored record. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { loadScenario, scenarioNames } from "../../../chaos/plan/catalogue.ts";
import { withFailovers } from "../../../chaos/plan/failovers.ts";
import { type Plan, planRun } from "../../../chaos/plan/plan.ts";
import { isFaultStep } from "../../../chaos/plan/steps.ts";
import type { VerdictDocument } from "../../../harness/record/types.ts";
import { downtimeOf, failoverViews } from "../../../reports/model/failovers.ts";
import { sum } from "../../../reports/model/lists.ts";
import { HUNG_AFTER_MS } from "../../support/hung.ts";
import { sampled, sized } from "../../support/size.ts";
import { commandHere } from "../cli/here.ts";
import { passes, verdictOf } from "../passes.ts";
import { checkText, shortPlan } from "./scenario-text.ts";

const options = { timeout: HUNG_AFTER_MS };
t.setTimeout(options.timeout);

const KILL = { atMs: 0, fault: "kill-host", on: "active" };
const cwd = t.testdir();
const faultline = (words: string) => commandHere(cwd, ...words.split(" "));
const flat = (text: string): string => text.replaceAll(/\s+/g, " ");

const planOf = (name: string): Plan => planRun(loadScenario(name), { seed: 1, bed: "sim" });
const seriesOf = (fields: object): Plan => shortPlan({ steps: [KILL], failovers: 3, ...fields });

await t.test("the built-in scenarios of one fault pass as a series", options, async (t) => {
  const names = scenarioNames()
    .filter((name) => loadScenario(name).beds.includes("sim") && name !== "split/without-quorum")
    .filter((name) => planOf(name).steps.length === 1 && planOf(name).steps.every(isFaultStep));
  for (const name of sampled(names, 4)) await passes(t, withFailovers(planOf(name), 3), name);
});

await t.test("a long series has a short result, and replays", options, async (t) => {
  const count = sized({ small: 8, full: 40 });
  const run = `run level2/kill-active --bed sim --seed 1 --workload short --failovers ${count}`;
  const { status, out, err } = await faultline(`${run} --verbose`);
  const folder = ".faultline/runs/latest";
  const stored = readFileSync(join(cwd, folder, "verdict.json"), "utf8");
  const verdict = JSON.parse(stored) as VerdictDocument;
  const views = failoverViews(verdict);
  t.equal(status, 0, "exit status", { out, err });
  t.equal(err.match(/failover \d+ of \d+: kill-host of [ab]/g)?.length, count);
  t.match(flat(out), /failovers \d+ \(downtime \d+ ms to \d+ ms, median .* interrupted .* worth /);
  t.ok(out.split("\n").length < 45, "the result fits on a screen", { out });
  t.ok(verdict.checks.length < 20 && verdict.checks.every(({ why }) => why.length < 400));
  t.ok(
    views.every(({ writes }) => sum(Object.values(writes)) >= 4),
    "several writes each time",
  );
  t.ok(
    views.every(({ target }, index) => target !== views[index - 1]?.target),
    "hosts take turns",
  );
  t.match((await faultline(`replay ${folder}`)).out, "identical");
  const checked = JSON.parse((await faultline(`check ${folder} --json`)).out) as VerdictDocument;
  t.same(checked.failovers, verdict.failovers, "check gives the same figures");
});

await t.test("each downtime is that of a single failover", options, async (t) => {
  const single = await verdictOf(shortPlan({ steps: [KILL] }));
  const singleMs = single.recovery[0]?.measuredMs ?? Number.NaN;
  for (const view of failoverViews(await verdictOf(seriesOf({}))))
    t.ok(Math.abs((downtimeOf(view) ?? 0) - singleMs) < 50, `${downtimeOf(view)} and ${singleMs}`);
});

await t.test("levels are compared, and a batch skips what it cannot repeat", options, async (t) => {
  const flags = "--bed sim --seed 1 --workload short --failovers 2 --jobs 1";
  const varied = await faultline(`run level2/kill-active ${flags} --vary level=2,3`);
  t.equal(varied.status, 0);
  t.match(
    flat(varied.out),
    /level=2\]: failovers 2 .* not stored.*level=3\]: .* acknowledged later/,
  );
  const refused = await faultline(`run level2/cascade ${flags}`);
  t.match(refused, { status: 4, err: /it has 3\s+steps/ });
  t.match(await faultline(`run swarm/everything ${flags}`), { status: 4, err: /random\s+plan/ });
  const batch = await faultline(`run level2/cascade smoke/crash-level2 ${flags}`);
  t.match(flat(batch.out), /Skipped: level2\/cascade: .* it has 3 steps/);
});

await t.test("expectations hold for each failover, and not for their sum", options, async (t) => {
  const textWith = async (expect: object): Promise<string> =>
    checkText(await verdictOf(seriesOf({ expect })), "expectations");
  t.match(await textWith({ boots: 1, alone: 1 }), /^pass: /);
  t.equal(await textWith({ boots: 3 }), "fail: failover 1: 1 boots, expected 3");
  // Only the last host stays down.
  t.equal(await textWith({ resync: "delta" }), "fail: failover 3: no delta resync completed");
  t.match(await textWith({ unserved: 0 }), /^fail: \d+ failed or indeterminate/);
});

await t.test("a site loss never hits the clients' site", options, async (t) => {
  const verdict = await verdictOf(withFailovers(planOf("splitsite/site-loss"), 3));
  t.equal(verdict.verdict, "pass");
  t.same(
    failoverViews(verdict).map(({ target }) => target),
    ["a", "a", "a"],
  );
  t.ok(failoverViews(verdict).every((view) => (downtimeOf(view) ?? Infinity) < 1_000));
});

await t.test("a VM that has not moved is not moved back", options, async (t) => {
  const steps = [{ atMs: 0, fault: "pause-machine", on: "a", forMs: 100 }];
  const verdict = await verdictOf(seriesOf({ steps, expect: { boots: 0 } }));
  t.equal(verdict.verdict, "pass");
  t.same(new Set(verdict.recovery.map(({ fault }) => fault)), new Set(["pause-machine"]));
});

await t.test("a guest that does not return ends the series", options, async (t) => {
  // Without a quorum service, the standby may not take over from the preferred host.
  const topology = { preferred: "a", quorum: "none" };
  const verdict = await verdictOf(seriesOf({ topology, deadlineMs: 2_000 }));
  t.match(
    checkText(verdict, "convergence"),
    /^fail: the series ended at failover 1 of 3: .*a down/,
  );
  t.match(verdict, { verdict: "fail", failovers: { planned: 3, each: { length: 1 } } });
});

await t.test("a native guest goes through a series", options, async (t) => {
  await passes(t, seriesOf({ guest: "uncached", topology: { volumeBlocks: 768 } }), "uncached");
});
