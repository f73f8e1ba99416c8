/** Renders a command's results as GitHub-flavoured Markdown, for a CI job's step summary. */

import { coverageLines } from "../model/coverage.ts";
import { quoteTexts } from "../model/quotes.ts";
import { type Finding, storiesOnce } from "../model/request-folder.ts";
import { storyTexts } from "../model/stories.ts";
import { markdownText, plainText } from "../support/escape.ts";
import { casesOf, isTrouble } from "./cases.ts";
import { baselineNotes, comparisonTable } from "./comparison.ts";
import {
  exercisedNotes,
  findingsIn,
  headline,
  overviewNotes,
  overviewTables,
  servicesIn,
  TEXT_COLUMNS,
} from "./overview.ts";
import type { RunSummary, TestCase } from "./summary.ts";

/** GitHub drops a step summary that is larger than 1 MiB. */
const FAILURES_MAX = 50;
const REASON_LENGTH_MAX = 2_000;

export function renderMarkdown(summary: RunSummary): string {
  const crashes = (servicesIn(summary)?.findings ?? []).filter(({ isRecovered }) => isRecovered);
  const failures = casesOf(summary).filter(isTrouble);
  const hidden = failures.length - FAILURES_MAX;
  const comparison = comparisonTable(summary);
  const findings = findingsIn(summary);
  const blocks = [
    `## faultline ${summary.command}: ${summary.verdict.toUpperCase()}`,
    headline(summary),
    ...failures.slice(0, FAILURES_MAX).flatMap((test) => failureBlocks(test, findings)),
    ...(hidden > 0 ? [`${hidden} more did not pass.`] : []),
    ...crashes
      .slice(0, FAILURES_MAX)
      .flatMap(({ run, title }) => [
        `**FINDING** ${markdownText(title)}`,
        ...quoteTexts(run).map(codeLine),
      ]),
    ...coverageBlocks(summary),
    ...(comparison.length === 0 ? [] : [tableBlock(comparison)]),
    ...baselineNotes(summary).map(markdownText),
    ...overviewTables(summary).map(tableBlock),
    ...overviewNotes(summary).map(markdownText),
    ...exercisedNotes(summary).map(
      (note) =>
        `<details><summary>What was tested</summary>\n\n${markdownText(note)}\n\n</details>`,
    ),
  ];
  return `${blocks.join("\n\n")}\n\n`;
}

/** An indented code block has no closing fence that its text could contain. */
const codeLine = (line: string): string => `    ${plainText(line)}`;

function coverageBlocks({ runs }: RunSummary): readonly string[] {
  const lines = coverageLines(runs.map(({ verdict }) => verdict));
  return lines.length === 0 ? [] : ["What the checks covered:", lines.map(codeLine).join("\n")];
}

function tableBlock(table: readonly (readonly string[])[]): string {
  const [header = [], ...rows] = table.map((row) => row.map(markdownText));
  const rule = header.map((_, column) => (column < TEXT_COLUMNS ? "---" : "---:"));
  return [header, rule, ...rows].map((row) => `| ${row.join(" | ")} |`).join("\n");
}

function failureBlocks(
  { group, name, status, why, replay, run }: TestCase,
  findings: readonly Finding[],
): readonly string[] {
  const quotes = run === undefined ? [] : quoteTexts(run.verdict);
  const reasons = why.filter((line) => !quotes.includes(line));
  const text = `${group}, ${name}: ${reasons.join("; ")}`.slice(0, REASON_LENGTH_MAX);
  const code = [...quotes, ...(replay === undefined ? [] : [replay])].map(codeLine);
  const { stories = [], remarks = [] } = run ? storiesOnce(run.verdict, findings) : {};
  const story = [...storyTexts({ stories }), ...remarks].map(codeLine);
  const told = story.length === 0 ? [] : [story.join("\n")];
  return [`**${status.toUpperCase()}** ${markdownText(text)}`, ...told, ...code];
}
