/**
 * `--baseline` compares a batch of runs with the summary of an earlier one. These tests check, on
 * hand-built results, which increases in downtime count as a regression.
 */
import t from "tap";
import {
  compareWithBaseline,
  type Rerun,
  rateOfBaseline,
} from "../../../chaos/experiments/batch/baseline.ts";
import { summarizeResults } from "../../../reports/ci/cases.ts";
import type { RunEntry } from "../../../reports/ci/summary.ts";
import { entry } from "./entries.ts";

type Times = readonly (number | null)[];

function runsOf(times: Times): readonly RunEntry[] {
  return times.map((ms, seed) => entry(ms, { seed }));
}

async function regression(before: Times, now: Times, rerun?: Rerun): Promise<string | undefined> {
  const baseline = { commit: "old", runs: runsOf(before) };
  const found = await compareWithBaseline(runsOf(now), baseline, rerun);
  return found.regressions[0]?.why;
}

await t.test("only an increase beyond the noise is a regression", async (t) => {
  t.equal(await regression([220], [420]), "downtime rose from 220 ms to 420 ms (limit 320 ms)");
  t.notOk(await regression([220], [310]), "below the floor");
  t.notOk(await regression([3_000], [3_300]), "below the share");
  t.notOk(await regression([300, 300, 300], [200, 450, 700]), "within the scatter");
  t.ok(await regression([300, 300, 300], [900, 3_000, 9_000]), "scattered, but all slower");
  t.ok(await regression([100, 500, 900], [300, 700, 1_100]), "each seed is paired with itself");
  t.notOk(await regression([900, 20, 20], [900]), "a shard that holds the slowest seed");
  t.notOk(await regression([220, 220, 220], [220, 230, 900]), "one outlier");
  t.match(await regression([220], [null]), /no measured end/);
  t.notOk(await regression([null], [null]), "an outage that was permanent before");
});

await t.test("a regression in real time has to repeat", async (t) => {
  const repeats =
    (...times: number[]): Rerun =>
    async () =>
      runsOf(times.splice(0, 1));
  t.notOk(await regression([220], [500], repeats(500, 230)));
  t.ok(await regression([220], [500], repeats(500, 480)));
  const old = { commit: "old", runs: runsOf([220]) };
  const verdictAfter = async (rerun: Rerun) =>
    (await compareWithBaseline(runsOf([500]), old, rerun)).regressions[0]?.verdict;
  t.equal(await verdictAfter(repeats(500, 480)), "fail");
  t.equal(await verdictAfter(repeats()), "unknown", "an interrupted repeat decides nothing");
  const failing: Rerun = async () => [entry(220, { verdict: "fail" })];
  t.match(await regression([220], [500], failing), /a repeat did not pass: runs\/1/);
});

await t.test("a baseline from another bed compares nothing and does not pass", async (t) => {
  const runs = [entry(900, { bed: "sim" })];
  const baseline = await compareWithBaseline(runs, { commit: "old", runs: [entry(220)] });
  t.same([baseline.compared, baseline.unmatched, baseline.regressions], [[], ["a/b"], []]);
  t.match(baseline.changes?.[0]?.notCompared, "bed local, level 2 → bed sim, level 2");
  t.equal(summarizeResults({ command: "run", commit: "new", runs, baseline }).verdict, "unknown");
});

await t.test("a slower run on an overloaded machine is unknown", async (t) => {
  const runs = [entry(900, { overload: "overloaded" })];
  const baseline = await compareWithBaseline(runs, { commit: "old", runs: [entry(220)] });
  t.match(baseline.regressions[0]?.why, /downtime rose.*overloaded/);
  t.equal(summarizeResults({ command: "run", commit: "new", runs, baseline }).verdict, "unknown");
});

await t.test("a comparison reuses the baseline's rate, and allows for its spacing", async (t) => {
  const old = {
    commit: "old",
    runs: [entry(1_000, { rate: 4 }), entry(0, { verdict: "fail", rate: 1 })],
  };
  t.equal(rateOfBaseline(old), 4);
  t.equal(rateOfBaseline({ commit: "old", runs: [entry(1_000)] }), undefined);
  const regressionsAt = async (downtimeMs: number) =>
    (await compareWithBaseline([entry(downtimeMs, { rate: 4 })], old)).regressions.length;
  t.same([await regressionsAt(1_400), await regressionsAt(1_600)], [0, 1]);
});
