/** The layout of `check` and `audit`. Both print text from users' files, so it is escaped. */

import type { Verdict } from "../../../harness/record/types.ts";
import { escapeControls } from "../../../harness/support/input/escape.ts";
import { painter, type Screen } from "../../../reports/support/screen.ts";
import { row } from "./rows.ts";

export type Row = readonly [label: string, text: string];

const COLOURS = { pass: "green", unknown: "yellow", fail: "red", broken: "red" } as const;

export function headline(verdict: Verdict, subject: string, screen: Screen): string {
  const paint = painter(screen);
  return `${paint(COLOURS[verdict], paint("bold", verdict.toUpperCase()))}  ${escapeControls(subject)}\n`;
}

export function renderRows(rows: readonly Row[], screen: Screen): string {
  const lines = rows.flatMap(([label, text]) =>
    row(escapeControls(label), escapeControls(text), screen),
  );
  return `${lines.join("\n")}\n`;
}
