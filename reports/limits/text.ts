/**
 * Renders the results of `faultline limits` for the terminal: the answer, then the tables of each
 * protection level.
 */

import { plainText } from "../support/escape.ts";
import { painter, type Screen, wrap } from "../support/screen.ts";
import { describeFit, describeSetup } from "./answer.ts";
import { assumptionsOf, describeAssumption } from "./assumptions.ts";
import { columnsOf, LEGEND, lossColumnsOf, nearestFirst } from "./columns.ts";
import type { Curve, Findings, Point } from "./curves.ts";
import { answerOf, reasonsOf } from "./direct-answer.ts";
import { DR_LEGEND, DR_TITLE, describeTradeOff, drColumnsOf } from "./dr-curve.ts";
import { fourAnswersOf } from "./four-answers.ts";
import { siteFactsOf } from "./sites.ts";
import { subjectOf } from "./sweep.ts";
import { warningsOf } from "./warnings.ts";

const TEXT_WIDTH_MIN = 20;

/** The first line, which is printed as soon as it is known. */
export function renderAnswer(findings: Findings, screen: Screen): string {
  return `${painter(screen)("bold", wrap(plainText(answerOf(findings)), screen.width).join("\n"))}\n`;
}

/** All that follows the answer. */
export function renderLimits(findings: Findings, screen: Screen): string {
  const paint = painter(screen);
  const paragraph = (text: string): string => wrap(plainText(text), screen.width).join("\n");
  const reasons = reasonsOf(findings).map((reason) => `${paragraph(reason)}\n`);
  const blocks = [
    labelled(
      fourAnswersOf(findings).map(({ label, value, detail }) => [label, joinFigure(value, detail)]),
      screen,
    ),
    paragraph(findings.sweep.understood ?? ""),
    findings.sweep.sites === undefined
      ? ""
      : `Your sites\n${labelled(
          siteFactsOf(findings.sweep).map(({ name, value }) => [`  ${name}`, value]),
          screen,
        )}`,
    warningsOf(findings)
      .map((warning) => paint("yellow", paragraph(warning)))
      .join("\n"),
    `Assumptions\n${labelled(
      assumptionsOf(findings.sweep).map((assumption) => [
        `  ${assumption.name}`,
        describeAssumption(assumption),
      ]),
      screen,
    )}`,
    ...findings.curves.flatMap((curve) => tablesOf(curve, findings, screen)),
    ...(findings.dr.length === 0
      ? []
      : [
          `${DR_TITLE}\n${table(findings.dr, findings, screen, drColumnsOf)}`,
          paragraph(`${describeTradeOff(findings)} ${DR_LEGEND}`.trim()),
        ]),
    paint("dim", paragraph(`${LEGEND} ${describeSetup(findings.sweep)}`)),
  ];
  return `${reasons.join("")}\n${blocks.filter((block) => block !== "").join("\n\n")}\n`;
}

/** A detail either continues its figure's sentence, or is a sentence of its own. */
function joinFigure(value: string, detail = ""): string {
  return `${value}${/^[A-Z]/.test(detail) ? "." : ""} ${detail}`.trim();
}

/** Labels in a column, and their texts wrapped beside them. */
function labelled(rows: readonly (readonly [string, string])[], screen: Screen): string {
  const indent = 2 + Math.max(0, ...rows.map(([label]) => label.length));
  const lines = rows.flatMap(([label, text]) =>
    wrap(plainText(text), Math.max(TEXT_WIDTH_MIN, screen.width - indent)).map(
      (line, index) => (index === 0 ? plainText(label) : "").padEnd(indent) + line,
    ),
  );
  return lines.join("\n");
}

function tablesOf(curve: Curve, findings: Findings, screen: Screen): readonly string[] {
  const subject = plainText(subjectOf(curve.level, findings.sweep));
  const points = nearestFirst(curve.points);
  if (points.length === 0) return [];
  const fit = (curve.requestFit ?? curve.fit) === null ? "" : `: ${describeFit(curve)}`;
  const lost = points.filter((point) => point.downtimeMs !== null || point.falseFailovers > 0);
  return [
    `${subject}${fit}\n${table(points, findings, screen)}`,
    lost.length === 0
      ? ""
      : `${subject}: loss of the active site\n${table(lost, findings, screen, lossColumnsOf)}`,
  ];
}

function table(
  points: readonly Point[],
  { sweep, curves, dr }: Findings,
  screen: Screen,
  layout: typeof columnsOf = columnsOf,
): string {
  // Widths come from all levels, so that their tables line up.
  const all = [...curves.flatMap((curve) => curve.points), ...dr];
  const groups = layout(sweep).map(({ title, columns }) => {
    const padded = columns.map(({ head, cell }) => {
      const width = Math.max(head.length, ...all.map((point) => cell(point).length));
      return [head, ...points.map(cell)].map((text) => text.padStart(width));
    });
    const lines = [title, ...sideBySide(padded, " ")];
    return lines.map((line) => line.padStart(Math.max(...lines.map(({ length }) => length))));
  });
  const fits = sideBySide(groups, "  ").every(({ length }) => length <= screen.width);
  return sideBySide(groups, fits ? "  " : " ")
    .map((line) => line.trimEnd())
    .join("\n");
}

function sideBySide(blocks: readonly (readonly string[])[], gap: string): readonly string[] {
  return (blocks[0] ?? []).map((_, row) => blocks.map((block) => block[row]).join(gap));
}
