/**
 * The HTML report of many runs: an overview, followed by a linked page for each of the worst runs.
 * report.ts calls `manyRunsPage`.
 */

import type { Verdict, VerdictDocument } from "../../harness/record/types.ts";
import { scenarioNameOf } from "../../harness/record/variation.ts";
import type { RunSummary, SkippedScenario, TestCase } from "../ci/summary.ts";
import type { Trend } from "../history/trends.ts";
import { conclusionOf, originOf, scopeNotes } from "../model/conclusion.ts";
import { whatChanged } from "../model/curves.ts";
import type { ReportedRun } from "../model/details.ts";
import { type Experiment, experimentsOf, outside } from "../model/experiment.ts";
import { failoverNotes } from "../model/failovers.ts";
import { figuresOf } from "../model/figures.ts";
import { clipped, counted, formatBlocks, revisionText, whole } from "../model/format.ts";
import { gatesOverRuns } from "../model/gates.ts";
import { type Matrix, matrixOf } from "../model/matrix.ts";
import type { Regression } from "../model/regression.ts";
import { serviceTableOf } from "../model/service-table.ts";
import { summaryView } from "../model/summary.ts";
import { testedByAll } from "../model/tested.ts";
import { longestDowntime, worstFirst } from "../model/totals.ts";
import { comparisonSection } from "./comparison.ts";
import { chartedRows, downtimeBars } from "./downtime-bars.ts";
import { experimentSection } from "./experiment.ts";
import { buildsIn, changesSection, historySection } from "./history.ts";
import { matrixSection } from "./matrix.ts";
import {
  badge,
  callout,
  folded,
  header,
  note,
  searchable,
  section,
  table,
  withLines,
} from "./parts.ts";
import { folderCoverageSection, folderFindingsSection } from "./request-folder.ts";
import { runPage } from "./run.ts";
import { callMap, findingsOf, type LinkToRun, tableSection } from "./service-table.ts";
import { type Content, type Html, html } from "./template.ts";

export const EVENTS_MAX = 2_000;

/** How many runs get each level of detail. These bound the size of the file. */
const SHOWN = { callouts: 3, charts: 20, pages: 200, rows: 2_000 } as const;
const LINKED_EVENTS_MAX = 300;
const REASON_LENGTH_MAX = 600;

export interface Batch {
  /** May be worse than every run's, for example after a regression or with a missing shard. */
  readonly verdict: Verdict;
  readonly skipped: readonly SkippedScenario[];
  readonly notes: readonly string[];
  /** Of the command that made the runs, if one did. It has their commit and their baseline. */
  readonly summary?: RunSummary | undefined;
  /** The failed tests of a suite that belong to no run. */
  readonly failedTests: readonly TestCase[];
  readonly regressions: readonly Regression[];
  /** Empty unless the runs are of several builds. */
  readonly trends: readonly Trend[];
}

export function manyRunsPage(unordered: readonly ReportedRun[], batch: Batch): Html {
  const runs = worstFirst(unordered);
  const matrix = matrixOf(runs);
  const pages = byInterest(runs, matrix).slice(0, SHOWN.pages);
  const link: LinkToRun = (run, content) => {
    const index = pages.findIndex(({ verdict }) => verdict === run);
    return index < 0 ? content : html`<a href="#run-${index + 1}">${content}</a>`;
  };
  return html`<div class="overview">${overview(runs, matrix, batch, link)}</div>${pages.map(linkedPage)}`;
}

/** The runs that did not pass, then the worst run behind each bar of the chart and each other row. */
function byInterest(runs: readonly ReportedRun[], matrix: Matrix): readonly ReportedRun[] {
  const byVerdict = new Map(runs.map((run) => [run.verdict, run]));
  const leading = [...chartedRows(matrix), ...matrix.rows]
    .flatMap(({ cells }) => cells.flatMap((cell) => cell.runs.slice(0, 1)))
    .flatMap((verdict) => byVerdict.get(verdict) ?? []);
  const troubled = runs.filter(({ verdict }) => verdict.verdict !== "pass");
  return [...new Set([...troubled, ...leading, ...runs])];
}

function overview(
  reported: readonly ReportedRun[],
  matrix: Matrix,
  batch: Batch,
  link: LinkToRun,
): Content {
  const { verdict, regressions, failedTests } = batch;
  const runs = reported.map((run) => run.verdict);
  const slower = regressions.map(({ scenario }) => scenario);
  const services = serviceTableOf(runs, slower, batch.skipped);
  const tested = verdict === "pass" ? testedByAll(runs) : null;
  const findings = { verdict, slower: slower.length, failedTests: failedTests.length };
  // A campaign records only the seeds that did not pass.
  const isConcluded = runs.length > 0 && services === null && !batch.summary?.campaign;
  const experiments = experimentsOf(reported);
  const conclusion = isConcluded && conclusionOf(matrix, findings);
  return [
    headerOf(reported, batch),
    leadOf(experiments, conclusion),
    [...scopeNotes(runs), ...(isConcluded ? failoverNotes(runs) : [])].map(note),
    failedTests
      .slice(0, SHOWN.pages)
      .map(({ group, name, why }) =>
        callout("fail", "Failed test", withLines([`${group}, ${name}`, ...why].join("\n"))),
      ),
    batch.notes.map((text) => (verdict === "pass" ? note(text) : callout("unknown", "Note", text))),
    regressions.map((found) =>
      callout(found.verdict, "Regression", `${found.scenario}: ${found.why}`),
    ),
    changesSection(batch.trends),
    services === null
      ? scenarioSections(reported, experiments, batch, link)
      : [
          comparisonSection(batch.summary),
          tableSection(services, link),
          findingsOf(services, link),
          gateSection(runs, link),
          callMap(services.calls),
        ],
    historySection(batch.trends),
    tested !== null && folded("Exercised", note(tested)),
  ];
}

