/**
 * The report of a failed run quotes error lines from logs and HTTP replies. These tests cover which
 * lines are chosen, and that no output format interprets them as markup.
 */
import t from "tap";
import { sampleOf, stampedLinesOf } from "../../harness/bed/containers/engine/saved-log.ts";
import { quotesOf } from "../../harness/check/logs/quotes.ts";
import type { HistoryLine, RunEvent } from "../../harness/record/types.ts";
import { summarizeResults } from "../../reports/ci/cases.ts";
import { renderCsv } from "../../reports/ci/csv.ts";
import { renderJunit } from "../../reports/ci/junit.ts";
import { renderMarkdown } from "../../reports/ci/markdown.ts";
import { renderReport } from "../../reports/html/report.ts";
import { renderVerdict } from "../../reports/text/line.ts";
import { renderSummary } from "../../reports/text/results.ts";
import { entry } from "../chaos/uses/ci/entries.ts";

const SCREEN = { width: 80, colour: false, isTty: false };
const FAULT: RunEvent = {
  ...{ at: 100, source: "harness", what: "fault", state: "injected", step: 1 },
  ...{ fault: "crash-host", target: "db", atInjectUs: 100 },
};

function log(at: number, process: string, line: string): RunEvent {
  return { at, source: `server ${process}`, what: "log", process, line };
}

function reply(at: number, status: number, body: string): HistoryLine {
  return { type: "info", at, process: 1, op: at, error: `status ${status}`, body };
}

await t.test(
  "the last new errors are quoted, and first those of a service that ended",
  async (t) => {
    const events: RunEvent[] = [
      log(10, "db", "ERROR: no table at 10"),
      FAULT,
      log(110, "app", "giving up"),
      { at: 120, source: "harness", what: "exit", process: "app", status: 1, expected: false },
      ...[130, 140].map((at) => log(at, "db", `FATAL: starting up at ${at}`)),
      log(150, "db", "ERROR: no table at 150"),
      log(160, "db", "    error: [Function: onError],"),
      log(170, "cache", "ready"),
    ];
    const lines = [
      reply(50, 503, "warming up"),
      reply(110, 502, "no upstream"),
      ...[120, 130].map((at) => reply(at, 500, `order ${at} failed`)),
    ];
    t.same(quotesOf({ lines, events }).quotes, [
      { kind: "reply", source: "status 500", text: "order 130 failed", count: 2 },
      { kind: "reply", source: "status 502", text: "no upstream", count: 1 },
      { kind: "log", source: "app", text: "giving up", count: 1 },
      { kind: "log", source: "db", text: "FATAL: starting up at 140", count: 2 },
    ]);
    t.same(quotesOf({ lines: [], events: [FAULT, log(170, "cache", "ready")] }), {});
  },
);

await t.test(
  "a container's log is ordered, redacted and sampled without losing errors",
  async (t) => {
    const stamp = (ms: number): string =>
      `2026-01-01T00:00:00.${String(ms).padStart(3, "0")}000000Z`;
    const requests = Array.from({ length: 500 }, (_, index) => `${stamp(index + 2)} GET /${index}`);
    const output = [...requests, `${stamp(1)} \u001b[31mError\u001b[0m: bad hunter2`, ""].join(
      "\n",
    );
    const lines = stampedLinesOf(output, (text) => text.replaceAll("hunter2", "[secret]"));
    t.equal(lines.length, 501);
    const sample = sampleOf(lines);
    t.same(sample[0], { timeMs: Date.UTC(2026, 0, 1) + 1, text: "Error: bad [secret]" });
    t.same(
      sample.slice(1).map(({ text }) => text),
      ["GET /497", "GET /498", "GET /499"],
    );
  },
);

await t.test("every format shows the quotes as text", async (t) => {
  const text = `=1+1 <img src=x> \u001b[2J [a](b) \`\`\` "${"x".repeat(150)}"`;
  const run = entry(300, {
    ...{ verdict: "fail", scenario: "crash/db", bed: "containers", level: 0 },
    checks: [{ name: "processes", verdict: "fail", why: "app ended with status 1" }],
    quotes: [{ kind: "log", source: "app", text, count: 1 }],
  });
  const summary = summarizeResults({ command: "run", commit: "abc", runs: [run] });
  const screens = [renderSummary(summary, SCREEN), renderVerdict(run.verdict, SCREEN)];
  const markup = [renderJunit(summary), renderReport([run]), renderReport([run, run])];
  for (const output of [...screens, ...markup, renderCsv(summary), renderMarkdown(summary)]) {
    t.match(output, /log of app[\s\S]*img src/);
    t.notMatch(output, "\u001b");
  }
  for (const output of markup) t.notMatch(output, "<img");
  for (const output of screens) t.ok(output.split("\n").every(({ length }) => length <= 80));
  const markdown = renderMarkdown(summary).split("\n");
  t.match(
    markdown.filter((line) => line.includes("img src")),
    { length: 1, 0: /^ {4}log of/ },
  );
  t.notMatch(renderVerdict({ ...run.verdict, verdict: "pass" }, SCREEN), "img src");
});
