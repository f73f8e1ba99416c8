/**
 * Tests the overview page of an HTML report of many runs. A gate is a limit on a figure, such as
 * downtime.
 */
import t from "tap";
import type { GateResult } from "../../harness/record/types.ts";
import { renderReport } from "../../reports/html/report.ts";
import { entry } from "../chaos/batch/entries.ts";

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
  t.match(overviewOf(...passing), /Gates[\s\S]*PASS.*2 of 2 runs.*a\/two<\/a>: downtime 400 ms/);
  t.match(overviewOf(...passing, gated("a/slow", 900)), /Gates[\s\S]*FAIL.*2 of 3 runs.*900 ms/);
  t.notMatch(overviewOf(entry(100), entry(200)), "Gates");
});

await t.test("scenarios of one level each are a list, and not a half-empty grid", async (t) => {
  const own = [entry(100, { scenario: "level2/x" }), entry(9, { scenario: "level3/y", level: 3 })];
  t.match(overviewOf(...own), '<td data-label="System">Level 3 (local)');
  const shared = own.map((run) => ({ ...run, verdict: { ...run.verdict, scenario: "any/x" } }));
  t.match(overviewOf(...shared), "<th>Level 3 (local)</th>");
});

await t.test("a histogram is drawn only for downtimes that differ", async (t) => {
  t.notMatch(overviewOf(entry(300), entry(301)), "<svg");
  t.match(overviewOf(entry(300), entry(900)), "<svg");
});
