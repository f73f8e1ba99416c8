/**
 * Tests the overview page of an HTML report of many runs. A gate is a limit on a figure, such as
 * downtime.
 */

import t from "tap";
import type { GateResult } from "../../harness/record/types.ts";
import { summarizeResults } from "../../reports/ci/cases.ts";
import { overviewTable } from "../../reports/ci/overview.ts";
import { pointOf } from "../../reports/history/builds.ts";
import { renderReport } from "../../reports/html/report.ts";
import { formatMs } from "../../reports/model/format.ts";
import { medianOf } from "../../reports/model/tracked.ts";
import { entry } from "../chaos/uses/ci/entries.ts";

function overviewOf(...runs: Parameters<typeof renderReport>[0]): string {
  return /class="overview"[\s\S]*?<article/.exec(renderReport(runs))?.[0] ?? "";
}

function gated(scenario: string, value: number) {
  const verdict = value <= 500 ? "pass" : "fail";
  const why = `downtime ${value} ms`;
  const gate: GateResult = {
    gate: "maxDowntimeMs",
    source: "flag",
    limit: 500,
    value,
    verdict,
    why,
  };
  return entry(value, { scenario, verdict, gates: [gate] });
}

await t.test("a gate shows how often it held, and its worst run", async (t) => {
  const passing = [gated("a/one", 100), gated("a/two", 400)];
  t.match(
    overviewOf(...passing),
    /Gates[\s\S]*PASS.*Downtime.*2 of 2 runs.*a\/two<\/a>: downtime 400 ms/,
  );
  t.match(overviewOf(...passing, gated("a/slow", 900)), /Gates[\s\S]*FAIL.*2 of 3 runs.*900 ms/);
  t.notMatch(overviewOf(entry(100), entry(200)), "Gates");
});

await t.test("the page opens with both levels, and without an intended outage", async (t) => {
  const page = overviewOf(
    { ...entry(200, { scenario: "level2/x" }), record: "20260301T101500_000Z-level2-x-1" },
    entry(20, { scenario: "level3/x", level: 3 }),
    entry(5_000, { scenario: "level3/halt", level: 3, intendedOutage: "both hosts halt" }),
  );
  const [opening, table] = page.split("<h2>Results");
  t.match(opening, "2026-03-01 · real processes");
  t.match(opening, "All 3 runs passed; lost writes were not checked.");
  t.match(opening, "200 ms for Level 2 and 20 ms for Level 3, apart from 1 intended outage.");
  t.match(opening, /class="bars".*A title.*Level 2.*200 ms.*Level 3.*20 ms/s);
  t.notMatch(opening, "5,000");
  const unshared = entry(900, { scenario: "a/c", level: 3 });
  t.match(
    overviewOf(entry(200), entry(20, { level: 3 }), unshared),
    "20 ms for Level 3 in the 1 case that they share, and 900 ms in the others.",
  );
  t.match(table, /A host fails.*5,000 ms/s);
  t.match(overviewOf(entry(1, { bed: "sim" }), entry(2)), "1 on real processes, 1 simulated");
});

await t.test("no worst value or median drops a run that did not recover", async (t) => {
  const dead = entry(200);
  const restored = dead.verdict.recovery.map((fault) => ({ ...fault, redundantMs: 13 }));
  const healed = entry(200, { recovery: restored });
  const both = entry(200, { recovery: [...restored, ...dead.verdict.recovery] });
  for (const [runs, text] of [
    [[healed], "13 ms"],
    [[both], "not restored"],
    [[healed, dead], "not restored"],
  ] as const) {
    t.equal(overviewTable(summarizeResults({ command: "run", commit: "", runs }))[1]?.[4], text);
    t.match(overviewOf(healed, ...runs), `"Time to redundancy">${text}`);
  }
  t.equal(
    medianOf(
      [100, 300, null].map((ms) => pointOf(entry(ms))),
      "downtimeMs",
    ),
    300,
  );
});

await t.test("a time has tenths only below 10 ms", async (t) => {
  t.same([1_262.4, 18.2, 0.62, Infinity].map(formatMs), ["1,262 ms", "18 ms", "0.6 ms", "no end"]);
});

await t.test("a histogram is drawn only for downtimes that differ", async (t) => {
  t.notMatch(overviewOf(entry(300), entry(301)), "<svg");
  t.match(overviewOf(entry(300), entry(900)), "<svg");
});

await t.test("the headline and the chart say that the machine was overloaded", async (t) => {
  const opening = (more: object) =>
    overviewOf(entry(290), entry(470, { level: 3, ...more })).split("<h2>Results")[0];
  const note = "The machine was overloaded in 1 of 2 runs";
  t.match(
    opening({ overload: "busy" }),
    RegExp(`class="conclusion"[^<]*${note}.*${note}.*"bars"`, "s"),
  );
  t.notMatch(opening({}), "overloaded");
});
