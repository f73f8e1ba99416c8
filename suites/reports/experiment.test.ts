/** The terminal, the page, Markdown and the CSV show each cell of an experiment, and drop no run. */
import t from "tap";
import type { VerdictDocument } from "../../harness/record/types.ts";
import { cellName, type VariedSetting } from "../../harness/record/variation.ts";
import { summarizeResults } from "../../reports/ci/cases.ts";
import { renderCsv } from "../../reports/ci/csv.ts";
import { renderMarkdown } from "../../reports/ci/markdown.ts";
import type { RunEntry, RunSummary } from "../../reports/ci/summary.ts";
import { renderReport } from "../../reports/html/report.ts";
import { whatChanged } from "../../reports/model/curves.ts";
import { experimentsOf } from "../../reports/model/experiment.ts";
import { renderVerdict } from "../../reports/text/line.ts";
import { renderSummary } from "../../reports/text/results.ts";
import { entry } from "../chaos/uses/ci/entries.ts";

const SCREEN = { width: 80, colour: false, isTty: false };
const timeout = (value: number): VariedSetting => ({
  name: "failureTimeout",
  text: `${value}ms`,
  value,
  unit: "ms",
});
const summaryOf = (runs: readonly RunEntry[]): RunSummary =>
  summarizeResults({ command: "run", commit: "abc", runs });
const sentenceOf = (runs: readonly RunEntry[]): string =>
  experimentsOf(runs).map(whatChanged).join();

/** A null downtime never ended. */
function cell(
  settings: VariedSetting[],
  downtimes: readonly (number | null)[],
  changes: Partial<VerdictDocument> = {},
): RunEntry[] {
  const vary = { scenario: "a/b", settings };
  return downtimes.map((ms, index) => {
    const verdict = ms === null ? "fail" : "pass";
    return entry(ms, {
      scenario: cellName(vary),
      vary,
      seed: index + 1,
      verdict,
      falseFailovers: 0,
      ...changes,
    });
  });
}

const RUNS = [
  ...cell([timeout(1_000)], [1_050, null, 1_040]).map((run) => ({ ...run, position: 0 })),
  ...cell([timeout(200)], [250, 240, 260]).map((run) => ({ ...run, position: 1 })),
];

await t.test("the terminal has a row for each cell, in the order given", async (t) => {
  const text = renderSummary(summaryOf(RUNS), SCREEN);
  t.match(text, /^1000ms +2\/3 +1050 \(1040–no end\)\n200ms +3\/3 +250 \(240–260\)$/m);
  t.match(text, "In every cell: time to redundancy never");
  t.match(text, "FAIL  a/b [failureTimeout=1000ms], seed 2");
  t.match(
    renderMarkdown(summaryOf(RUNS)),
    "| fail | failureTimeout=1000ms | 2/3 | 1,050 (1,040–no end) |",
  );
  const narrow = renderSummary(summaryOf(RUNS), { ...SCREEN, width: 30 });
  t.match(narrow, /^200ms +3\/3 +250\n +240–260$/m);
});

await t.test("a run without figures is counted, and marks its cell", async (t) => {
  const broken = cell([timeout(200)], [1], { verdict: "broken", recovery: [] });
  t.match(renderSummary(summaryOf([...RUNS, ...broken]), SCREEN), /^200ms +3\/4 +250\? /m);
});

await t.test("the sentence names a change, and not noise", async (t) => {
  t.equal(
    sentenceOf(RUNS),
    "Median downtime rose from 250 ms at failureTimeout=200ms to 1,050 ms at 1000ms.",
  );
  const flat = [...cell([timeout(200)], [250, 280]), ...cell([timeout(300)], [270, 290])];
  t.match(sentenceOf(flat), /^No figure changed with failureTimeout/);
  const once = [...cell([timeout(200)], [250]), ...cell([timeout(300)], [253])];
  t.match(sentenceOf(once), /253 ms at 300ms, in one run each\.$/);
  const hasty = cell([timeout(100)], [150], { falseFailovers: 2 });
  t.match(
    sentenceOf([...hasty, ...flat]),
    /^The number of false failovers fell from 2 at .*100ms to 0 at 200ms; downtime/,
  );
});

await t.test("the sentence finds a change along the second setting", async (t) => {
  const at = (value: number): VariedSetting => ({ name: "atMs", text: `${value}ms`, value });
  const runs = [0, 10].flatMap((atMs) =>
    [200, 900].flatMap((ms) => cell([at(atMs), timeout(ms)], [ms + atMs])),
  );
  t.match(sentenceOf(runs), /^Median downtime rose from 200 ms at failureTimeout=200ms to 900 ms/);
});

await t.test("a cell that measured nothing is no evidence against a change", async (t) => {
  const empty = cell([timeout(300)], [1, 1], { verdict: "unknown", recovery: [] });
  t.match(sentenceOf([...cell([timeout(200)], [250, 280]), ...empty]), /^1 of 2 cells measured no/);
});

