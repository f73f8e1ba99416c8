/**
 * `--baseline` compares a batch of runs with the summary of an earlier one. These tests check, on
 * hand-built results, which increases in downtime count as a regression.
 */

import { appendFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import {
  compareWithBaseline,
  type Rerun,
  rateOfBaseline,
} from "../../../chaos/experiments/batch/baseline.ts";
import { readBaseline } from "../../../chaos/experiments/batch/summary-file.ts";
import { SUITE_REPLAY } from "../../../harness/record/suite-replay.ts";
import { summarizeResults } from "../../../reports/ci/cases.ts";
import { baselineNotes, comparisonTable } from "../../../reports/ci/comparison.ts";
import type { RunEntry } from "../../../reports/ci/summary.ts";
import { commandHere } from "../cli/here.ts";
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

await t.test("a regression names its stage, and only a disturbance excuses it", async (t) => {
  const cwd = t.testdir();
  const runsWith = async (bootMs: string): Promise<readonly RunEntry[]> => {
    const words = "run smoke/crash-level2 --bed sim --seed 1 --boot-ms".split(" ");
    await commandHere(cwd, ...words, bootMs, "--out", bootMs);
    const late = { bed: "local", overload: "timers fired up to 35 ms late" };
    return readBaseline(bootMs, cwd).runs.map((run) => ({
      ...run,
      verdict: { ...run.verdict, ...late },
    }));
  };
  const old = { commit: "old", runs: await runsWith("0") };
  const runs = await runsWith("700");
  const found = async () => (await compareWithBaseline(runs, old, async () => runs)).regressions[0];
  t.match(await found(), {
    verdict: "fail",
    why: /stage "guest boot", from [\d.]+ ms to 7\d\d ms.*both repeats/,
  });
  const starved = { at: 99_000_000, source: "harness", what: "starved", why: "no CPU time" };
  appendFileSync(join(runs[0]?.record ?? "", "events.ndjson"), `${JSON.stringify(starved)}\n`);
  t.match(await found(), { verdict: "unknown", why: /starved: no CPU time$/ });
});

await t.test("the table shows the repeat that cleared a slow run", async (t) => {
  const runs = [entry(1_261)];
  const baseline = await compareWithBaseline(
    runs,
    { commit: "old", runs: [entry(484)] },
    async () => [entry(457)],
  );
  const [, ...rows] = comparisonTable(
    summarizeResults({ command: "run", commit: "new", runs, baseline }),
  );
  t.match(rows, [
    ["pass", "a/b", "484 → 1,261 ms"],
    ["", "repeat 1", "457 ms"],
  ]);
});

function runOf(seed: number, atMost: number | null, downMs = 900): RunEntry {
  const latencyMs = { n: 9, p50: 2, p95: 2, p99: 2, max: 2 };
  const counts = { ok: 9, failed: 0, unanswered: 0, errors: [], faultP99Ms: 2, availability: 1 };
  const ownCalls = { ...counts, latencyMs, longestGapMs: { atLeast: 0, atMost } };
  return entry(downMs, { seed, ownCalls, replay: SUITE_REPLAY });
}

await t.test("a suite's own calls are compared, whatever its seed", async (t) => {
  const after = (gapMs: number | null) =>
    compareWithBaseline([runOf(2, gapMs)], { commit: "old", runs: [runOf(1, 1_000)] });
  const slowFailover = { commit: "old", runs: [runOf(1, 3_317, 3_442)] };
  const beside = async (gapMs: number, downMs: number) =>
    (await compareWithBaseline([runOf(2, gapMs, downMs)], slowFailover)).regressions[0]?.why;
  t.match(await beside(3_797, 1_891), /your calls beyond the downtime rose .* to 1,906 ms/);
  t.notOk(await beside(3_330, 1_891), "a client that retries after a fixed time");
  t.notOk(await beside(3_700, 3_800), "a failover that is slower within its limit");
  t.match(await after(1_100), { compared: ["a/b"], regressions: { length: 0 } });
  t.match((await after(3_000)).regressions, [
    { verdict: "fail", why: "your calls rose from 1,000 ms to 3,000 ms" },
  ]);
  t.match((await after(null)).regressions, [
    { verdict: "fail", why: /your calls.*no measured end/ },
  ]);
});

await t.test("a slow failover in the baseline does not pass a late reconnect", async (t) => {
  const old = { commit: "old", runs: [runOf(1, 4_801, 5_168)] };
  const after = async (gapOf: (downMs: number) => number, baseline = old) => {
    const runs = [1_694, 1_450, 1_820].map((downMs) => runOf(2, gapOf(downMs), downMs));
    const next = async () => runs.splice(0, 1);
    return (await compareWithBaseline(await next(), baseline, next)).regressions;
  };
  const undecided = [{ verdict: "unknown", why: /your calls beyond.*run the baseline again/ }];
  t.match(await after((downMs) => downMs + 2_000), undecided, "the gap fell");
  t.match(await after((downMs) => downMs + 3_100), undecided, "the first gap is the same");
  t.match(await after((downMs) => downMs + 3_600), [{ verdict: "fail" }], "the gap grew");
  t.same(await after((downMs) => downMs + 25), [], "an unchanged client");
  t.same(await after(() => 4_810), [], "a client that retries after a fixed time");
  const usual = { commit: "old", runs: [runOf(1, 1_620, 1_600)] };
  t.match(await after((downMs) => downMs + 2_000, usual), [{ verdict: "fail" }]);
});

await t.test("the notes name a baseline that was overloaded", async (t) => {
  const notesAfter = async (old: RunEntry) => {
    const runs = [entry(220)];
    const baseline = await compareWithBaseline(runs, { commit: "old", runs: [old] });
    return baselineNotes(summarizeResults({ command: "run", commit: "new", runs, baseline }));
  };
  t.match((await notesAfter(entry(900, { overload: "busy" }))).join(), /overloaded.*a\/b/);
  t.notMatch((await notesAfter(entry(900))).join(), /overloaded/);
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
