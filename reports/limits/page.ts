/** A sweep as a self-contained HTML page. It prints on one sheet, without its folded details. */
import { chart } from "../html/chart.ts";
import { page } from "../html/page.ts";
import { cards, header, note, section, table } from "../html/parts.ts";
import { type Content, type Html, html } from "../html/template.ts";
import type { Fact } from "../model/fact.ts";
import { describeDistance, describeFit, describeSetup } from "./answer.ts";
import { PANEL_HEIGHT, type Palette, panel } from "./chart.ts";
import { type ColumnGroup, columnsOf, LEGEND, lossColumnsOf, nearestFirst } from "./columns.ts";
import type { Curve, Findings, Point } from "./curves.ts";
import { answerAt, answerOf, reasonOf } from "./direct-answer.ts";
import { drPanel } from "./dr-chart.ts";
import { DR_LEGEND, DR_TITLE, describeTradeOff, drColumnsOf } from "./dr-curve.ts";
import { notMeasured, originOf, questionOf, siteLossOf } from "./sheet.ts";
import { askedRtt, subjectOf } from "./sweep.ts";
import { warningsOf } from "./warnings.ts";

const TITLE = "How far apart can the sites be?";
const THEME: Palette = {
  2: "var(--blue)",
  3: "var(--amber)",
  dr: "var(--green)",
  guide: "var(--muted)",
  objective: "var(--red)",
  background: "var(--panel)",
};
const TONES = { yes: "pass", no: "fail", undecided: "unknown" } as const;
const CHART = { widthMax: 720, height: 310 } as const;
/** More would not fit on the sheet. */
const WARNINGS_MAX = 4;

export function renderLimitsPage(findings: Findings): string {
  const { sweep, curves } = findings;
  const isDirect = askedRtt(sweep) !== null;
  const loss = siteLossOf(findings);
  const warnings = warningsOf(findings).toSorted(
    (left, right) => Number(right.includes("FAILED")) - Number(left.includes("FAILED")),
  );
  const hidden = warnings.slice(WARNINGS_MAX);
  const more = hidden.length === 0 ? [] : [`${hidden.length} more in the details of report.html.`];
  const sheet = [
    header(
      isDirect ? answerOf(findings) : TITLE,
      html`${questionOf(findings)}<br>${originOf(sweep)}`,
    ),
    !isDirect && html`<p>${answerOf(findings)}</p>`,
    cards(curves.map((curve) => cardOf(curve, findings))),
    warnings.length > 0 && list([...warnings.slice(0, WARNINGS_MAX), ...more], "callout unknown"),
    chartOf(findings),
    loss !== null && section(loss.title, table(loss.head, loss.rows)),
    section("Not measured", list(notMeasured(sweep))),
    note(describeSetup(sweep)),
    html`<details><summary>All measurements</summary>${list(hidden)}${detailsOf(findings)}</details>`,
  ];
  return page(TITLE, html`<div class="sheet">${sheet}</div>`);
}

function list(items: readonly string[], classes = ""): Html {
  return html`<ul class="${classes}">${items.map((item) => html`<li>${item}</li>`)}</ul>`;
}

/** The objective that decides the answer. `limits.svg` has all of them. */
function chartOf(findings: Findings): Content {
  const { curves, objectives } = findings;
  const deciding = curves.map(({ decision, breaksFirst }) => decision?.objective ?? breaksFirst);
  const objective = objectives.find(({ text }) => deciding.includes(text)) ?? objectives[0];
  if (objective === undefined) return null;
  const drawing = chart(`${objective.text} against the round trip`, (width) => ({
    ...panel({ findings, objective, colours: THEME }),
    width: Math.min(width, CHART.widthMax),
    height: CHART.height,
  }));
  return html`<section>${drawing}</section>`;
}

function detailsOf(findings: Findings): Content {
  const { sweep, curves, dr } = findings;
  return [
    curves.map((curve) =>
      section(
        subjectOf(curve.level, sweep),
        note(describeFit(curve)),
        tableOf(columnsOf(sweep), curve.points),
        tableOf(lossColumnsOf(sweep), curve.points),
      ),
    ),
    dr.length > 0 &&
      section(
        DR_TITLE,
        html`<p>${describeTradeOff(findings)}</p>`,
        dr.length > 1 &&
          chart("Write latency and lost data against the round trip", (width) => ({
            ...drPanel(findings, THEME, PANEL_HEIGHT),
            width: Math.min(width, CHART.widthMax),
          })),
        tableOf(drColumnsOf(sweep), dr),
        note(DR_LEGEND),
      ),
    note(LEGEND),
  ];
}

function tableOf(groups: readonly ColumnGroup[], points: readonly Point[]): Html {
  const columns = groups.flatMap(({ title, columns: group }) =>
    group.map(({ head, cell }) => ({ head: `${title} ${head}`.trim(), cell })),
  );
  return table(
    columns.map(({ head }) => head),
    nearestFirst(points).map((point) => columns.map(({ cell }) => cell(point))),
  );
}

function cardOf(curve: Curve, findings: Findings): Fact {
  const { sweep } = findings;
  const { level, outcome, limit, range } = curve;
  const [label, detail] = [subjectOf(level, sweep), reasonOf(curve, findings)];
  if (askedRtt(sweep) !== null)
    return { label, value: answerAt(curve), tone: TONES[answerAt(curve)], detail };
  const distance = describeDistance(limit?.rttMs ?? range?.to ?? 0, sweep);
  const values = {
    within: distance,
    beyond: `over ${distance}`,
    below: "not met",
    unknown: "unknown",
  };
  const safe = limit === null ? "" : `Plan with ${describeDistance(limit.low, sweep)}. `;
  return { label: `${label} limit`, value: values[outcome], detail: safe + detail };
}
