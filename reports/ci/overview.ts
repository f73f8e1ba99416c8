/**
 * The headline, table and notes that summarize many runs, for the terminal and for Markdown.
 *
 * A gate is a limit on a figure, such as `--max-redundancy`. The baseline is an earlier result that
 * timings are compared with. The bed is the test bed: the environment that a run used.
 */

import { worstVerdict } from "../../harness/check/verdict.ts";
import type { Verdict, VerdictDocument } from "../../harness/record/types.ts";
import {
  nameWithoutFile,
  requestFileOf,
  scenarioNameOf,
  valuesText,
} from "../../harness/record/variation.ts";
import {
  type Experiment,
  experimentNotes,
  experimentsOf,
  outside,
  passedText,
  shownFigures,
  spreadText,
} from "../model/experiment.ts";
import { failoverNotes } from "../model/failovers.ts";
import { type Caveat, figuresOf, hasCaveat } from "../model/figures.ts";
import { counted, formatMs, formatRedundancy, whole } from "../model/format.ts";
import { groupBy, known, largest, sum } from "../model/lists.ts";
import { type Finding, folderFindingsOf } from "../model/request-folder.ts";
import { labelOf } from "../model/series.ts";
import { linesOf, type ServiceTable, serviceTableOf } from "../model/service-table.ts";
import { testedByAll } from "../model/tested.ts";
import { casesOf } from "./cases.ts";
import { comparisonTable } from "./comparison.ts";
import type { RunEntry, RunSummary, TestCase } from "./summary.ts";

const HEADER = ["result", "scenario", "passed", "downtime", "redundant", "lost", "diverged"];
/** The leading columns hold text; the rest are figures, aligned right. */
export const TEXT_COLUMNS = 2;

export function findingsIn({ runs }: RunSummary): readonly Finding[] {
  return folderFindingsOf(runs.map(({ verdict }) => verdict));
}

export function headline(summary: RunSummary): string {
  const { counts, baseline, shard } = summary;
  const { pass, fail: failed, broken, unknown, skipped } = counts;
  const slower = baseline?.regressions.length ?? 0;
  const others = Object.entries({ failed, broken, unknown, skipped, slower })
    .filter(([, count]) => count > 0)
    .map(([word, count]) => `, ${count} ${word}`);
  const part = shard === null ? "" : ` (shard ${shard.index}/${shard.count})`;
  const { length } = findingsIn(summary);
  const found = length === 0 ? "" : `; ${counted(length, "finding")}`;
  return `${pass} passed${others.join("")}${found}${part}`;
}

/** The table of a compose file's services against faults. Null unless all runs belong to it. */
export function servicesIn(summary: RunSummary): ServiceTable | null {
  const { command, campaign, runs, baseline, skipped } = summary;
  if (command !== "run" || campaign !== null) return null;
  const slower = baseline?.regressions.map(({ scenario }) => scenario);
  return serviceTableOf(
    runs.map(({ verdict }) => verdict),
    slower,
    skipped,
  );
}

/**
 * Whether the comparison with a baseline replaces `overviewTable`. Of several seeds it shows only
 * the median of those that passed, which would hide a run that did not recover.
 */
function isReplacedByComparison(summary: RunSummary): boolean {
  const hasOneRunEach = new Set(summary.runs.map(labelOf)).size === summary.runs.length;
  return hasOneRunEach && comparisonTable(summary).length > 0;
}

export function experimentsIn({ campaign, runs }: RunSummary): readonly Experiment[] {
  return campaign === null ? experimentsOf(runs) : [];
}

/** The grids of a compose file's services against faults, or else the experiments and the rest. */
export function overviewTables(summary: RunSummary): readonly (readonly (readonly string[])[])[] {
  const grids = servicesIn(summary)?.grids.map(linesOf);
  return grids ?? [...experimentsIn(summary).map(experimentTable), ...scenarioTables(summary)];
}

