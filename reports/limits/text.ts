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
import { budgetRowsOf, describeCost, partsTableOf } from "./cost.ts";
import type { Curve, Findings, Point } from "./curves.ts";
import { answerOf, describeCause, verdictOf } from "./direct-answer.ts";
import { DR_TITLE, describeTradeOff, drColumnsOf, drLegendOf } from "./dr-curve.ts";
import { endsOf, FIO_COMMAND, needsFlushTime, tabledCurvesOf } from "./flush-range.ts";
import { describeAfterFailover, failoverTableOf } from "./placements.ts";
import { describeLoad, describeNeeds } from "./question.ts";
import { describeLagMethod, describeRecovery, recoveryFactsOf } from "./recovery.ts";
import { describeBoot } from "./site-loss-table.ts";
import { siteFactsOf } from "./sites.ts";
import { loadAnswersOf, sideAnswersOf, summaryFactsOf } from "./summary.ts";
import { bedSourceOf, subjectOf } from "./sweep.ts";
import { splitWarnings, warningsOf } from "./warnings.ts";

const TEXT_WIDTH_MIN = 20;
/** The command within 80 columns, in a form that a shell still takes. */
const FIO_LINES = `${FIO_COMMAND.replace(" --name", " \\\n  --name")}  # on those disks; then add --flush fio.txt`;

/** The first line, which is printed as soon as it is known. */
export function renderAnswer(findings: Findings, screen: Screen): string {
  return `${painter(screen)("bold", wrap(plainText(answerOf(findings)), screen.width).join("\n"))}\n`;
}

/** A terminal's 24 lines. */
const SCREEN_LINES = 24;

interface Layout {
  readonly isVerbose: boolean;
  /** The last lines, with commands and paths. */
  readonly footer: string;
}

/** All that follows the answer. Unless it is verbose, details give way until it fits one screen. */
export function renderLimits(
  findings: Findings,
  screen: Screen,
  { isVerbose, footer }: Layout,
): string {
  const paragraph = (text: string): string => wrap(plainText(text), screen.width).join("\n");

  const verdicts = leadOf(findings)
    .map((text) => `${paragraph(text)}\n`)
    .join("");
  const costs = byLevel(findings, (curve) => describeCost(curve, findings.sweep))
    .map((text) => `${paragraph(text)}\n`)
    .join("");
  const rows = partsTableOf(findings);
  const compose = (sentences: string, blocks: readonly string[], gap: string): string =>
    verdicts +
    sentences +
    blocks
      .filter((block) => block !== "")
      .map((block) => `${gap}${block}\n`)
      .join("") +
    (needsFlushTime(findings) ? `${gap}${FIO_LINES}\n${gap}` : "") +
    footer;
  if (isVerbose) return compose(costs, [partsOf(rows), ...detailsOf(findings, screen)], "\n");
  const { own, elsewhere } = splitWarnings(findings);
  const aside = `Warnings about other distances: ${elsewhere.length}. See the page, or add --verbose.`;
  const warnings = elsewhere.length === 0 ? own : [...own, aside];
  const facts = [...recoveryFactsOf(findings), ...sideAnswersOf(findings)];
  const ofLoad = loadAnswersOf(findings);
  let shown = {
    gap: "\n",
    warnings: warnings.length,
    tradeOff: paragraph(describeLagMethod(findings) || describeTradeOff(findings)),
    defaults: Infinity,
    costs,
    rows,
    facts,
  };
  const render = (): string => {
    const isCut = shown.warnings < warnings.length;
    const hidden = isCut ? own.length + elsewhere.length - shown.warnings : 0;
    const more =
      hidden === 0 ? [] : [`Warnings not shown: ${hidden}. See the page, or add --verbose.`];
    const yellow = [...warnings.slice(0, shown.warnings), ...more].map((warning) =>
      painter(screen)("yellow", paragraph(warning)),
    );
    const notes = [paragraph(describeDefaults(findings.sweep, shown.defaults)), ...yellow]
      .join("\n")
      .trim();
    return compose(
      shown.costs,
      [partsOf(shown.rows), factsOf(shown.facts, screen), shown.tradeOff, notes],
      shown.gap,
    );
  };
  const cuts: readonly Partial<typeof shown>[] = [
    { gap: "" },
    ...warnings.map((_, index) => ({ warnings: warnings.length - 1 - index })),
    { tradeOff: "" },
    { defaults: 2 },
    { costs: "", rows: [...rows, ...budgetRowsOf(findings)] },
    { defaults: 1 },
    { facts: facts.filter(({ label }) => !ofLoad.some((fact) => fact.label === label)) },
    { rows: [], facts },
    ...facts.map((_, index) => ({ facts: facts.slice(0, -1 - index) })),
  ];
  const answer = renderAnswer(findings, screen);
  for (const cut of cuts) {
    const lines = stripVTControlCharacters(answer + render())
      .trimEnd()
      .split("\n");
    if (heightOf(lines, screen.width) > SCREEN_LINES) shown = { ...shown, ...cut };
  }
  return render();
}

/** The paragraphs that never give way: the load, each verdict, and what a yes needs. */
function leadOf(findings: Findings): readonly string[] {
  return [
    describeLoad(findings.sweep),
    ...byLevel(findings, (curve) => verdictOf(curve, findings)),
    ...byLevel(findings, describeCause),
    describeAfterFailover(findings),
    describeRecovery(findings),
    describeNeeds(findings),
  ].filter(Boolean);
}

/** One paragraph if all levels have the same, and otherwise one for each. */
function byLevel({ curves, sweep }: Findings, textOf: (curve: Curve) => string): readonly string[] {
  const [only = "", other] = new Set(curves.map(textOf));
  if (other === undefined) return only === "" ? [] : [only.charAt(0).toUpperCase() + only.slice(1)];
  return curves.flatMap((curve) =>
    textOf(curve) === "" ? [] : `${subjectOf(curve.level, sweep)}: ${textOf(curve)}`,
  );
}

const partsOf = (parts: readonly (readonly string[])[]): string => aligned(parts).join("\n");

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
    factsOf(
      [...recoveryFactsOf(findings), ...summaryFactsOf(findings), ...loadAnswersOf(findings)],
      screen,
    ),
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
    ...findings.curves.flatMap((curve) => tablesOfLevel(curve, findings, screen)),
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

function tablesOfLevel(curve: Curve, findings: Findings, screen: Screen): readonly string[] {
  const { sweep } = findings;
  const afterFailover = partsOf(failoverTableOf(curve, sweep));
  return [
    afterFailover &&
      `${plainText(subjectOf(curve.level, sweep))} after a failover\n${afterFailover}`,
    ...tabledCurvesOf(curve, sweep).flatMap(({ title, own }) =>
      tablesOf(plainText(title), own, findings, screen),
    ),
  ];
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
