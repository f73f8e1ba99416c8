/**
 * The HTML report of many runs: an overview, followed by a linked page for each of the worst runs.
 * report.ts calls `manyRunsPage`.
 */

import type { Verdict, VerdictDocument } from "../../harness/record/types.ts";
import type { RunSummary, SkippedScenario } from "../ci/summary.ts";
import type { Trend } from "../history/trends.ts";
import type { ReportedRun } from "../model/details.ts";
import { figuresOf } from "../model/figures.ts";
import { clipped, counted, formatBlocks, formatMs, revisionText, whole } from "../model/format.ts";
import { gatesOverRuns } from "../model/gates.ts";
import { matrixOf } from "../model/matrix.ts";
import type { Regression } from "../model/regression.ts";
import { serviceTableOf } from "../model/service-table.ts";
import { summaryView } from "../model/summary.ts";
import { testedByAll } from "../model/tested.ts";
import { totalsOf, worstFirst } from "../model/totals.ts";
import { comparisonSection } from "./comparison.ts";
import { buildsIn, changesSection, historySection } from "./history.ts";
import { matrixSection } from "./matrix.ts";
import { badge, callout, cards, header, note, searchable, section, table } from "./parts.ts";
import { runPage } from "./run.ts";
import { callMap, findingsOf, type LinkToRun, tableSection } from "./service-table.ts";
import { type Content, type Html, html } from "./template.ts";

export const EVENTS_MAX = 2_000;

/** How many runs, worst first, get each level of detail. These bound the size of the file. */
const SHOWN = { callouts: 3, charts: 20, pages: 200, rows: 2_000 } as const;
const LINKED_EVENTS_MAX = 300;
const REASON_LENGTH_MAX = 300;

export interface Batch {
  /** May be worse than every run's, for example after a regression or with a missing shard. */
  readonly verdict: Verdict;
  readonly skipped: readonly SkippedScenario[];
  readonly notes: readonly string[];
  /** Of the command that made the runs, if one did. It has their commit and their baseline. */
  readonly summary?: RunSummary | undefined;
  /** Each gets one row, beside those of its scenario's runs. */
  readonly regressions: readonly Regression[];
  /** Empty unless the runs are of several builds. */
  readonly trends: readonly Trend[];
}

export function manyRunsPage(unordered: readonly ReportedRun[], batch: Batch): Html {
  const runs = worstFirst(unordered);
  const pages = runs.slice(0, SHOWN.pages);
  const link: LinkToRun = (run, content) => {
    const index = pages.findIndex(({ verdict }) => verdict === run);
    return index < 0 ? content : html`<a href="#run-${index + 1}">${content}</a>`;
  };
  const verdicts = runs.map(({ verdict }) => verdict);
  return html`<div class="overview">${overview(verdicts, batch, link)}</div>${pages.map(linkedPage)}`;
}

function overview(runs: readonly VerdictDocument[], batch: Batch, link: LinkToRun): Content {
  const scenarios = counted(new Set(runs.map(({ scenario }) => scenario)).size, "scenario");
  const project = batch.summary?.project;
  const origin = project?.commit ? ` · ${revisionText(project)}` : "";
  const builds = buildsIn(batch.trends).size;
  const { regressions } = batch;
  const slower = regressions.map(({ scenario }) => scenario);
  const services = serviceTableOf(runs, slower, batch.skipped);
  const tested = batch.verdict === "pass" ? testedByAll(runs) : null;
  const failed = runs
    .filter(({ verdict }) => verdict !== "pass" && services === null)
    .slice(0, SHOWN.callouts);
  const skipped = batch.skipped.map(({ scenario, why }) => [scenario, why]);
  return [
    header(
      [
        badge(batch.verdict),
        " ",
        runs.length === 0 ? "No run records" : counted(runs.length, "run"),
      ],
      runs.length > 0 && `${scenarios}${builds > 0 ? ` · ${counted(builds, "build")}` : origin}`,
    ),
    batch.notes.map((text) =>
      batch.verdict === "pass" ? note(text) : callout("unknown", "Note", text),
    ),
    tested !== null && callout("pass", "Exercised", tested),
    regressions.map(({ scenario, verdict, why }) =>
      callout(verdict, "Regression", `${scenario}: ${why}`),
    ),
    comparisonSection(batch.summary),
    changesSection(batch.trends),
    services !== null && [
      tableSection(services, link),
      findingsOf(services, link),
      gateSection(runs, link),
      callMap(services.calls),
      historySection(batch.trends),
    ],
    failed.map((run) =>
      callout(run.verdict, run.verdict, [
        link(run, `${run.scenario}, seed ${run.seed}`),
        `: ${reason(run)}`,
      ]),
    ),
    runs.length > 0 &&
      services === null && [
        cards(totalsOf(runs, regressions.length)),
        gateSection(runs, link),
        matrixSection(matrixOf(runs), link),
        historySection(batch.trends),
        runList(runs, regressions, link),
      ],
    services === null &&
      skipped.length > 0 &&
      section("Skipped", table(["Scenario", "Reason"], skipped)),
  ];
}

/** How often each gate (a limit on a figure, such as downtime) held. Nothing without gates. */
function gateSection(runs: readonly VerdictDocument[], link: LinkToRun): Content {
  const rows = gatesOverRuns(runs).map(({ verdict, held, judged, worst }) => [
    verdict === "exempt" ? html`<span class="badge muted">EXEMPT</span>` : badge(verdict),
    html`<span class="nowrap">${whole(held)} of ${counted(judged, "run")}</span>`,
    html`<div class="prose">${link(worst.run, worst.run.scenario)}: ${worst.why}</div>`,
  ]);
  return rows.length > 0 && section("Gates", table(["Result", "Held in", "Worst run"], rows));
}

function runList(
  runs: readonly VerdictDocument[],
  regressions: readonly Regression[],
  link: LinkToRun,
): Html {
  const slower = regressions.map(({ scenario, verdict, why }): readonly Content[] => [
    badge(verdict),
    html`<span class="nowrap">${scenario}</span>`,
    false,
    false,
    false,
    html`<div class="prose">regression: ${why}</div>`,
  ]);
  const rows = runs
    .slice(0, SHOWN.rows)
    .map((run) => [
      badge(run.verdict),
      link(run, html`<span class="nowrap">${run.scenario}</span>`),
      run.seed,
      html`<span class="nowrap">${formatMs(figuresOf(run).downtimeMs)}</span>`,
      html`<span class="nowrap">${formatBlocks(figuresOf(run).peakBlocks)}</span>`,
      run.verdict !== "pass" && html`<div class="prose">${reason(run)}</div>`,
    ]);
  return section(
    "Runs",
    searchable(
      "Search runs",
      table(
        ["Result", "Scenario", "Seed", "Downtime", "Peak divergence", "Problem"],
        [...slower, ...rows],
      ),
    ),
    runs.length > rows.length && note(`Showing the worst ${whole(rows.length)} runs.`),
  );
}

function reason(run: VerdictDocument): string {
  const [first, ...others] = summaryView(run).problems.filter(({ tone }) => tone !== undefined);
  const more = others.length === 0 ? "" : ` (and ${others.length} more)`;
  return clipped(first?.value ?? "", REASON_LENGTH_MAX) + more;
}

function linkedPage(run: ReportedRun, index: number): Html {
  const body = runPage(run, { hasCharts: index < SHOWN.charts, eventsMax: LINKED_EVENTS_MAX });
  return html`<article class="run" id="run-${index + 1}"><p><a href="#">← All runs</a></p>${body}</article>`;
}
