/**
 * Renders the summary of many runs for the terminal. That is a table of scenarios or, for a user's
 * compose file, the service table: a row for each service and a column for each fault.
 */

import { batchCases, casesOf, isTrouble } from "../ci/cases.ts";
import { baselineNotes, comparisonTable } from "../ci/comparison.ts";
import {
  exercisedNotes,
  experimentsIn,
  findingsIn,
  headline,
  overviewTables,
  scenarioNotes,
  scenarioTables,
  servicesIn,
  TEXT_COLUMNS,
} from "../ci/overview.ts";
import type { RunEntry, RunSummary, TestCase } from "../ci/summary.ts";
import { coverageLines } from "../model/coverage.ts";
import { figuresOf, isIdle } from "../model/figures.ts";
import { formatMs } from "../model/format.ts";
import { sum } from "../model/lists.ts";
import { type QuoteView, quoteViews } from "../model/quotes.ts";
import { type Finding, storiesOnce } from "../model/request-folder.ts";
import type { ServiceTable } from "../model/service-table.ts";
import { plainLines, plainText } from "../support/escape.ts";
import { painter, paragraphs, type Screen, widthsOf, wrap } from "../support/screen.ts";
import { experimentBlocks } from "./experiment.ts";
import { commandRow } from "./line.ts";
import { quoteLines } from "./quotes.ts";
import { storyBlock } from "./stories.ts";

const FAILURES_MAX = 10;
/** Columns of the service table, which add up to 80 without the last gap. */
const GRID = { label: 11, cell: 14 };

export function renderSummary(summary: RunSummary, screen: Screen): string {
  const services = servicesIn(summary);
  if (services !== null) return renderServices(summary, services, screen);
  const failures = casesOf({ ...summary, baseline: null, problems: [] }).filter(isTrouble);
  const hidden = failures.length - FAILURES_MAX;
  const findings = findingsIn(summary);
  return paragraphs([
    ...experimentsIn(summary).flatMap((experiment) => experimentBlocks(experiment, screen)),
    ...scenarioTables(summary).map((table) => tableLines(table, screen)),
    ...comparisonBlocks(summary, screen),
    notesOf(summary, screen),
    ...failures.slice(0, FAILURES_MAX).map((test) => failureLines(test, screen, findings)),
    hidden > 0 ? [`${hidden} more did not pass.`] : [],
    ...batchCases(summary).map((test) => failureLines(test, screen)),
    [`${paintStatus(summary.verdict.toUpperCase(), screen)}  ${headline(summary)}`],
  ]);
}

interface FindingText extends Pick<TestCase, "why"> {
  readonly status: TestCase["status"] | "finding";
  readonly title: string;
  readonly quotes?: readonly QuoteView[];
  readonly replay: string | undefined;
}

function findingBlock(finding: FindingText, screen: Screen): readonly string[] {
  const { status, title, why, quotes = [], replay } = finding;
  return [
    ...wrap(plainText(title), screen.width - status.length - 2).map((line, index) =>
      index === 0 ? `${paintStatus(status.toUpperCase(), screen)}  ${line}` : `  ${line}`,
    ),
    ...why
      .flatMap((reason) => wrap(plainLines(reason), screen.width - 2))
      .map((line) => `  ${line}`),
    ...quoteLines(quotes, screen),
    ...(replay ? commandRow("repeat", replay, screen) : []),
  ];
}

/** Findings come first, worst first. */
function renderServices(summary: RunSummary, table: ServiceTable, screen: Screen): string {
  const replayOf = (scenario: string): string | undefined =>
    summary.runs.find(({ verdict }) => verdict.scenario === scenario)?.verdict.replay;
  return paragraphs([
    ...table.findings.map(({ run, title, isRecovered }) => {
      const hint = run.broken === null ? [] : [run.broken.hint];
      const why = isRecovered ? [] : [...figuresOf(run).reasons, ...hint];
      const status = isRecovered ? "finding" : run.verdict;
      const quotes = quoteViews(run);
      const block = findingBlock({ status, title, why, quotes, replay: run.replay }, screen);
      return [...block, ...(run.stories ?? []).flatMap((story) => storyBlock(story, screen))];
    }),
    ...[...summary.tests, ...batchCases(summary)].map(({ status, group, name, why, replay }) =>
      findingBlock(
        { status, title: `${group}, ${name}`, why, replay: replay ?? replayOf(group) },
        screen,
      ),
    ),
    ...overviewTables(summary).map((grid) =>
      grid.flatMap((row) => gridLines(row.map(plainText), screen)),
    ),
    notesOf(summary, screen),
    ...comparisonBlocks(summary, screen),
    [`${paintStatus(summary.verdict.toUpperCase(), screen)}  ${headline(summary)}`],
  ]);
}

function notesOf(summary: RunSummary, screen: Screen): readonly string[] {
  const covered = coverageLines(summary.runs.map(({ verdict }) => verdict));
  const notes = [...scenarioNotes(summary), ...exercisedNotes(summary), ...covered];
  return notes.flatMap((note) => noteLines(note, screen));
}

