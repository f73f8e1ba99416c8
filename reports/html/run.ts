/**
 * The HTML report of one run: its verdict, headline figures, charts, faults, events and checks.
 * `runPage` is used for a single run, and for each run that an overview links to. A gate is a limit
 * on a figure, such as downtime.
 */

import { SUITE_REPLAY } from "../../harness/record/suite-replay.ts";
import type { CheckResult, VerdictDocument } from "../../harness/record/types.ts";
import { FAULTLINE, quoted } from "../../harness/support/command-line.ts";
import { originOf, scopeNotes } from "../model/conclusion.ts";
import { hasRecord, type ReportedRun, readDetails } from "../model/details.ts";
import { type Fact, factText, unknown } from "../model/fact.ts";
import { failoverViews } from "../model/failovers.ts";
import { isExpectedViolation } from "../model/figures.ts";
import type { RecoveryView } from "../model/recovery.ts";
import { type Stage, UNEXPLAINED } from "../model/stages.ts";
import { notJudgedOf, type SummaryView, summaryView } from "../model/summary.ts";
import { blockMaps } from "./block-maps.ts";
import { conflictSection } from "./conflicts.ts";
import { coverageSection } from "./coverage.ts";
import { eventSection } from "./events.ts";
import { failoverSection } from "./failovers.ts";
import {
  badge,
  callout,
  cards,
  command,
  folded,
  header,
  legend,
  note,
  quoteList,
  section,
  table,
  withLines,
} from "./parts.ts";
import { callMap } from "./service-table.ts";
import { storySection } from "./stories.ts";
import { type Content, type Html, html } from "./template.ts";
import { timeCharts } from "./time-charts.ts";

const STAGE_COLOURS: ReadonlyMap<string, string> = new Map(
  Object.entries({
    detectMs: "var(--amber)",
    arbitrateMs: "var(--blue)",
    startMs: "var(--purple)",
    loadMs: "var(--text)",
    mountMs: "var(--green)",
    osBootMs: "var(--green)",
    recoverMs: "var(--purple)",
    serveMs: "var(--teal)",
    [UNEXPLAINED]: "var(--grey)",
  }),
);
/** Used in turn for any other stages of a downtime, which a tested system may define. */
const OTHER_COLOURS = ["var(--green)", "var(--red)", "var(--text)"];
/** With more faults than this, the list starts collapsed, since it would fill several screens. */
const OPEN_FAULTS_MAX = 8;

export interface RunPageOptions {
  /** False shows the verdict without reading the run folder. */
  readonly hasCharts: boolean;
  readonly eventsMax: number;
  /** Shown below the headline figures. */
  readonly remarks?: Content;
}

export function runPage(run: ReportedRun, options: RunPageOptions): Content {
  const { verdict, title } = run;
  const { hasCharts, eventsMax, remarks } = options;
  const details = hasCharts && hasRecord(run) ? readDetails(run) : null;
  const view = summaryView(verdict);
  const checks = checkRows(verdict);
  const events = details !== null && eventSection(details.timeline, eventsMax, run.record);
  // Logs are read against the charts, so they come directly after them.
  const hasLogs = (details?.timeline.serverLogs.length ?? 0) > 0;
  const notes = view.warnings.filter(({ tone }) => tone === undefined);
  return [
    header(
      [badge(verdict.verdict), " ", verdict.scenario],
      [title && `${title} · `, view.setting, ` · ${originOf([run])}`],
    ),
    scopeNotes([verdict]).map(note),
    verdict.stories?.map(storySection),
    headline(view),
    view.replay === SUITE_REPLAY
      ? note(`To repeat this, ${SUITE_REPLAY}.`)
      : command("Replay", view.replay),
    remarks,
    coverageSection(verdict.coverage),
    failoverSection(failoverViews(verdict), factList(view.failovers)),
    verdict.checks.map(cycleSection),
    view.vms.length > 0 &&
      section(
        "VMs",
        table(
          ["VM", "Result"],
          view.vms.map(({ label, value, tone }) => [
            label,
            html`<span class="${tone}">${value}</span>`,
          ]),
        ),
        details !== null &&
          note(html`The charts and events below are those of ${details.vm}, which fared worst.
<code>faultline trace --vm</code> shows another.`),
      ),
    view.gates.length > 0 && section("Gates", factList(view.gates)),
    details === null
      ? withoutCharts(run)
      : [
          details.damage.map((text) => callout("unknown", "Incomplete record", text)),
          conflictSection(details.conflicts),
          timeCharts(details.timeline, details.traffic, details.curve),
          hasLogs && events,
        ],
    view.recoveries.length > 0 && section("Faults", faultList(view.recoveries)),
    callMap(verdict.system?.calls),
    details !== null && [blockMaps(details.audits), !hasLogs && events],
    checks.length > 0 &&
      section("Checks", table(["Result", "Check", "Finding"], checks, "unlabelled")),
    section(
      "Run",
      factList([...notes, ...view.headline.filter(({ brief }) => brief), ...view.details]),
    ),
  ];
}

