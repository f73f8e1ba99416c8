/** The requests that a request file ignores are named wherever a result is shown. */
import t from "tap";
import { judgeRun } from "../../chaos/run/judge-run.ts";
import { planOf } from "../../chaos/run/suite/options.ts";
import type { RunEvent } from "../../harness/record/types.ts";
import { parseRequestFile } from "../../harness/workload/requests/syntax/file.ts";
import { summarizeResults } from "../../reports/ci/cases.ts";
import { renderJunit } from "../../reports/ci/junit.ts";
import { renderMarkdown } from "../../reports/ci/markdown.ts";
import { renderReport } from "../../reports/html/report.ts";
import { summaryView } from "../../reports/model/summary.ts";
import { entry } from "../chaos/uses/ci/entries.ts";

await t.test("every summary names an ignored request", async (t) => {
  const file = "### write\nPUT http://shop/\n### health\nGET http://shop/health";
  const why = parseRequestFile(file, "/a.http", {}).ignored;
  const event = { at: 1, source: "harness", what: "requests-ignored", why } as RunEvent;
  const { system } = judgeRun(planOf({ seed: 1 }), { lines: [], events: [event] });
  const run = entry(100, system ? { system } : {});
  const summary = summarizeResults({ command: "run", commit: "", runs: [run] });
  const texts = {
    terminal: JSON.stringify(summaryView(run.verdict).warnings),
    markdown: renderMarkdown(summary),
    json: JSON.stringify(summary),
    junit: renderJunit(summary),
    page: renderReport([run]),
  };
  for (const [name, text] of Object.entries(texts))
    t.match(text, /a\.http\\?:4: this request is ignored/, name);
});
