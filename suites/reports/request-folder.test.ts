/** The reports of a folder of requests have a line for each file, and speak for all of them. */
import t from "tap";
import type { Story } from "../../harness/record/story.ts";
import type { VerdictDocument } from "../../harness/record/types.ts";
import { cellName, fileSettingOf } from "../../harness/record/variation.ts";
import { renderAnnotations } from "../../reports/ci/annotations.ts";
import { summarizeResults } from "../../reports/ci/cases.ts";
import { renderJunit } from "../../reports/ci/junit.ts";
import { renderMarkdown } from "../../reports/ci/markdown.ts";
import type { RunEntry, RunSummary } from "../../reports/ci/summary.ts";
import { renderReport } from "../../reports/html/report.ts";
import { folderCoverageOf, folderFindingsOf } from "../../reports/model/request-folder.ts";
import { renderSummary } from "../../reports/text/results.ts";
import { entry } from "../chaos/uses/ci/entries.ts";

const SCREEN = { width: 80, colour: false, isTty: false };
const TABLES = ["lines", "orders", "sessions", "users"];

function runOf(file: string, changes: Partial<VerdictDocument>): RunEntry {
  const vary = { scenario: "level2/kill-active", settings: [fileSettingOf(file)] };
  return entry(900, { scenario: cellName(vary), vary, ...changes });
}

function writing(file: string, names: readonly string[], store = "db"): RunEntry {
  const tables = names.map((name) => ({ name, isById: true, columns: [], varying: [] }));
  const lists = { tables, totals: [], varying: [], changed: [], ignored: [] };
  const read = { name: "read", at: `${file}:9`, tableCount: TABLES.length, ...lists };
  const reads = [{ ...read, store: { name: store, tables: TABLES } }];
  return runOf(file, { coverage: { write: [], reads } });
}

function failing(file: string, table: string, more: Partial<Story> = {}, store = "db"): RunEntry {
  const run = writing(file, [table], store);
  const at = `${file}:9`;
  const story: Story = {
    ...{ check: "durability", title: `Write 7 of ${file} is lost`, at, remedy: "Sync it." },
    reads: [{ name: table, at, request: "", reply: "", finding: "absent", isWhole: false }],
    ...{ sent: [], otherCount: 0, others: [], log: [], ...more },
  };
  const checks = [{ name: story.check, verdict: "fail", why: "1 lost" }] as const;
  const requestFile = `/shop/requests/${file}`;
  return {
    ...run,
    verdict: { ...run.verdict, verdict: "fail", checks, stories: [story], requestFile },
  };
}

function summaryOf(...runs: readonly RunEntry[]): RunSummary {
  return summarizeResults({ command: "run", commit: "", runs });
}

const verdictsOf = (...runs: readonly RunEntry[]) => runs.map(({ verdict }) => verdict);
const BROKEN = { code: "BAD_REQUESTS", message: "the write failed\n< 404", hint: "Correct it." };

await t.test("each file has a line, and one without a proof keeps the folder from passing", (t) => {
  const passing = [writing("order.http", ["lines", "orders"]), writing("user.http", ["users"])];
  t.equal(summaryOf(...passing).verdict, "pass");
  const summary = summaryOf(...passing, runOf("tag.http", { verdict: "broken", broken: BROKEN }));
  t.equal(summary.verdict, "broken");
  const text = renderSummary(summary, SCREEN);
  t.match(text, /^result +level2\/kill-active +passed .* lost .*\npass +order\.http +1\/1 +900 ms/);
  t.match(text, /\nbroken +tag\.http +0\/1/);
  t.match(text, "the write failed\n  < 404\n  Correct it.\n");
  t.match(renderMarkdown(summary), /\| pass \| user\\?\.http \|/);
  t.equal(renderJunit(summary).match(/<testcase .*workload=\w+\.http/g)?.length, 3);
  for (const shown of [text, renderMarkdown(summary), renderReport(summary.runs)]) {
    t.match(shown, "3 of 4 tables of db");
    t.match(shown, /except for lost rows: (<code>)?sessions/);
    t.match(shown, "No data was checked for 1 of 3 request files: tag.http");
  }
  t.end();
});

await t.test("a table covers no namesake in another store", async (t) => {
  const runs = verdictsOf(writing("a.http", ["users"]), writing("b.http", ["orders"], "archive"));
  t.same(folderCoverageOf(runs)?.stores, [
    { name: "archive", covered: ["orders"], untouched: ["lines", "sessions", "users"] },
    { name: "db", covered: ["users"], untouched: ["lines", "orders", "sessions"] },
  ]);
});

await t.test("findings are one only with the same check, tables and cause", async (t) => {
  const countBeside = (other: RunEntry, first = failing("a.http", "orders")): number =>
    folderFindingsOf(verdictsOf(first, other)).length;
  t.equal(countBeside(failing("b.http", "orders")), 1);
  t.equal(countBeside(failing("b.http", "users")), 2);
  t.equal(countBeside(failing("b.http", "orders", {}, "archive")), 2);
  t.equal(countBeside(failing("b.http", "orders", { check: "atomicity" })), 2);
  t.equal(countBeside(failing("b.http", "orders", { remedy: "Retry the job." })), 2);
  const withEvidence = (file: string): RunEntry =>
    failing(file, "orders", { remedy: `It lacked ${file}. Sync it.`, cause: "Sync it." });
  t.equal(countBeside(withEvidence("b.http"), withEvidence("a.http")), 1);
  const byRequest = (file: string): RunEntry => {
    const read = { name: "read", at: `${file}:5`, request: "GET /", reply: "404" };
    return failing(file, "orders", { reads: [{ ...read, finding: "absent", isWhole: false }] });
  };
  t.equal(countBeside(byRequest("b.http"), byRequest("a.http")), 2, "reads share only a name");
});

await t.test("a shared finding is told once, and fails every file", async (t) => {
  const summary = summaryOf(failing("a.http", "orders"), failing("b.http", "orders"));
  for (const text of [renderSummary(summary, SCREEN), renderMarkdown(summary)]) {
    t.match(text, "Write 7 of a.http is lost");
    t.notMatch(text, "Write 7 of b.http");
    t.match(text, "is also that of b.http");
    t.match(text, /2 failed\\?; 1 finding/);
  }
  t.match(renderJunit(summary), "Write 7 of b.http is lost");
  t.match(renderReport(summary.runs), /Findings<\/h2>.*>a\.http<\/a><\/div><div><a.*>b\.http</s);
});

await t.test("an annotation marks the file that has the line", async (t) => {
  const summary = summaryOf(failing("a.http", "orders", { at: "setup.http:4" }));
  t.match(renderAnnotations(summary, "/shop"), "::error file=requests/setup.http,line=4,");
});

await t.test("the name of a file or a table stays text", async (t) => {
  const file = "<img src=x>|[a](b).http";
  const summary = summaryOf(failing(file, "<i>\u001b[2J"), failing(`${file}.http`, "<i>\u001b[2J"));
  t.notMatch(renderReport(summary.runs), /<img|<i>./);
  t.notMatch(renderJunit(summary), "<img");
  t.notMatch(renderSummary(summary, SCREEN), "\u001b");
  const prose = renderMarkdown(summary).replaceAll(/^ {4}.*/gm, "");
  t.notMatch(prose, /(?<!\\)<img|\[a\]\(b\)/);
});
