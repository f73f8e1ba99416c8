/** Renders the result of `faultline compare` for the terminal or as Markdown. */
import { markdownText, plainText } from "../support/escape.ts";
import { aligned, painter, paragraphs, type Screen, wrap } from "../support/screen.ts";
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
  return paragraphs([
    [paint("bold", item(titleOf(comparison)))],
    aligned(tableOf(comparison)),
    wrap(LEGEND, screen.width).map((line) => paint("dim", line)),
    settingsOf(comparison).map(item),
    warningsOf(comparison).map((warning) => paint("yellow", item(warning))),
  ]);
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
