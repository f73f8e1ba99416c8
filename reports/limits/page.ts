/**
 * Renders the results of `faultline limits` as a self-contained HTML page. It prints on one sheet,
 * without its collapsed details.
 */

import { isSimulated } from "../../harness/record/beds.ts";
import { chart } from "../html/chart.ts";
import { page } from "../html/page.ts";
import { badge, cards, command, header, note, section, table } from "../html/parts.ts";
import { type Content, type Html, html } from "../html/template.ts";
import { describeAsGiven, describeFit, describeSetup } from "./answer.ts";
import { assumptionsOf, describeAssumption } from "./assumptions.ts";
import { hasLine, PANEL_HEIGHT, type Palette, panel } from "./chart.ts";
import { type ColumnGroup, columnsOf, LEGEND, lossColumnsOf, nearestFirst } from "./columns.ts";
import { describeCost, partsTableOf } from "./cost.ts";
import type { Curve, Findings, Point, Row } from "./curves.ts";
import { answerOf, byLevel, explanationOf } from "./direct-answer.ts";
import { drPanel } from "./dr-chart.ts";
import { DR_TITLE, describeTradeOff, drColumnsOf, drLegendOf } from "./dr-curve.ts";
import { FIO_COMMAND, needsFlushTime, tabledCurvesOf } from "./flush-range.ts";
import { lagPanels } from "./lag-chart.ts";
import { describeGoals, describeLoad, describeNeeds } from "./question.ts";
import { describeLagMethod, describeRecovery, recoveryFactsOf } from "./recovery.ts";
import { siteLossOf } from "./site-loss-table.ts";
import { siteFactsOf } from "./sites.ts";
import { summaryFactsOf } from "./summary.ts";
import { type Assumption, askedRtt, asksForLimit, type Sweep } from "./sweep.ts";
import { answerTableOf, leadingRowsOf } from "./table.ts";
import { describeTime } from "./units.ts";
import { firstWarnings } from "./warnings.ts";

function questionOf({ sweep }: Findings): string {
  const asked = askedRtt(sweep);
  const goals = describeGoals(sweep.objectives);
  const isGiven = sweep.isImpaired === true || Boolean(sweep.wan?.bytesPerSecond);
  const given = isGiven ? ` With ${sweep.conditions.join(", ")}.` : "";
  const link = sweep.understood === undefined ? given : ` ${sweep.understood}`;
  const asks =
    describeLoad(sweep) || (sweep.request === undefined ? "" : `A request is: ${sweep.request}.`);
  const request = ` ${asks}`.trimEnd() + link;
  const rate = sweep.measurements[0]?.openLoop?.perSecond;
  const load = rate === undefined || sweep.basis?.load ? "" : ` at ${rate} a second`;
  if (asked === null)
    return `How far apart can two sites be and ${sweep.objectives.length === 0 ? "have" : "meet"} ${goals}${load}?${request}`;
  return `Can two sites ${describeAsGiven(asked, sweep)} apart ${sweep.objectives.length === 0 ? "have" : "meet"} ${goals}${load}?${request}`;
}

/** Names the application, the test bed and the date. */
function originOf(sweep: Sweep): string {
  const { system, guest, conditions, bed, startedAt, isDatabase, basis, levels } = sweep;
  const named = guest === undefined || guest.name === "kv" ? "the built-in store (kv)" : guest.name;
  const inVm = isDatabase === true ? "a model of an ordinary database with one log" : named;
  const application =
    system === undefined ? `${inVm}, on the mirrored pair` : (conditions[0] ?? system);
  const date = startedAt === null ? "" : ` on ${startedAt.slice(0, 16).replace("T", " at ")} UTC`;
  if (levels.length === 0) return `An asynchronous copy at a recovery site. Calculated${date}.`;
  if (basis?.load?.isBytesOnly === true) return `A disk on the mirrored pair. Calculated${date}.`;
  return `${sweep.application === undefined ? "Application" : "Protected"}: ${application}. ${isSimulated(bed) ? "Simulated" : "Run on real processes"}${date}.`;
}

