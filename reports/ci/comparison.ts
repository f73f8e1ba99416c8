/** The table and the notes that compare a command's results with its baseline, for every format. */
import { median } from "../../harness/check/stats.ts";
import { worstVerdict } from "../../harness/check/verdict.ts";
import { formatMs, revisionText, whole } from "../model/format.ts";
import { groupBy, known } from "../model/lists.ts";
import { casesOf } from "./cases.ts";
import type { Change, RunSummary } from "./summary.ts";

const HEADER = ["result", "before → after", "downtime", "redundant", "diverged"];

/** A header and a row for each scenario. Empty without a baseline. */
export function comparisonTable(summary: RunSummary): readonly (readonly string[])[] {
  const cases = groupBy(casesOf(summary), ({ group }) => group);
  const rows = (summary.baseline?.changes ?? []).map((change) => {
    const statuses = (cases.get(change.scenario) ?? []).map(({ status }) => status);
    const worst = worstVerdict(["pass", ...statuses]);
    const isRepaired = summary.baseline?.repaired?.includes(change.scenario) === true;
    return [
      worst === "pass" && change.notCompared !== undefined && !isRepaired ? "no pair" : worst,
      change.scenario,
      cellOf(change, "downtimeMs"),
      cellOf(change, "redundancyMs"),
      cellOf(change, "peakBlocks"),
    ];
  });
  return rows.length === 0 ? [] : [HEADER, ...rows];
}

function cellOf({ before, after }: Change, figure: keyof Change["after"][number]): string {
  const [from, to] = [before, after].map((runs) => {
    const value = median(known(runs.map((run) => run[figure])));
    return figure === "peakBlocks" && value !== null ? whole(value) : formatMs(value);
  });
  if (to === "-") return from === "-" ? "-" : `${from} → -`;
  return `${from?.replace(" ms", "")} → ${to}`;
}

export function baselineNotes({ baseline, project }: RunSummary): readonly string[] {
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
    ...[...groupBy(unmatched, reasonOf)].map(
      ([why, names]) => `Not compared: ${names.join(", ")}; ${why}.`,
    ),
  ];
}