function faultList(recoveries: readonly RecoveryView[]): Html {
  const all = html`<div class="columns">${recoveries.map(recovery)}</div>`;
  if (recoveries.length <= OPEN_FAULTS_MAX) return all;
  return html`<details><summary>The figures of all ${recoveries.length} faults</summary>${all}</details>`;
}

function checkRows(verdict: VerdictDocument): readonly Content[][] {
  const row = (result: Html, name: string, why: string): Content[] => [
    result,
    name,
    html`<div class="prose">${withLines(why)}</div>`,
  ];
  return [
    ...verdict.checks.map((check) =>
      row(
        isExpectedViolation(check) ? badge("unknown", "VIOLATED") : badge(check.verdict),
        check.name,
        check.why,
      ),
    ),
    ...notJudgedOf(verdict).map(({ name, why }) =>
      row(html`<span class="badge muted">NOT JUDGED</span>`, name, why),
    ),
  ];
}

function headline(view: SummaryView): Content {
  const { problems, warnings, worst, worstLatency } = view;
  const banner = (fact: Fact): Html =>
    callout(fact.tone ?? "unknown", fact.label, withLines(factText(fact)));
  return [
    problems.map(banner),
    quoteList(view.quotes),
    cards([
      ...(worst?.shares ?? []),
      worst?.downtime ?? unknown("downtime", "not measured"),
      ...view.headline,
      ...worstLatency,
    ]),
    view.tested.map((fact) =>
      fact.tone === undefined ? folded("Exercised", note(fact.value)) : banner(fact),
    ),
    warnings.filter(({ tone }) => tone !== undefined).map(banner),
    worst !== null &&
      worst.stages.length > 0 &&
      section(`Downtime by stage: ${worst.fault}`, stageBar(worst.stages)),
  ];
}

function withoutCharts(run: ReportedRun): Html {
  if (hasRecord(run)) return command("For charts", `${FAULTLINE} report ${quoted(run.record)}`);
  return note("The run folder was not available, so there are no charts or events.");
}

function stageBar(stages: readonly Stage[]): Html {
  const parts = stages.map(({ key, text, ms }, index) => ({
    label: text,
    colour: STAGE_COLOURS.get(key) ?? String(OTHER_COLOURS[index % OTHER_COLOURS.length]),
    ms,
  }));
  const bars = parts.map(
    ({ colour, ms }) => ms !== null && html`<i style="flex:${ms};background:${colour}"></i>`,
  );
  return html`<div class="stages">${bars}</div>${legend(parts)}`;
}

function recovery({ fault, facts }: RecoveryView): Html {
  return html`<div><h3>${fault}</h3>${factList(facts)}</div>`;
}

function factList(facts: readonly Fact[]): Html {
  const items = facts.map(
    (fact) => html`<dt>${fact.label}</dt><dd class="${fact.tone}">${factText(fact)}</dd>`,
  );
  return html`<dl class="facts">${items}</dl>`;
}

/** Draws a cycle of transactions, each of which must precede the next. */
function cycleSection({ name, cycle }: CheckResult): Content {
  if (cycle === undefined) return null;
  const steps = cycle.map(
    ({ name, detail, edge, why }) =>
      html`<li><p><b>${name}</b> <code>${detail}</code></p><p><b>${edge}</b> ${why}</p></li>`,
  );
  return section(
    `Dependency cycle (${name})`,
    html`<ol class="cycle">${steps}</ol>`,
    note(html`Each transaction must come before the next, and the last before the first, so no serial
order exists. <b>ww</b>: overwritten by. <b>wr</b>: read by. <b>rw</b>: read before the write of.`),
  );
}
