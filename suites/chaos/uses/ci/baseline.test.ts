/**
 * `--baseline` compares a batch of runs with the summary of an earlier one. These tests check, on
 * hand-built results, which increases in downtime count as a regression.
 */

import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { cpus } from "node:os";
import { join } from "node:path";
import t from "tap";
import {
  compareWithBaseline,
  type Rerun,
  rateOfBaseline,
} from "../../../../chaos/uses/ci/baseline.ts";
import { readBaseline } from "../../../../chaos/uses/ci/summary-file.ts";
import { SUITE_REPLAY } from "../../../../harness/record/suite-replay.ts";
import type { CheckResult, VerdictDocument } from "../../../../harness/record/types.ts";
import { summarizeResults } from "../../../../reports/ci/cases.ts";
import { baselineNotes, comparisonTable } from "../../../../reports/ci/comparison.ts";
import type { RunEntry } from "../../../../reports/ci/summary.ts";
import { commandHere } from "../../cli/here.ts";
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
  const runs = await runsWith("500");
  const found = async () => (await compareWithBaseline(runs, old, async () => runs)).regressions[0];
  t.match(await found(), {
    verdict: "fail",
    why: /stage "guest boot", from [\d.]+ ms to 5\d\d ms.*both repeats/,
  });
  const events = join(runs[0]?.record ?? "", "events.ndjson");
  const undisturbed = readFileSync(events, "utf8");
  const contendedBy = (share: number) => {
    const event = { at: 99_000_000, source: "harness", what: "contended", why: "busy", share };
    writeFileSync(events, `${undisturbed}${JSON.stringify(event)}\n`);
    return found();
  };
  t.match(await contendedBy(0.66), { verdict: "unknown", why: /partly starved: busy$/ });
  t.match(await contendedBy(0.4), { verdict: "fail" }, "too little for that increase");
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

