/**
 * Renders the results of `faultline limits` for the terminal: the answer with its parts and
 * assumptions, and on request the tables of each protection level.
 */

import { stripVTControlCharacters } from "node:util";
import type { Fact } from "../model/fact.ts";
import { plainText } from "../support/escape.ts";
import { aligned, heightOf, painter, type Screen, wrap } from "../support/screen.ts";
import { describeFit, describeSetup } from "./answer.ts";
import { assumptionsOf, describeAssumption, describeDefaults } from "./assumptions.ts";
import { columnsOf, LEGEND, lossColumnsOf, nearestFirst } from "./columns.ts";
import { describeCost, partsTableOf } from "./cost.ts";
import type { Curve, Findings, Point, Row } from "./curves.ts";
import { answerOf, byLevel, explanationOf } from "./direct-answer.ts";
import { DR_TITLE, describeTradeOff, drColumnsOf, drLegendOf } from "./dr-curve.ts";
import { endsOf, FIO_COMMAND, needsFlushTime, tabledCurvesOf } from "./flush-range.ts";
import { describeLoad, describeNeeds } from "./question.ts";
import { describeLagMethod, describeRecovery, recoveryFactsOf } from "./recovery.ts";
import { describeBoot } from "./site-loss-table.ts";
import { siteFactsOf } from "./sites.ts";
import { sideAnswersOf, summaryFactsOf } from "./summary.ts";
import { askedRtt, bedSourceOf } from "./sweep.ts";
import { answerTableOf, leadingRowsOf } from "./table.ts";
import { firstWarnings, warningsOf } from "./warnings.ts";

const TEXT_WIDTH_MIN = 20;
/** The command within 80 columns, in a form that a shell still takes. */
const FIO_LINES = `${FIO_COMMAND.replace(" --name", " \\\n  --name")}  # on those disks; then add --flush fio.txt`;

/** The headline, or the table of several answers. It is printed as soon as it is known. */
export function renderAnswer(findings: Findings, screen: Screen): string {
  const rows = leadingRowsOf(findings);
  if (rows.length > 0) return `${answersOf(rows, findings, screen)}\n\n`;
  return `${painter(screen)("bold", wrap(plainText(answerOf(findings)), screen.width).join("\n"))}\n`;
}

/** The last column wraps beside the others. */
function answersOf(rows: readonly Row[], findings: Findings, screen: Screen): string {
  const { head, cells, note } = answerTableOf(rows, findings);
  const all = [head, ...cells];
  const labels = aligned(all.map((row) => row.slice(0, -1)));
  const answers = all.map((row, index) => [labels[index] ?? "", row.at(-1) ?? ""] as const);
  return [labelled(answers, screen), ...wrap(plainText(note), screen.width)].join("\n");
}

/** A terminal's 24 lines. */
const SCREEN_LINES = 24;

interface Layout {
  readonly isVerbose: boolean;
  /** The last lines, with commands and paths. */
  readonly footer: string;
}

