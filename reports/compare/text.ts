/** Renders the result of `faultline compare` for the terminal or as Markdown. */
import { markdownText, plainText } from "../support/escape.ts";
import { painter, type Screen, wrap } from "../support/screen.ts";
import {
  LEGEND,
  type SystemComparison,
  settingsOf,
  tableOf,
  titleOf,
  warningsOf,
} from "./comparison.ts";

export function renderCompareText(comparison: SystemComparison, screen: Screen): string {
  const paint = painter(screen);
  const item = (text: string): string => wrap(plainText(text), screen.width - 2).join("\n  ");
  const rows = tableOf(comparison).map((row) => row.map(plainText));
  const widthOf = (column: number): number =>
    Math.max(...rows.map((row) => row[column]?.length ?? 0));
  const table = rows.map((row) =>
    row
      .map((cell, column) => cell.padEnd(widthOf(column)))
      .join("  ")
      .trimEnd(),
  );
  const blocks = [
    [paint("bold", item(titleOf(comparison)))],
    table,
    wrap(LEGEND, screen.width).map((line) => paint("dim", line)),
    settingsOf(comparison).map(item),
    warningsOf(comparison).map((warning) => paint("yellow", item(warning))),
  ];
  return `${blocks.flatMap((lines) => (lines.length === 0 ? [] : lines.join("\n"))).join("\n\n")}\n`;
}

export function renderCompareMarkdown(comparison: SystemComparison): string {
  const [head = [], ...rows] = tableOf(comparison).map((row) => row.map(markdownText));
  return [
    `${markdownText(titleOf(comparison))}. ${LEGEND}`,
    "",
    ...[head, head.map(() => "---"), ...rows].map((row) => `| ${row.join(" | ")} |`),
    "",
    ...[...settingsOf(comparison), ...warningsOf(comparison)].map(
      (note) => `- ${markdownText(note)}`,
    ),
    "",
  ].join("\n");
}