/** A command at the end of a note is wrapped so that it can be pasted. */
function noteLines(note: string, screen: Screen): readonly string[] {
  const [, text = note, command] = /^((?:Not run|Skipped).*?) Run `(.+)`\.$/.exec(note) ?? [];
  const lines = wrap(plainText(text), screen.width);
  return command === undefined ? lines : [...lines, ...commandRow("run", command, screen)];
}

/** A long name gets a line of its own, and a long cell continues on the next line. */
function gridLines([label = "", ...cells]: readonly string[], screen: Screen): readonly string[] {
  if (label.length >= GRID.label) return [label, ...gridLines(["", ...cells], screen)];
  const wrapped = cells.map((cell) =>
    wrap(cell.length < GRID.cell ? cell : cell.replace(" × ", " "), GRID.cell - 1),
  );
  const height = Math.max(1, ...wrapped.map(({ length }) => length));
  return Array.from({ length: height }, (_, row) => {
    const texts = wrapped.map((lines) => lines[row] ?? "");
    return gridLine(row === 0 ? label : "", texts, screen);
  });
}

function gridLine(label: string, cells: readonly string[], screen: Screen): string {
  const painted = cells.map((cell) => {
    const text = cell.slice(0, GRID.cell - 1);
    const isResult = /^(pass|FAIL|BROKEN|unknown|slower)$/.test(text);
    return (isResult ? paintStatus(text, screen) : text) + " ".repeat(GRID.cell - text.length);
  });
  return (label.padEnd(GRID.label) + painted.join("")).trimEnd();
}

/** The comparison with an earlier result (the baseline), printed after a single scenario. */
export function renderComparison(summary: RunSummary, screen: Screen): string {
  if (summary.baseline === null) return "";
  return paragraphs([
    ...comparisonBlocks(summary, screen),
    ...batchCases(summary).map((test) => failureLines(test, screen)),
  ]);
}

function comparisonBlocks(summary: RunSummary, screen: Screen): readonly (readonly string[])[] {
  const notes = baselineNotes(summary).flatMap((note) => wrap(plainText(note), screen.width));
  return [tableLines(comparisonTable(summary), screen), notes];
}

/** One line of progress. */
export function describeRun({ verdict: document }: Pick<RunEntry, "verdict">): string {
  const { scenario, seed, verdict } = document;
  if (isIdle(document)) return plainText(`${scenario} seed ${seed}: not exercised`);
  const { downtimeMs: downtime, reasons } = figuresOf(document);
  const [detail = downtime === null ? null : `down ${formatMs(downtime)}`] = reasons;
  const [brief] = detail?.split("\n") ?? [];
  return plainText(
    `${scenario} seed ${seed}: ${verdict}${brief === undefined ? "" : `, ${brief}`}`,
  );
}

/** The figures of a name that is too long for the screen go on the next line. */
function tableLines(table: readonly (readonly string[])[], screen: Screen): readonly string[] {
  const rows = table.map((row) => row.map(plainText));
  const widths = widthsOf(rows);
  const [statusWidth = 0, longestName = 0] = widths;
  const spare = screen.width - sum(widths) - 2 * (widths.length - 1);
  const nameWidth = Math.max(0, longestName + Math.min(0, spare));
  return rows.flatMap(([word = "", name = "", ...figures], index) => {
    const padded = word.padEnd(statusWidth);
    const head = `${index === 0 ? padded : paintStatus(padded, screen)}  ${name.padEnd(nameWidth)}`;
    const tail = figures
      .map((cell, column) => `  ${cell.padStart(widths[TEXT_COLUMNS + column] ?? 0)}`)
      .join("")
      .trimEnd();
    return name.length <= nameWidth
      ? head + tail
      : [head, " ".repeat(statusWidth + 2 + nameWidth) + tail];
  });
}

function failureLines(
  { group, name, status, why, replay, run }: TestCase,
  screen: Screen,
  findings: readonly Finding[] = [],
): string[] {
  const { stories = [], remarks = [] } = run ? storiesOnce(run.verdict, findings) : {};
  const broken = run?.verdict.broken;
  // A failed proof quotes its request and the reply, each on a line of its own.
  const reasons = broken
    ? [...why, broken.hint].filter(Boolean).map(plainLines)
    : why.map(plainText);
  const details = [...remarks.map(plainText), ...reasons].flatMap((text) =>
    wrap(text, screen.width - 2),
  );
  if (replay !== undefined) details.push(plainText(replay));
  // tap names a failed assertion by its message, which the details repeat.
  const title = `${group}, ${name.replace(` > ${why[0]}`, "")}`;
  return [
    `${paintStatus(status.toUpperCase(), screen)}  ${plainText(title)}`,
    ...stories.flatMap((story) => storyBlock(story, screen)),
    ...details.map((line) => `  ${line}`),
  ];
}

function paintStatus(word: string, screen: Screen): string {
  const paint = painter(screen);
  if (/^pass/i.test(word)) return paint("green", word);
  return paint(/^(unknown|skipped|finding|no pair)/i.test(word) ? "yellow" : "red", word);
}