await t.test("the page draws every run on a numeric axis, and a line for each level", async (t) => {
  const runs = [2, 3].flatMap((level) =>
    [1_000, 200, 400].flatMap((ms) =>
      cell([timeout(ms), { name: "level", text: `${level}`, value: level }], [ms, ms + level]),
    ),
  );
  const page = renderReport(runs);
  const [chart = ""] =
    /aria-label="Downtime \(ms\) against failureTimeout".*?<\/figure>/s.exec(page) ?? [];
  t.match(page, /<p class="conclusion">Median downtime rose from 201 ms/);
  t.match(chart, "failureTimeout (ms)");
  t.equal(chart.match(/aria-label="line"/g)?.length, 2);
  const places = [...chart.matchAll(/<circle [^>]*cx="([\d.]+)"/g)].map(([, x]) => Number(x));
  t.equal(places.length, runs.length);
  const [left = 0, middle = 0, right = 0] = [...new Set(places)].sort((a, b) => a - b);
  t.equal(Math.round((right - left) / (middle - left)), 4);
});

await t.test("the CSV has a row for each run and a number for each setting", async (t) => {
  const at = (value: number, unit: "km" | "mi"): VariedSetting => ({
    name: "distance",
    text: `${value}${unit}`,
    value,
    unit,
  });
  const csv = renderCsv(
    summaryOf([
      ...cell([timeout(200), at(50, "km")], [1]),
      ...cell([timeout(200), at(100, "mi")], [2]),
    ]),
  );
  t.match(
    csv,
    /,failure_timeout_ms,distance_km\r\na\/b,seed 1,.*,200,50\r\na\/b,seed 1,.*,200,160.934\r\n$/,
  );
});

await t.test("a suite's CSV has the figures of its clusters", async (t) => {
  const runs = [
    { ...entry(321), test: { file: "mine.test.mjs", name: "fails over", nth: 1, steps: null } },
  ];
  const tests = [{ group: "mine.test.mjs", name: "fails over", status: "pass", why: [] }] as const;
  const csv = renderCsv(summarizeResults({ command: "suite", commit: "abc", runs, tests }));
  t.match(
    csv,
    /\r\nmine.test.mjs,fails over,pass,,.*\r\nmine.test.mjs,a\/b,pass,A title,local,2,1,,321,/,
  );
});

await t.test("a value stays text", async (t) => {
  const runs = ["=<b>", "x"].flatMap((text) => cell([{ name: "mode", text }], [100]));
  t.notMatch(renderReport(runs), "=<b>");
  t.match(renderCsv(summaryOf(runs)), ",'=<b>\r\n");
  t.match(renderMarkdown(summaryOf(runs)), "mode==\\<b\\>");
});

await t.test("the sentence names the edge of a change, and equal curves once", async (t) => {
  const runs = [2, 3].flatMap((level) =>
    [20, 50, 100, 1_000].flatMap((ms) =>
      cell([{ name: "level", text: `${level}`, value: level }, timeout(ms)], [50, 50], {
        falseFailovers: ms > 100 ? 1 : 0,
      }),
    ),
  );
  t.equal(
    sentenceOf(runs),
    "The number of false failovers rose from 0 at failureTimeout=100ms to 2 at 1000ms.",
  );
  t.match(renderReport(runs), "failureTimeout (ms), log scale", "the setting with more values");
});

await t.test("the page marks emulated times, in its conclusion and its charts", async (t) => {
  const pageWith = (isEmulated: boolean): string =>
    renderReport(
      [2, 3].flatMap((level) => {
        const guest = { isEmulated: isEmulated && level === 3, resetConnections: 0 };
        const setting = { name: "level", text: String(level), value: level };
        return cell([setting], [100 * level], { level, system: { name: "pair", guest } });
      }),
    );
  t.match(pageWith(true), /200 ms for Level 2 and 300 ms \(emulated\) for Level 3/);
  t.match(pageWith(true), "<h3>Downtime (ms), emulated at Level 3</h3>");
  t.match(pageWith(true), "<h3>Failed requests</h3>");
  t.notMatch(pageWith(false), "emulated");
});

await t.test("a comparison of levels leads with what carries over to real servers", async (t) => {
  const runs = [2, 3].flatMap((level) => {
    const guest = { isEmulated: level === 3, resetConnections: 3 - level };
    const setting = { name: "level", text: String(level), value: level };
    const changes = { level, halfDoneWrites: 6 - 2 * level, system: { name: "pair", guest } };
    return cell([setting], [1_000 * level], changes).map((run) => {
      const shares = level === 3 ? { pairMs: 800, emulatorMs: 2_100 } : {};
      const recovery = run.verdict.recovery.map((one) => ({ ...one, ...shares }));
      return { ...run, verdict: { ...run.verdict, recovery } };
    });
  });
  const text = renderSummary(summaryOf(runs), SCREEN);
  t.match(text, /lost +failed +half-done +reset +pair +downtime/);
  t.match(text, /\n2 .* 2 +1 +2000 +2000 .*\n3 .* 0 +0 +800 +3000\* /);
  t.match(
    sentenceOf(runs),
    /2 half-done writes and 1 reset connection; the pair was down for 2,000 ms/,
  );
  const [mirrored, checkpointed] = runs.map(({ verdict }) => renderVerdict(verdict, SCREEN));
  t.match(
    checkpointed,
    /pair's time +800 ms .*\n +emulator +2,100 ms .*\n +downtime +3,000.*their sum, and 100/,
  );
  t.notMatch(mirrored, "pair's time");
});