function notMeasured(sweep: Sweep): readonly string[] {
  const link = sweep.isImpaired === true ? "" : "jitter, packet loss, ";
  const load = sweep.basis?.load;
  if (load?.isBytesOnly === true || sweep.levels.length === 0)
    return [
      "The load at other times, and its growth.",
      "Other traffic on the link.",
      "A vendor's product, which may compress, or keep a journal of every write.",
    ];
  const isLoaded =
    (load?.clients ?? 1) > 1 || sweep.measurements.some((point) => (point.model ?? point).openLoop);
  const emulated = [
    isSimulated(sweep.bed) || (sweep.basis?.source ?? "measured") !== "measured"
      ? "Your hardware: its time is an input, and its processors are taken to keep up."
      : "Your hardware: both sites shared one machine's processors and disk.",
    sweep.link === undefined
      ? `A real network: ${link}congestion and rerouting.`
      : `The link outside of the ${describeTime(sweep.link.spanMs)} that were pinged, and its other traffic.`,
  ];
  const real = [
    "The link at other times of day, and rare losses. Record those with ping, for --ping.",
    "Other work on the machines of the other sites: only site a is watched for overload.",
  ];
  return [
    ...(sweep.sites === undefined ? emulated : real),
    ...(sweep.request === undefined
      ? ["Whole requests: each sequential write or query adds its own delay (--request)."]
      : []),
    ...(isLoaded && sweep.isDatabase === true
      ? [
          "Row locks and a full connection pool: no request waited for either.",
          "A database's own standby, which overlaps its commits (--system postgres).",
        ]
      : []),
    ...(isLoaded ? [] : ["Load: one client ran at a time, so nothing queued (--rate)."]),
    sweep.measurements.some(({ downtimeMs }) => downtimeMs !== null)
      ? "Rare events and long outages: each downtime is from one site loss."
      : `The loss of a site${sweep.application === undefined ? "" : ", and the downtime of a failover (faultline run)"}.`,
    ...(sweep.system === undefined
      ? ["A vendor's product, which has its own supported limits."]
      : []),
  ];
}

const TONES = { yes: "pass", no: "fail", undecided: "unknown" } as const;
const TITLE = "How far apart can the sites be?";
const THEME: Palette = {
  2: "var(--blue)",
  3: "var(--amber)",
  dr: "var(--green)",
  guide: "var(--muted)",
  objective: "var(--red)",
  background: "var(--panel)",
};
const CHART = { widthMax: 720, height: 296, overTimeHeight: 200 } as const;
/** More would not fit on the sheet. */
const WARNINGS_MAX = 4;

export function renderLimitsPage(findings: Findings): string {
  const { sweep, curves } = findings;
  const isDirect = askedRtt(sweep) !== null || curves.length === 0;
  const rows = leadingRowsOf(findings);
  const costs = byLevel(findings, (curve) => describeCost(curve, sweep));
  const paragraphs = [...explanationOf(findings), ...costs, describeNeeds(findings)].filter(
    Boolean,
  );
  const loss = siteLossOf(findings);
  const { shown: warnings, hidden } = firstWarnings(
    findings,
    WARNINGS_MAX,
    'See "All measurements"',
  );
  const answers = summaryFactsOf(findings);
  const [partsHead, ...parts] = partsTableOf(findings);
  const partsTable = partsHead !== undefined && html`<section>${table(partsHead, parts)}</section>`;
  const sheet = [
    header(
      isDirect ? headingOf(findings) : TITLE,
      html`${questionOf(findings)}<br>${originOf(sweep)}`,
    ),
    rows.length > 0 && answersOf(rows, findings),
    asksForLimit(sweep) && html`<p class="limit">${answerOf(findings)}</p>`,
    paragraphs.map((text) => html`<p class="reason">${text}</p>`),
    findings.recovery?.decision && recoveryOf(findings),
    answers.length > 0 && html`<div class="answers">${cards(answers)}</div>`,
    needsFlushTime(findings) && command("Run on your disks, for --flush fio.txt", FIO_COMMAND),
    !findings.recovery?.decision && sweep.recording !== undefined && recoveryOf(findings),
    warnings.length > 0 && list(warnings, "callout unknown"),
    html`<div class="beside">${partsTable}${sweep.sites === undefined ? chartOf(findings) : sitesOf(sweep, sweep.sites.simulate)}</div>`,
    loss !== null && section(loss.title, table(loss.head, loss.rows)),
    section(
      "Assumptions",
      html`<p class="assumptions">${assumptionsOf(sweep).map(assumption)}</p>`,
    ),
    section("Not measured", list(notMeasured(sweep))),
    curves.length + hidden.length > 0 &&
      html`<details><summary>All measurements</summary>${list(hidden)}${detailsOf(findings)}</details>`,
  ];
  return page(TITLE, html`<div class="sheet">${sheet}</div>`);
}

