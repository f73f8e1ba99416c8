/** Every report says what a request file covered, and prints the lines that a story proposes. */
import t from "tap";
import type { Coverage, CoveredRead } from "../../harness/record/coverage.ts";
import type { Story } from "../../harness/record/story.ts";
import type { VerdictDocument } from "../../harness/record/types.ts";
import { summarizeResults } from "../../reports/ci/cases.ts";
import { renderMarkdown } from "../../reports/ci/markdown.ts";
import { coverageSection } from "../../reports/html/coverage.ts";
import { storySection } from "../../reports/html/stories.ts";
import { html } from "../../reports/html/template.ts";
import { renderVerdict } from "../../reports/text/line.ts";
import { storyBlock } from "../../reports/text/stories.ts";
import { RELEASED } from "./sample-runs.ts";

const SCREEN = { width: 80, colour: false, isTty: false };
const NOTHING = { tables: [], totals: [], varying: [], changed: [], ignored: [] };
const ENTRIES = { name: "entries", isById: true, columns: ["name", "text"], varying: ["token"] };
const HOSTILE = "<img src=x>\u001b[2J\n# heading";

function coverageWith(count: Partial<CoveredRead>): Coverage {
  return {
    write: [{ request: "POST http://app:8080/entries", at: "requests.http:2" }],
    reads: [
      { ...NOTHING, name: "read", at: "requests.http:7" },
      { ...NOTHING, name: "read-tables", at: "requests.http:9", tableCount: 176, ...count },
    ],
  };
}

function rowsOf(coverage: Coverage, verdict: VerdictDocument["verdict"] = "pass"): string {
  const text = renderVerdict({ ...RELEASED.verdict, verdict, coverage }, SCREEN, { folder: "run" });
  return text.split("\n\n").find((paragraph) => paragraph.startsWith("  write  ")) ?? "";
}

function markdownOf(...coverages: readonly Coverage[]): string {
  const runs = coverages.map((coverage) => {
    const verdict = { ...RELEASED.verdict, coverage };
    return { ...RELEASED, verdict, record: "", title: "", tookMs: 1 };
  });
  return renderMarkdown(summarizeResults({ command: "run", commit: "", runs }));
}

const pageOf = (coverage: Coverage): string => html`${coverageSection(coverage)}`.markup;

await t.test("the first screen of a pass and of a failure says what was covered", async (t) => {
  const coverage = coverageWith({ tables: [ENTRIES], changed: ["sessions"], ignored: ["jobs"] });
  for (const verdict of ["pass", "fail"] as const) {
    t.same(rowsOf(coverage, verdict).split("\n"), [
      "  write          POST http://app:8080/entries (requests.http:2)",
      "  covered        entries (name, text), the reply of read",
      "  not covered    175 of 176 tables, except for lost rows; changed: sessions;",
      "                 varying: entries.token; ignored: jobs",
    ]);
  }
  t.match(markdownOf(coverage, coverage), /^ {4}covered: entries \(name, text\)/m);
  t.notMatch(markdownOf(coverage, coverage), "first run");
  t.match(markdownOf(coverage, coverageWith({})), "That is the first run");
});

await t.test("a form's page does not crowd out the request that writes", async (t) => {
  const write = ["GET", "POST"].map((method) => ({
    request: `${method} http://app:8080/issues/keyword?template=item`,
    at: "create-issue-keyword.http:4",
  }));
  t.match(rowsOf({ ...coverageWith({}), write }), /^ {2}write +POST /);
});

await t.test("4,000 tables take a few lines, and the page has them all", async (t) => {
  const names = (stem: string, length: number): readonly string[] =>
    Array.from({ length }, (_, index) => `${stem}_with_a_long_name_${index}`);
  const columns = names("column", 60);
  const tables = names("table", 1_000).map((name) => ({ ...ENTRIES, name, columns }));
  const lists = { changed: names("changed", 2_000), ignored: names("ignored", 50) };
  const coverage = coverageWith({ tableCount: 4_000, tables, ...lists });
  const lines = rowsOf(coverage).split("\n");
  t.ok(lines.length <= 8 && lines.every(({ length }) => length <= 80), lines.join("\n"));
  t.match(lines.join(" "), "3,000 of 4,000 tables");
  const page = pageOf(coverage);
  for (const last of [tables.at(-1)?.name, columns.at(-1), lists.changed.at(-1)])
    t.ok(page.includes(`<code>${last}</code>`), String(last));
});

await t.test("a user's names stay text", async (t) => {
  const coverage = coverageWith({ tables: [{ ...ENTRIES, name: HOSTILE }], changed: [HOSTILE] });
  t.notMatch(pageOf(coverage), "<img");
  t.match(pageOf(coverage), /&\S+;img src=x/);
  t.notMatch(rowsOf(coverage), "\u001b");
  t.notMatch(markdownOf(coverage), /^ {0,3}(# heading|<img)/m);
});

await t.test("a story prints every line that it needs, and no empty quote", async (t) => {
  const long = `# @ignore ${"orders.total ".repeat(20).trim()}`;
  const read = { name: "read", at: "a.http:5", request: "", reply: "" };
  const story: Story = {
    check: "durability",
    title: "Write 7 is lost",
    at: "a.http:5",
    sent: [],
    reads: [{ ...read, finding: "whole", isWhole: true }],
    remedy: "Sync the file.",
    allow: { line: "# @allow loss 5s", above: ["the write"] },
    ignore: [{ lines: [long], above: "read (a.http:5)" }],
    otherCount: 0,
    others: [],
    log: [],
  };
  t.same(storyBlock(story, SCREEN), [
    "  Write 7 is lost.",
    "  a.http:5  read: whole",
    "  Sync the file.",
    "  If you accept that, put this line above the write:",
    "    # @allow loss 5s",
    "  Also put this line above read (a.http:5):",
    `    ${long}`,
  ]);
  const page = storySection(story).markup;
  t.match(page, /# @allow loss 5s.*Also put this line.*# @ignore orders/s);
  t.notMatch(page, "<dl>");
  const { allow: _allow, ...ignoring } = story;
  t.match(storyBlock(ignoring, SCREEN).at(-2), "If you accept that, put this line above read");
});