/**
 * The `overviewTable` of the runs outside the experiments, unless there is nothing to show. The
 * files of a folder of requests get a table for each scenario.
 */
export function scenarioTables(summary: RunSummary): readonly (readonly (readonly string[])[])[] {
  const experiments = experimentsIn(summary);
  if (isReplacedByComparison(summary)) return [];
  const runs = outside(experiments, summary.runs);
  const isOfFolder = ({ verdict }: RunEntry): boolean => requestFileOf(verdict) !== undefined;
  const folders = groupBy(runs.filter(isOfFolder), ({ verdict }) => nameWithoutFile(verdict));
  const ofFolders = [...folders].map(([scenario, own]) => {
    const [, ...rows] = overviewTable({ ...summary, runs: own, tests: [], skipped: [] });
    return [HEADER.with(1, scenario), ...rows];
  });
  const table = overviewTable({ ...summary, runs: runs.filter((run) => !isOfFolder(run)) });
  const isEmpty = experiments.length + folders.size > 0 && table.length === 1;
  return isEmpty ? ofFolders : [...ofFolders, table];
}

function experimentTable(experiment: Experiment): readonly (readonly string[])[] {
  const { scenario, cells } = experiment;
  const figures = shownFigures(experiment);
  const titles = figures.map(({ label, unit }) => (unit ? `${label} (${unit})` : label));
  const rows = cells.map((cell) => [
    cell.verdict,
    valuesText(cell.settings),
    passedText(cell),
    ...figures.map((figure) => spreadText(cell, figure)),
  ]);
  return [["result", scenario, "passed", ...titles], ...rows];
}

/** A header, then one row for each scenario or tap file. Times are the worst of all its runs. */
export function overviewTable(summary: RunSummary): readonly (readonly string[])[] {
  const slower = new Map(
    summary.baseline?.regressions.map(({ scenario, verdict }) => [scenario, verdict]),
  );
  const cases = casesOf({ ...summary, baseline: null, problems: [] });
  const rows = [...groupBy(cases, ({ group }) => group)].map(([name, group]) => {
    const file = requestFileOf(group[0]?.run?.verdict ?? {});
    return overviewRow(file ?? name, group, slower.get(name));
  });
  if (summary.command === "run") return [HEADER, ...rows];
  if (summary.command === "suite" && summary.runs.length > 0) {
    const files = rows.map((row) => row.fill("", TEXT_COLUMNS + 1));
    return [HEADER, ...files, ...summary.runs.flatMap(suiteRows)];
  }
  return [["result", "name", "passed"], ...rows.map((row) => row.slice(0, TEXT_COLUMNS + 1))];
}

function suiteRows(run: RunEntry): readonly (readonly string[])[] {
  const { verdict: status, ownCalls } = run.verdict;
  const name = labelOf(run);
  const row = overviewRow(name, [{ status, run }]);
  if (ownCalls === undefined) return [row];
  const { ok, failed, unanswered } = ownCalls;
  const gap = formatMs(figuresOf(run.verdict).ownGapMs);
  return [row, ["", "  your calls", `${ok}/${ok + failed + unanswered}`, gap, "", "", ""]];
}

function overviewRow(
  name: string,
  cases: readonly Pick<TestCase, "status" | "run">[],
  againstBaseline: Verdict = "pass",
): string[] {
  const statuses = cases.map(({ status }) => status).filter((status) => status !== "skipped");
  if (statuses.length === 0) return ["skipped", name, "-", "-", "-", "-", "-"];
  const runs = cases.flatMap(({ run }) => (run === undefined ? [] : figuresOf(run.verdict)));
  const has = (kind: Caveat["kind"]): boolean => runs.some((run) => hasCaveat(run, kind));
  const lost = known(runs.map(({ lostWrites }) => lostWrites));
  const peak = largest(runs.map(({ peakBlocks }) => peakBlocks));
  return [
    worstVerdict([...statuses, againstBaseline]),
    has("exempt from a gate") ? `${name} *` : name,
    `${statuses.filter((status) => status === "pass").length}/${statuses.length}`,
    formatMs(largest(runs.map(({ downtimeMs }) => downtimeMs))) +
      (has("overloaded machine") ? "!" : ""),
    formatRedundancy(largest(runs.map(({ redundancyMs }) => redundancyMs))),
    lost.length === 0 ? "-" : String(sum(lost)),
    peak === null ? "-" : whole(peak),
  ];
}

