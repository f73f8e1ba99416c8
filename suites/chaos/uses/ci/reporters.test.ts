/**
 * The reporters (terminal, JUnit, TAP, CSV, Markdown) show the same results for a batch of runs,
 * and no user-supplied text can break their format.
 */
import fc from "fast-check";
import t from "tap";
import { casesFromTap } from "../../../../chaos/uses/ci/run-tap.ts";
import { summarizeResults } from "../../../../reports/ci/cases.ts";
import { renderCsv } from "../../../../reports/ci/csv.ts";
import { renderJunit } from "../../../../reports/ci/junit.ts";
import { renderMarkdown } from "../../../../reports/ci/markdown.ts";
import type { RunEntry, RunSummary } from "../../../../reports/ci/summary.ts";
import { renderTap } from "../../../../reports/ci/tap.ts";
import { summarizeBatch } from "../../../../reports/model/batch.ts";
import { renderBatch } from "../../../../reports/text/batch.ts";
import { renderSummary } from "../../../../reports/text/results.ts";
import { entry } from "./entries.ts";

const SCREEN = { width: 80, colour: false, isTty: false };

function summaryWith(text: string): RunSummary {
  const checks = [{ name: "durability", verdict: "fail", why: text }] as const;
  const failed = entry(300, { verdict: "fail", scenario: `x${text}`, checks, replay: text });
  const runs = [entry(200), { ...failed, title: text }, entry(null, { verdict: "unknown" })];
  const skipped = [{ scenario: "c/d", why: text }];
  return summarizeResults({ command: "run", commit: "abc", runs, skipped });
}

await t.test("all reporters show the same results", async (t) => {
  const summary = summaryWith("lost");
  t.match(renderJunit(summary), 'tests="4" failures="1" errors="1" time="4.500">');
  t.match(renderSummary(summary, SCREEN), "FAIL  1 passed, 1 failed, 1 unknown, 1 skipped\n");
  t.match(renderMarkdown(summary), "| unknown | a/b | 1/2 | no end | not restored | - |");
  t.match(
    renderCsv(summary),
    "\r\na/b,seed 1,pass,A title,local,2,1,,200,Infinity,1,,,,,,faultline run",
  );
});

await t.test("JUnit names are unique, and only a suite counts skipped cases", async (t) => {
  const tests = ["x", "x", "x (2)"].map(
    (name) => ({ group: "f", name, status: "skipped", why: [] }) as const,
  );
  const xml = renderJunit(summarizeResults({ command: "suite", commit: "abc", tests }));
  t.notMatch(xml, /<testsuites [^>]*skipped/);
  t.match(xml, /<testsuite [^>]*skipped="3"/);
  for (const report of [xml, renderJunit(summaryWith("lost"))]) {
    const names = report.match(/(?<=<testcase [^>]* name=")[^"]*/g) ?? [];
    t.ok(names.length >= 3);
    t.equal(new Set(names).size, names.length);
  }
});

await t.test("a pass with an expected violation or an outage by design says so", async (t) => {
  const checks = [
    {
      name: "durability",
      verdict: "pass",
      code: "violated-as-expected",
      why: "violated as expected: 3 lost",
    },
  ] as const;
  const unavailableByDesign = [{ fromMs: 0, durationMs: 300, why: "no storage" }];
  const runs = [entry(300, { checks, unavailableByDesign })];
  const summary = summarizeResults({ command: "run", commit: "abc", runs });
  const texts = [renderJunit, renderCsv, renderMarkdown].map((render) => render(summary));
  for (const text of [
    ...texts,
    renderSummary(summary, SCREEN),
    renderBatch(summarizeBatch(runs), SCREEN),
  ]) {
    t.match(text, /violated as expected/i);
    t.match(text, /unavailable by design/i);
  }
});

await t.test("user-supplied text is escaped in every format", async (t) => {
  const summary = summaryWith('=<b>"a",|[x]\u001b');
  t.match(renderJunit(summary), "=&#60;b&#62;&#34;a&#34;,|[x]\\u001b");
  t.match(renderCsv(summary), `,"'=<b>""a"",|[x]\\u001b",`);
  t.match(renderMarkdown(summary), '| x=\\<b\\>"a",\\|\\[x\\]\\\\u001b |');
  t.notMatch(renderSummary(summary, SCREEN), "\u001b");
});

await t.test("no text changes the structure of a report", async (t) => {
  const structure = (summary: RunSummary): string =>
    JSON.stringify([
      casesFromTap(renderTap(summary)).map(({ status }) => status),
      renderJunit(summary).match(/[<>"]/g),
      renderCsv(summary).replaceAll(/"[^"]*"|[^,\n"]/g, ""),
      renderMarkdown(summary).split("\n").length,
    ]);
  const expected = structure(summaryWith("plain"));
  t.match(expected, '["pass","fail","fail","skipped"]');
  const unit = fc.constantFrom(
    "\n",
    "\r",
    " # SKIP",
    "\\",
    '"',
    ",",
    "<",
    "...",
    "ok 9",
    " {",
    "\0",
  );
  const holds = fc.property(
    fc.string({ unit }),
    (text) => structure(summaryWith(text)) === expected,
  );
  t.doesNotThrow(() => fc.assert(holds, { seed: 1 }));
});

await t.test("a tap file that crashes after a passing assertion is a failure", async (t) => {
  const file = (name: string): string => `# Subtest: ${name}\n    ok 1 - first\n    1..1\n`;
  const crash = "not ok 2 - b.js\n  ---\n  exitCode: 9\n  env: { TOKEN: hidden }\n  ...\n";
  t.same(casesFromTap(`${file("a.js")}ok 1 - a.js\n${file("b.js")}${crash}1..2\n`), [
    { group: "a.js", name: "first", status: "pass", why: [] },
    { group: "b.js", name: "first", status: "pass", why: [] },
    { group: "b.js", name: "whole file", status: "fail", why: ["b.js", "exitCode: 9"] },
  ]);
});

await t.test("the seeds summary separates active sites and shows the real tail", async (t) => {
  const at = (activeSite: string, p50: number, p95: number, max: number): RunEntry => {
    return { ...entry(200, { calmWriteMs: { n: 100, p50, p95, p99: max, max } }), activeSite };
  };
  const summary = summarizeBatch([at("b", 20, 22, 25), at("a", 10, 12, 90), at("a", 11, 30, 31)]);
  t.equal(summary.calmWriteMs.max, 90);
  t.match(renderBatch(summary, SCREEN), /site a.* 2 +10 +30 +90\n.*site b.* 1 +20 +22 +25\n/s);
});

await t.test("an overloaded machine is named beside the figures", async (t) => {
  const runs = [entry(200, { overload: "overloaded" })];
  const summary = summarizeResults({ command: "run", commit: "abc", runs });
  t.match(renderSummary(summary, SCREEN), /200 ms!.*overloaded/s);
  t.match(renderBatch(summarizeBatch(runs), SCREEN), "1 ran on an overloaded machine");
  for (const render of [renderJunit, renderCsv]) t.match(render(summary), "overloaded");
});