/** An experiment leads with what changed. */
function leadOf(experiments: readonly Experiment[], conclusion: string | false): Content {
  const [only, ...others] = experiments;
  if (only === undefined || others.length > 0)
    return conclusion && html`<p class="conclusion">${conclusion}</p>`;
  return [
    html`<p class="conclusion">${whatChanged(only)}</p>`,
    conclusion && html`<p>${conclusion}</p>`,
  ];
}

function headerOf(runs: readonly ReportedRun[], { verdict, summary, trends }: Batch): Html {
  if (runs.length === 0) return header([badge(verdict), " No run records"], null);
  const builds = buildsIn(trends).size;
  const project = builds === 0 ? summary?.project : undefined;
  const revision =
    project?.commit && html`<span class="revision"> · ${revisionText(project)}</span>`;
  const facts = [
    originOf(runs, summary?.date),
    counted(new Set(runs.map((run) => scenarioNameOf(run.verdict))).size, "scenario"),
    ...(builds > 0 ? [counted(builds, "build")] : []),
  ];
  return header([badge(verdict), " ", counted(runs.length, "run")], [facts.join(" · "), revision]);
}

function scenarioSections(
  reported: readonly ReportedRun[],
  experiments: readonly Experiment[],
  batch: Batch,
  link: LinkToRun,
): Content {
  const runs = reported.map((run) => run.verdict);
  const others = outside(experiments, reported);
  // Only the table of results has the baseline's figures.
  const matrix = matrixOf(batch.summary?.baseline ? reported : others);
  const failed = runs.filter(({ verdict }) => verdict !== "pass");
  const skipped = batch.skipped.map(({ scenario, why }) => [scenario, why]);
  const hasSharedRows = matrix.rows.some(({ cells }) => cells.some((cell) => cell.runs.length > 1));
  return [
    failed
      .slice(0, SHOWN.callouts)
      .map((run) =>
        callout(run.verdict, run.verdict, [
          link(run, `${run.scenario}, seed ${run.seed}`),
          ": ",
          reason(run),
        ]),
      ),
    folderFindingsSection(runs, link),
    folderCoverageSection(runs),
    experiments.map((experiment) => experimentSection(experiment, experiments.length > 1, link)),
    others.length > 0 && downtimeBars(matrix),
    matrix.rows.length > 0 && matrixSection(matrix, batch, link),
    gateSection(runs, link),
    (hasSharedRows || experiments.length > 0) && runList(runs, link),
    skipped.length > 0 && section("Skipped", table(["Scenario", "Reason"], skipped)),
  ];
}

/** How often each gate (a limit on a figure, such as downtime) held. Nothing without gates. */
function gateSection(runs: readonly VerdictDocument[], link: LinkToRun): Content {
  const rows = gatesOverRuns(runs).map(({ verdict, name, held, judged, worst }) => [
    verdict === "exempt" ? html`<span class="badge muted">EXEMPT</span>` : badge(verdict),
    name,
    html`<span class="nowrap">${whole(held)} of ${counted(judged, "run")}</span>`,
    html`<div class="prose">${link(worst.run, worst.run.scenario)}: ${worst.why}</div>`,
  ]);
  return (
    rows.length > 0 && section("Gates", table(["Result", "Gate", "Held in", "Worst run"], rows))
  );
}

function runList(runs: readonly VerdictDocument[], link: LinkToRun): Html {
  const rows = runs
    .slice(0, SHOWN.rows)
    .map((run) => [
      badge(run.verdict),
      link(run, html`<span class="nowrap">${run.scenario}</span>`),
      run.seed,
      html`<span class="nowrap">${longestDowntime([run])}</span>`,
      html`<span class="nowrap">${formatBlocks(figuresOf(run).peakBlocks)}</span>`,
      run.verdict !== "pass" && html`<div class="prose">${reason(run)}</div>`,
    ]);
  return section(
    "Runs",
    searchable(
      "Search runs",
      table(["Result", "Scenario", "Seed", "Downtime", "Peak divergence", "Problem"], rows),
    ),
    runs.length > rows.length && note(`Showing the worst ${whole(rows.length)} runs.`),
  );
}

function reason(run: VerdictDocument): Content {
  const [first, ...others] = summaryView(run).problems.filter(({ tone }) => tone !== undefined);
  const more = others.length === 0 ? "" : ` (and ${others.length} more)`;
  return withLines(clipped(first?.value ?? "", REASON_LENGTH_MAX) + more);
}

function linkedPage(run: ReportedRun, index: number): Html {
  const body = runPage(run, { hasCharts: index < SHOWN.charts, eventsMax: LINKED_EVENTS_MAX });
  return html`<article class="run" id="run-${index + 1}"><p><a href="#">← All runs</a></p>${body}</article>`;
}
