/** The figures of many runs together, and the order in which the HTML overview shows the runs. */

import { WORST_FIRST } from "../../harness/check/verdict.ts";
import type { VerdictDocument } from "../../harness/record/types.ts";
import type { ReportedRun } from "./details.ts";
import { figuresOf, longestOf, spanOf } from "./figures.ts";
import { formatMs } from "./format.ts";

/** By verdict, then by downtime. */
export function worstFirst(runs: readonly ReportedRun[]): readonly ReportedRun[] {
  return runs
    .map((run) => ({
      run,
      rank: WORST_FIRST.indexOf(run.verdict.verdict),
      downtime: figuresOf(run.verdict).downtimeMs ?? 0,
    }))
    .sort((left, right) => left.rank - right.rank || right.downtime - left.downtime)
    .map(({ run }) => run);
}

/** Short reasons why the downtimes of these runs should not be taken at face value. */
export function caveatsOf(runs: readonly VerdictDocument[]): readonly string[] {
  return [...new Set(runs.flatMap((run) => figuresOf(run).caveats.map(({ kind }) => kind)))];
}

export function longestDowntime(runs: readonly VerdictDocument[]): string {
  const worst = longestOf(runs.flatMap(({ recovery }) => recovery));
  return worst === null || worst.brokenRule !== undefined
    ? "not measured"
    : formatMs(spanOf(worst));
}

/** The scenario stops the service on purpose, so its downtime says nothing about failover. */
export function isIntendedOutage({ verdict, intendedOutage }: VerdictDocument): boolean {
  return verdict === "pass" && intendedOutage !== undefined;
}
