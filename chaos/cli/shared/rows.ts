/** Formats the two-column output of commands: a verdict headline, then rows of label and text. */
import type { Verdict } from "../../../harness/record/types.ts";
import { escapeControls } from "../../../harness/support/input/escape.ts";
import { type Screen, wrap } from "../../../reports/support/screen.ts";
import { verdictWord } from "../../../reports/text/verdict.ts";

const INDENT = "  ";
const LABEL_WIDTH = 14;

/** A label and its text, wrapped beside it. */
export function row(label: string, text: string, { width }: Screen): readonly string[] {
  const margin = INDENT + " ".repeat(LABEL_WIDTH);
  const [first = "", ...rest] = wrap(text, width - margin.length);
  const gap = label.length < LABEL_WIDTH ? " ".repeat(LABEL_WIDTH - label.length) : "  ";
  return [INDENT + label + gap + first, ...rest.map((line) => margin + line)];
}

export type Row = readonly [label: string, text: string];

export function headline(verdict: Verdict, subject: string, screen: Screen): string {
  return `${verdictWord(verdict, screen)}  ${escapeControls(subject)}\n`;
}

/** The text may come from users' files, so it is escaped. */
export function renderRows(rows: readonly Row[], screen: Screen): string {
  const lines = rows.flatMap(([label, text]) =>
    row(escapeControls(label), escapeControls(text), screen),
  );
  return `${lines.join("\n")}\n`;
}
