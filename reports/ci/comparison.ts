/** The table and the notes that compare a command's results with its baseline, for every format. */

import { worstVerdict } from "../../harness/check/verdict.ts";
import { figuresOf } from "../model/figures.ts";
import { formatMs, formatRedundancy, revisionText, whole } from "../model/format.ts";
import { groupBy, known, sum } from "../model/lists.ts";
import { labelOf } from "../model/series.ts";
import { medianOf, type TrackedFigures, type TrackedName } from "../model/tracked.ts";
import { casesOf } from "./cases.ts";
import { processorNotes } from "./processors.ts";
import type { Change, RunSummary } from "./summary.ts";

type Rows = readonly (readonly string[])[];

const HEADER = ["result", "before → after", "downtime", "redundant", "lost", "diverged"];

/** A header, and a row for each scenario, its own calls and their repeats. Empty without a baseline. */
export function comparisonTable(summary: RunSummary): Rows {
  const cases = groupBy(casesOf(summary), ({ group }) => group);
  const runs = groupBy(summary.runs, labelOf);
  const rows = (summary.baseline?.changes ?? []).flatMap((change): Rows => {
    const own = (runs.get(change.scenario) ?? []).map(({ verdict }) => verdict);
    const statuses = (cases.get(change.scenario) ?? []).map(({ status }) => status);
    // The cases of a suite are its assertions, which are grouped by file.
    const ofSuite = summary.command === "suite" ? own.map(({ verdict }) => verdict) : [];
    const worst = worstVerdict(["pass", ...statuses, ...ofSuite]);
    const isRepaired = summary.baseline?.repaired?.includes(change.scenario) === true;
    const lost = known(own.map((run) => figuresOf(run).lostWrites));
    const first = [
      worst === "pass" && change.notCompared !== undefined && !isRepaired ? "no pair" : worst,
      change.scenario,
      cellOf(change, "downtimeMs"),
      cellOf(change, "redundancyMs"),
      lost.length === 0 ? "-" : whole(sum(lost)),
      cellOf(change, "peakBlocks"),
    ];
    return [first, ...repeatRows(change), ...ownCallRows(change)];
  });
  return rows.length === 0 ? [] : [HEADER, ...rows];
}

function repeatRows({ repeats = [] }: Change): Rows {
  return repeats.map((runs, index) => [
    "",
    `  repeat ${index + 1}`,
    medianText(runs, "downtimeMs"),
    medianText(runs, "redundancyMs"),
    "",
    medianText(runs, "peakBlocks"),
  ]);
}

function ownCallRows(change: Change): Rows {
  const { before, after, repeats = [] } = change;
  if (medianOf([...before, ...after], "ownGapMs") === null) return [];
  const row = (name: string, gap: string): readonly string[] => ["", name, gap, "", "", ""];
  return [
    row("  your calls", cellOf(change, "ownGapMs")),
    ...repeats.map((runs, index) => row(`    repeat ${index + 1}`, medianText(runs, "ownGapMs"))),
  ];
}

export function medianText(runs: readonly TrackedFigures[], figure: TrackedName): string {
  const value = medianOf(runs, figure);
  if (figure === "redundancyMs") return formatRedundancy(value);
  return figure === "peakBlocks" && value !== null ? whole(value) : formatMs(value);
}

/** Such as `200 → 700 ms`. */
export function cellOf({ before, after }: Change, figure: TrackedName): string {
  const from = medianText(before, figure);
  const to = medianText(after, figure);
  if (/\d/.test(to)) return `${from.replace(" ms", "")} → ${to}`;
  return from === to ? to : `${from} → ${to}`;
}

function overloadNotes(changes: readonly Change[]): readonly string[] {
  const names = changes
    .filter(({ wasOverloaded, notCompared }) => wasOverloaded && notCompared === undefined)
    .map(({ scenario }) => scenario);
  if (names.length === 0) return [];
  return [`The baseline was overloaded, which can hide an increase in: ${names.join(", ")}.`];
}

export function baselineNotes(summary: RunSummary): readonly string[] {
  const { baseline, project } = summary;
  if (baseline === null) return [];
  const { compared, unmatched, regressions, changes = [], repaired, missing } = baseline;
  if (missing !== undefined)
    return [
      `No baseline: ${missing} has no summary.json, so nothing was compared. It has expired, or no build has stored it yet.`,
    ];
  const reasonOf = (name: string): string =>
    changes.find(({ scenario }) => scenario === name)?.notCompared ?? "it has no pair";
  return [
    `Before: ${revisionText(baseline.project)}. After: ${revisionText(project)}.`,
    `${compared.length} compared, ${regressions.length} slower. Medians of the seeds; diverged is the peak in blocks.`,
    ...(repaired === undefined ? [] : [`Repaired since the baseline: ${repaired.join(", ")}.`]),
    ...overloadNotes(changes),
    ...processorNotes(summary),
    ...[...groupBy(unmatched, reasonOf)].map(
      ([why, names]) => `Not compared: ${names.join(", ")}; ${why}.`,
    ),
  ];
}