await t.test("a longer wait of the client counts unless its gap is no longer", async (t) => {
  const old = { commit: "old", runs: [runOf(1, 4_801, 5_168)] };
  const after = async (gapOf: (downMs: number) => number, baseline = old) => {
    const runs = [1_694, 1_450, 1_820].map((downMs) => runOf(2, gapOf(downMs), downMs));
    const next = async () => runs.splice(0, 1);
    return (await compareWithBaseline(await next(), baseline, next)).regressions;
  };
  const undecided = [{ verdict: "unknown", why: /your calls beyond.*run the baseline again/ }];
  t.same(await after((downMs) => downMs + 2_000), [], "the gap fell in every run");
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

/** The regression of the first run, which the others repeat. */
async function regressionOf(old: RunEntry, ...runs: RunEntry[]) {
  const next = async () => runs.splice(0, 1);
  return (await compareWithBaseline(await next(), { commit: "old", runs: [old] }, next))
    .regressions[0];
}

await t.test("a repeat confirms a regression only if it measured it", async (t) => {
  const failing = (name: string): Partial<VerdictDocument> => {
    const check: CheckResult = { name, verdict: "fail", why: "no" };
    return { verdict: "fail", checks: [check] };
  };
  const after = (last: RunEntry) => regressionOf(entry(220), entry(500), entry(500), last);
  const beforeAnyFault = entry(null, { ...failing("suite-assertions"), recovery: [] });
  t.match(await after(beforeAnyFault), { verdict: "unknown", why: /not pass.*assertions: no$/ });
  t.match(await after(entry(220, failing("suite-assertions"))), { verdict: "unknown" });
  t.match(await after(entry(900, { verdict: "unknown" })), { verdict: "unknown" });
  t.match(await after(entry(900, failing("suite-assertions"))), { verdict: "fail", why: "both" });
  t.match(await after(entry(220, failing("durability"))), { verdict: "fail", why: "durability" });
});

await t.test("a change that shortens the client's gap passes", async (t) => {
  const thrice = (run: RunEntry) => [run, run, run];
  t.notOk(await regressionOf(runOf(1, 3_100, 3_000), ...thrice(runOf(2, 1_500, 800))));
  t.notOk(await regressionOf(runOf(1, 3_100, 800), ...thrice(runOf(2, 1_500, 1_400))));
  t.match(await regressionOf(runOf(1, 3_100, 800), ...thrice(runOf(2, 3_100, 1_400))), {
    verdict: "fail",
    why: /^downtime rose/,
  });
  t.notOk(await regressionOf(runOf(1, 1_000), ...thrice(entry(900, { replay: SUITE_REPLAY }))));
});

/** A takeover and the database's boot, after which the application waits. */
function applicationRun(bootMs: number, waitMs: number, bed = "compose", takeoverMs = 300) {
  const run = entry(takeoverMs + bootMs + waitMs, { bed, rate: 20 });
  const recovery = run.verdict.recovery.map((one) => ({
    ...one,
    stages: { ...one.stages, startMs: bootMs },
    applicationWaitMs: waitMs,
  }));
  return { ...run, verdict: { ...run.verdict, recovery } };
}

await t.test("an application's own wait fails, and its database's noise does not", async (t) => {
  const after = (boots: readonly number[], waits: readonly number[], baseBootMs = 3_000) =>
    regressionOf(
      applicationRun(baseBootMs, 40),
      ...boots.map((bootMs, index) => applicationRun(bootMs, waits[index] ?? 0)),
    );
  const noisy = [3_700, 4_300, 3_900];
  t.notOk(await after(noisy, [20, 90, 50]), "unchanged, after a lucky baseline");
  t.notOk(await after([3_200, 3_000, 3_100], [900, 350, 600]), "it retries every second");
  const rarer = await after(noisy, [900, 4_200, 2_500]);
  t.match(rarer, { verdict: "fail", why: /^downtime rose/ }, "it retries every five seconds");
  const worse = await after(noisy, [1_400, 1_400, 9_000]);
  t.equal(worse?.verdict, "fail", "a slower repeat clears nothing");
  const late = {
    verdict: "fail",
    why: /the wait that the application added rose from 40 ms to 2,0/,
  };
  t.match(await after(noisy, [2_020, 2_090, 2_050]), late);
  t.match(await after(noisy, [2_020, 2_090, 2_050], 5_000), late, "after a slow baseline");
  const slower = await after([5_000, 5_200, 4_900], [20, 90, 50]);
  t.match(slower, { verdict: "fail", why: 'stage "guest boot"' });
  t.notMatch(slower?.why, "application added");
  const detected = [0, 1, 2].map(() => applicationRun(3_000, 40, "compose", 1_700));
  const slowTimers = await regressionOf(applicationRun(3_000, 40), ...detected);
  t.equal(slowTimers?.verdict, "fail", "the boot's limit is not for the other stages");
  const simulated = await regressionOf(
    applicationRun(3_000, 0, "sim"),
    applicationRun(3_700, 0, "sim"),
  );
  t.equal(simulated?.verdict, "fail", "a simulated boot has no noise");
});

await t.test("tests with one name are paired in any order", async (t) => {
  const suiteOf = (...runs: (readonly [ms: number, digest: string | null])[]) =>
    runs.map(([ms, digest], index) => ({
      ...entry(ms, { replay: SUITE_REPLAY }),
      label: `a/b (${index + 1})`,
      test: {
        ...{ file: "a.mjs", name: "x", nth: 1, ...(index > 0 && { title: "x (2)" }) },
        steps: digest === null ? null : { digest, text: "" },
      },
    }));
  const outcome = async (old: readonly RunEntry[], runs: readonly RunEntry[]) => {
    const { compared, regressions } = await compareWithBaseline(runs, { commit: "", runs: old });
    return [compared.length, ...regressions.map(({ scenario }) => scenario)];
  };
  const old = suiteOf([17, "p"], [220, "q"]);
  const swapped = suiteOf([220, "q"], [17, "p"]);
  t.same(await outcome(old, swapped), [2]);
  t.same(await outcome(old, suiteOf([17, "q"], [220, "p"])), [2, "a/b (2)"], "p became slower");
  t.same(await outcome(suiteOf([17, null], [220, null]), swapped), [2], "an earlier release's");
  t.same(await outcome(suiteOf([17, "p"], [220, "p"]), suiteOf([220, "p"], [17, "p"])), [2]);
  t.same(await outcome(suiteOf([17, "p"]), suiteOf([220, "q"])), [0], "an edited test");
});

await t.test("an edit of the only scenario passes, and a wrong baseline does not", async (t) => {
  const verdictOf = async (changes: Partial<VerdictDocument>) => {
    const runs = [entry(900, { conditions: { steps: "#1" }, ...changes })];
    const old = { commit: "old", runs: [entry(220, { conditions: { steps: "#1" } })] };
    const baseline = await compareWithBaseline(runs, old);
    const summary = summarizeResults({ command: "run", commit: "new", runs, baseline });
    t.match(baselineNotes(summary).at(-1), /^Not compared/);
    return summary.verdict;
  };
  for (const edit of [{ conditions: { steps: "#2" } }, { level: 3 }, { scenario: "a/c" }] as const)
    t.equal(await verdictOf(edit), "pass", JSON.stringify(edit));
  for (const wrong of [{ seed: 2 }, { bed: "sim" }, { scenario: "a/c", bed: "sim" }])
    t.equal(await verdictOf(wrong), "unknown", JSON.stringify(wrong));
});

await t.test("a baseline of another guest, system or accelerator is no pass", async (t) => {
  const verdictAfter = async (changes: Partial<VerdictDocument>) => {
    const runs = [entry(9_000, { conditions: { steps: "#1" } })];
    const baseline = await compareWithBaseline(runs, {
      commit: "old",
      runs: [entry(200, changes)],
    });
    return summarizeResults({ command: "run", commit: "new", runs, baseline }).verdict;
  };
  for (const more of [{}, { scenario: "a/c" }, { verdict: "fail" }, { level: 3 }] as const) {
    for (const name of ["guest", "system", "accelerator"])
      t.equal(
        await verdictAfter({ conditions: { steps: "#1", [name]: "other" }, ...more }),
        "unknown",
        name,
      );
    t.equal(
      await verdictAfter({ conditions: { steps: "#1", failureTimeout: "450" }, ...more }),
      "pass",
    );
  }
  t.equal(
    await verdictAfter({ scenario: "a/c", conditions: { steps: "#2" } }),
    "unknown",
    "only other scenarios",
  );
  const batchOf = (steps: string, guest: string) => [
    entry(200, { conditions: { steps } }),
    entry(200, { scenario: "a/c", conditions: { guest } }),
  ];
  const runs = batchOf("#2", "redis");
  const baseline = await compareWithBaseline(runs, {
    commit: "old",
    runs: batchOf("#1", "sqlite"),
  });
  const { verdict } = summarizeResults({ command: "run", commit: "new", runs, baseline });
  t.equal(verdict, "unknown", "one edit does not excuse another guest");
});

await t.test("a summary stores the processor, and the notes show a change of it", async (t) => {
  const cwd = t.testdir();
  await commandHere(cwd, ..."run smoke/crash-level3 --bed sim --seed 1 --out last".split(" "));
  t.equal(readBaseline("last", cwd).runs[0]?.cpu, cpus()[0]?.model ?? "unknown");
  const notesAfter = async (old: Pick<RunEntry, "cpu">) => {
    const runs = [{ ...entry(220), cpu: "Xeon" }];
    const baseline = await compareWithBaseline(runs, {
      commit: "old",
      runs: [{ ...entry(220), ...old }],
    });
    return baselineNotes(
      summarizeResults({ command: "run", commit: "new", runs, baseline }),
    ).join();
  };
  t.match(await notesAfter({ cpu: "EPYC" }), /1 compared.*processor changed.*EPYC → Xeon/);
  for (const same of [{ cpu: "Xeon" }, {}]) t.notMatch(await notesAfter(same), /processor/);
});