function answersOf(rows: readonly Row[], findings: Findings): Html {
  const { head, cells, note: legend } = answerTableOf(rows, findings);
  const toned = rows.map(({ answer }, index) => {
    const own = cells[index] ?? [];
    return [...own.slice(0, -1), badge(TONES[answer], own.at(-1))];
  });
  return html`<section class="rows">${table(head, toned)}${note(legend)}</section>`;
}

function recoveryOf(findings: Findings): Content {
  const { recovery } = findings;
  if (recovery === undefined) return null;
  const charts = lagPanels(findings, THEME, CHART.overTimeHeight).map(({ title, plot }) =>
    chart(title, () => plot),
  );
  return [
    recovery.decision && html`<p class="reason">${describeRecovery(findings)}</p>`,
    cards(recoveryFactsOf(findings)),
    charts.length > 0 &&
      section("Load and lag over time", charts, note(describeLagMethod(findings))),
  ];
}

/** The answer alone would blame the distance for every no. */
function headingOf(findings: Findings): string {
  const rows = findings.table.filter(({ isAsked }) => isAsked);
  const [cause, other] = new Set(rows.map((row) => row.cause ?? ""));
  return answerOf(findings) + (cause && other === undefined ? `, because of ${cause}` : "");
}

/** Takes the place of the chart, which would have a single distance. */
function sitesOf(sweep: Sweep, simulate: string): Html {
  const facts = siteFactsOf(sweep).map((fact) => assumption({ ...fact, isDefault: false }));
  return section(
    "Your sites",
    html`<p class="assumptions">${facts}</p>`,
    command("Simulate", simulate),
  );
}

function assumption(assumed: Assumption): Html {
  return html`<span><span class="muted">${assumed.name}:</span> ${describeAssumption(assumed)}</span> `;
}

function list(items: readonly string[], classes = ""): Html {
  return html`<ul class="${classes}">${items.map((item) => html`<li>${item}</li>`)}</ul>`;
}

/** The objective that decides the answer. `limits.svg` has all of them. */
function chartOf(findings: Findings): Content {
  const { curves, objectives } = findings;
  const deciding = curves.map(({ decision, breaksFirst }) => decision?.objective ?? breaksFirst);
  const objective = objectives.find(({ text }) => deciding.includes(text)) ?? objectives[0];
  if (objective === undefined || !hasLine(findings, objective)) return null;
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
    findings.table.some(({ isAsked }) => !isAsked) && answersOf(findings.table, findings),
    curves.map((curve) => tablesOfLevel(curve, sweep)),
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
        note(drLegendOf(sweep)),
      ),
    note(`${LEGEND} ${describeSetup(sweep)}`),
  ];
}

function tablesOfLevel(curve: Curve, sweep: Sweep): Content {
  return tabledCurvesOf(curve, sweep).map(({ title, own }) =>
    section(
      title,
      note(describeFit(own)),
      tableOf(columnsOf(sweep), own.points),
      tableOf(lossColumnsOf(sweep), own.points),
    ),
  );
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
