/** A sweep as a self-contained HTML page. */
import { chart } from "../html/chart.ts";
import { page } from "../html/page.ts";
import { type Card, callout, cards, header, note, section, table } from "../html/parts.ts";
import { html } from "../html/template.ts";
import { answerOf, describeDistance, describeFit, describeSetup, warningsOf } from "./answer.ts";
import { PANEL_HEIGHT, type Palette, panel } from "./chart.ts";
import { columnsOf, LEGEND } from "./columns.ts";
import type { Curve, Findings } from "./curves.ts";
import { drPanel } from "./dr-chart.ts";
import { DR_LEGEND, DR_TITLE, describeTradeOff, drColumnsOf } from "./dr-curve.ts";
import { subjectOf } from "./sweep.ts";

const TITLE = "How far apart can the sites be?";
const THEME: Palette = {
  2: "var(--blue)",
  3: "var(--amber)",
  dr: "var(--green)",
  guide: "var(--muted)",
  objective: "var(--red)",
  background: "var(--panel)",
};

export function renderLimitsPage(findings: Findings): string {
  const { sweep, curves, objectives } = findings;
  const columns = columnsOf(sweep).flatMap(({ title, columns: group }) =>
    group.map(({ head, cell }) => ({ head: html`${title}<br>${head}`, cell })),
  );
  return page(TITLE, [
    header(TITLE, describeSetup(sweep)),
    html`<p>${answerOf(findings)}</p>`,
    warningsOf(findings).map((warning) => callout("unknown", "Warning", warning)),
    cards(curves.map((curve) => cardOf(curve, findings))),
    objectives.map((objective) =>
      section(
        objective.text,
        chart(`${objective.text} against the measured round trip`, () =>
          panel({ findings, objective, colours: THEME }),
        ),
      ),
    ),
    curves.map(({ level, points }) =>
      section(
        `${subjectOf(level, sweep)}`,
        table(
          columns.map(({ head }) => head),
          points.map((point) => columns.map(({ cell }) => cell(point))),
        ),
      ),
    ),
    findings.dr.length === 0 ? [] : drSection(findings),
    note(LEGEND),
  ]);
}

function drSection(findings: Findings): ReturnType<typeof section> {
  const columns = drColumnsOf(findings.sweep).flatMap(({ title, columns: group }) =>
    group.map(({ head, cell }) => ({ head: html`${title}<br>${head}`, cell })),
  );
  const rows = findings.dr.map((point) => columns.map(({ cell }) => cell(point)));
  return section(DR_TITLE, [
    html`<p>${describeTradeOff(findings)}</p>`,
    chart("Write latency and lost data against the round trip", () =>
      drPanel(findings, THEME, PANEL_HEIGHT),
    ),
    table(
      columns.map(({ head }) => head),
      rows,
    ),
    note(DR_LEGEND),
  ]);
}

function cardOf(curve: Curve, { sweep }: Findings): Card {
  const { level, outcome, limit, range } = curve;
  const distance = describeDistance(limit?.rttMs ?? range?.to ?? 0, sweep);
  const values = {
    within: distance,
    beyond: `over ${distance}`,
    below: "not met",
    unknown: "unknown",
  };
  return {
    label: `${subjectOf(level, sweep)} limit`,
    value: values[outcome],
    detail: describeFit(curve),
  };
}
