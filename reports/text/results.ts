/** The summary of many runs on a terminal. */

import { batchCases, casesOf, isTrouble } from "../ci/cases.ts";
import {
  baselineNotes,
  headline,
  overviewNotes,
  overviewTable,
  TEXT_COLUMNS,
} from "../ci/overview.ts";
import type { RunEntry, RunSummary, TestCase } from "../ci/summary.ts";
import { figuresOf } from "../model/figures.ts";
import { formatMs } from "../model/format.ts";
import { plainText } from "../support/escape.ts";
import { painter, type Screen, wrap } from "../support/screen.ts";

const FAILURES_MAX = 10;

export function renderSummary(summary: RunSummary, screen: Screen): string {
  const failures = casesOf({ ...summary, baseline: null, problems: [] }).filter(isTrouble);
  const hidden = failures.length - FAILURES_MAX;
  return paragraphs([
    tableLines(summary, screen),
    overviewNotes(summary).flatMap((note) => wrap(plainText(note), screen.width)),
    ...failures.slice(0, FAILURES_MAX).map((test) => failureLines(test, screen)),
    hidden > 0 ? [`${hidden} more did not pass.`] : [],
    ...batchCases(summary).map((test) => failureLines(test, screen)),
    [`${paintStatus(summary.verdict.toUpperCase(), screen)}  ${headline(summary)}`],
  ]);
}

/** The comparison with the baseline, to follow the output of a single scenario. */
export function renderComparison(summary: RunSummary, screen: Screen): string {
  if (summary.baseline === null) return "";
  return paragraphs([
    baselineNotes(summary).flatMap((note) => wrap(plainText(note), screen.width)),
    ...batchCases(summary).map((test) => failureLines(test, screen)),
  ]);
}

/** One line of progress. */
export function describeRun({ verdict: document }: Pick<RunEntry, "verdict">): string {
  const { scenario, seed, verdict } = document;
  const { downtimeMs: downtime, reasons } = figuresOf(document);
  const [detail = downtime === null ? null : `down ${formatMs(downtime)}`] = reasons;
  return plainText(`${scenario} seed ${seed}: ${verdict}${detail === null ? "" : `, ${detail}`}`);
}

function paragraphs(blocks: readonly (readonly string[])[]): string {
  return blocks.flatMap((lines) => (lines.length > 0 ? `${lines.join("\n")}\n` : [])).join("\n");
}

function tableLines(summary: RunSummary, screen: Screen): readonly string[] {
  const rows = overviewTable(summary).map((row) => row.map(plainText));
  const widths = rows[0]?.map((_, column) =>
    Math.max(...rows.map((row) => row[column]?.length ?? 0)),
  );
  return rows.map((row, index) => {
    const [status = "", ...cells] = row.map((cell, column) => {
      const width = widths?.[column] ?? 0;
      return column < TEXT_COLUMNS ? cell.padEnd(width) : cell.padStart(width);
    });
    return [index === 0 ? status : paintStatus(status, screen), ...cells].join("  ");
  });
}

function failureLines({ group, name, status, why, replay }: TestCase, screen: Screen): string[] {
  const details = why.flatMap((reason) => wrap(plainText(reason), screen.width - 2));
  if (replay !== undefined) details.push(plainText(replay));
  return [
    `${paintStatus(status.toUpperCase(), screen)}  ${plainText(`${group}, ${name}`)}`,
    ...details.map((line) => `  ${line}`),
  ];
}

function paintStatus(word: string, screen: Screen): string {
  const paint = painter(screen);
  if (/^pass/i.test(word)) return paint("green", word);
  return paint(/^(unknown|skipped)/i.test(word) ? "yellow" : "red", word);
}