/** All that follows the answer. Unless it is verbose, details give way until it fits one screen. */
export function renderLimits(findings: Findings, screen: Screen, layout: Layout): string {
  const { sweep, recovery } = findings;
  const paragraphs = (texts: readonly string[]): string =>
    texts.flatMap((text) => (text === "" ? [] : wrap(plainText(text), screen.width))).join("\n");
  const lead = [describeLoad(sweep), describeRecovery(findings), describeNeeds(findings)];
  const compose = (blocks: readonly string[], gap: string): string =>
    [paragraphs([...explanationOf(findings), ...lead]), ...blocks]
      .concat(needsFlushTime(findings) ? FIO_LINES : [], layout.footer)
      .filter((block) => block !== "")
      .join(`\n${gap}`);
  const costs = paragraphs(byLevel(findings, (curve) => describeCost(curve, sweep)));
  const parts = aligned(partsTableOf(findings)).join("\n");
  if (layout.isVerbose) return compose([costs, parts, ...detailsOf(findings, screen)], "\n");
  // Some questions get a recovery site unasked, for the page's comparison.
  const hasCopy = Boolean(recovery?.decision) || sweep.conditions.includes("--with-dr");
  // The parts are those of one distance, and would explain only that row of a list.
  const isList = askedRtt(sweep) === null && leadingRowsOf(findings).length > 0;
  const warnings = (most: number): string => {
    const { shown } = firstWarnings(findings, most, "See the page, or add --verbose");
    return shown.length === 0 ? "" : painter(screen)("yellow", paragraphs(shown));
  };
  let shown = {
    costs: isList ? "" : costs,
    parts: isList && sweep.application === undefined ? "" : parts,
    facts: factsOf(
      [...(hasCopy ? recoveryFactsOf(findings) : []), ...sideAnswersOf(findings)],
      screen,
    ),
    method: hasCopy ? paragraphs([describeLagMethod(findings) || describeTradeOff(findings)]) : "",
    defaults: paragraphs([describeDefaults(sweep)]),
    warnings: warnings(Infinity),
  };
  const fits = (text: string): boolean => {
    const all = stripVTControlCharacters(renderAnswer(findings, screen) + text);
    return heightOf(all.trimEnd().split("\n"), screen.width) <= SCREEN_LINES;
  };
  const spaced = compose(Object.values(shown), "\n");
  if (fits(spaced)) return spaced;
  const cuts = [
    { warnings: warnings(1) },
    { method: "" },
    { parts: "" },
    { costs: "" },
    { defaults: "" },
  ];
  for (const cut of [...cuts, { warnings: warnings(0) }])
    if (!fits(compose(Object.values(shown), ""))) shown = { ...shown, ...cut };
  return compose(Object.values(shown), "");
}

function factsOf(facts: readonly Fact[], screen: Screen): string {
  return labelled(
    facts.map(({ label, value, detail }) => [label, joinFigure(value, detail)]),
    screen,
  );
}

function detailsOf(findings: Findings, screen: Screen): readonly string[] {
  const paint = painter(screen);
  const paragraph = (text: string): string => wrap(plainText(text), screen.width).join("\n");
  return [
    factsOf([...recoveryFactsOf(findings), ...summaryFactsOf(findings)], screen),
    paragraph(describeLagMethod(findings)),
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
    findings.table.every(({ isAsked }) => isAsked)
      ? ""
      : `All distances\n${answersOf(findings.table, findings, screen)}`,
    ...findings.curves
      .flatMap((curve) => tabledCurvesOf(curve, findings.sweep))
      .flatMap(({ title, own }) => tablesOf(plainText(title), own, findings, screen)),
    ...(findings.dr.length === 0
      ? []
      : [
          `${DR_TITLE}\n${table(findings.dr, findings, screen, drColumnsOf)}`,
          paragraph(`${describeTradeOff(findings)} ${drLegendOf(findings.sweep)}`.trim()),
        ]),
    findings.curves.length === 0
      ? ""
      : paint("dim", paragraph(`${LEGEND} ${describeSetup(findings.sweep)}`)),
  ];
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

function tablesOf(
  subject: string,
  curve: Curve,
  findings: Findings,
  screen: Screen,
): readonly string[] {
  const points = nearestFirst(curve.points);
  if (points.length === 0) return [];
  const fit = (curve.requestFit ?? curve.fit) === null ? "" : `: ${describeFit(curve)}`;
  const lost = points.filter((point) => point.downtimeMs !== null || point.falseFailovers > 0);
  const boot = curve.level === 2 ? describeBoot(findings.sweep) : "";
  const loss = `${subject}: loss of the active site (${sourceOf(curve, findings)}${boot})`;
  return [
    `${wrap(subject + fit, screen.width).join("\n")}\n${table(points, findings, screen)}`,
    lost.length === 0
      ? ""
      : `${wrap(loss, screen.width).join("\n")}\n${table(lost, findings, screen, lossColumnsOf)}`,
  ];
}

/** The slower disks are always simulated. */
function sourceOf(curve: Curve, { curves, sweep }: Findings): string {
  return curves.some(({ byFlush }) => byFlush?.[1] === curve) ? "simulated" : bedSourceOf(sweep);
}

function table(
  points: readonly Point[],
  { sweep, curves, dr }: Findings,
  screen: Screen,
  layout: typeof columnsOf = columnsOf,
): string {
  // Widths come from all levels, so that their tables line up.
  const all = [...curves.flatMap(endsOf).flatMap((curve) => curve.points), ...dr];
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