/** What a reader needs to know to interpret the table. */
export function overviewNotes(summary: RunSummary): readonly string[] {
  const ofExperiments = experimentsIn(summary).flatMap(experimentNotes);
  return [...new Set(ofExperiments), ...scenarioNotes(summary)];
}

/** As `overviewNotes`, without the notes of the experiments' tables. */
export function scenarioNotes(summary: RunSummary): readonly string[] {
  const { runs, skipped } = summary;
  const shown = summary.command === "sim" ? [] : runs.map(({ verdict }) => verdict);
  const tabled = outside(experimentsIn(summary), runs).map(({ verdict }) => verdict);
  const isCompared = isReplacedByComparison(summary);
  const runsWith = (kind: Caveat["kind"]): readonly VerdictDocument[] =>
    shown.filter((run) => hasCaveat(figuresOf(run), kind));
  const names = (kind: Caveat["kind"]): readonly string[] => runsWith(kind).map(scenarioNameOf);
  const services = servicesIn(summary);
  if (services !== null) return services.notes;
  return [
    ...legendOf(shown.length === 0 ? [] : tabled, isCompared),
    ...failoverNotes(shown),
    ...exemptionNotes(runsWith("exempt from a gate")),
    ...(runsWith("overloaded machine").some((run) => tabled.includes(run))
      ? [`${isCompared ? "" : "! "}The machine was overloaded; times may be too high.`]
      : []),
    ...listNote("Violated as expected", names("violated as expected")),
    ...listNote("Lost writes were given up by a resolution or promotion", names("writes given up")),
    ...listNote("Unavailable by design", names("unavailable by design")),
    ...new Set(
      shown
        .flatMap(({ system }) => system?.warnings ?? [])
        .map((text) => `Warning: ${text.replace(/\.$/, "")}.`),
    ),
    ...new Set(skipped.map(({ why }) => `Skipped: ${why}.`)),
  ];
}

function legendOf(runs: readonly VerdictDocument[], isCompared: boolean): readonly string[] {
  if (runs.length === 0) return [];
  const beds = [...new Set(runs.map(({ bed }) => bed))].join(" and ");
  if (isCompared) return [`Bed ${beds}.`];
  const isEqual = runs.every(({ divergence }) => divergence.endBlocks === 0);
  return [
    `Bed ${beds}. Times are each scenario's worst; "-" is not measured.`,
    `Diverged is the most blocks in which the copies differed.${isEqual ? " All ended at 0." : ""}`,
  ];
}

/** The scope of a pass: the faults that took effect, and the checks. Empty for any other result. */
export function exercisedNotes({ verdict, runs }: RunSummary): readonly string[] {
  const tested = verdict === "pass" ? testedByAll(runs.map((run) => run.verdict)) : null;
  return tested === null ? [] : [`Exercised ${tested}.`];
}

function listNote(label: string, names: readonly string[]): readonly string[] {
  return names.length === 0 ? [] : [`${label}: ${[...new Set(names)].join(", ")}.`];
}

function exemptionNotes(exempt: readonly VerdictDocument[]): readonly string[] {
  const byReason = groupBy(exempt, ({ intendedOutage }) =>
    intendedOutage === undefined
      ? "* Exempt from --max-redundancy (the run does not wait for it)"
      : "* Exempt from gate flags (intended outage)",
  );
  return [...byReason].flatMap(([label, group]) =>
    listNote(
      label,
      group.map(({ scenario }) => scenario),
    ),
  );
}
