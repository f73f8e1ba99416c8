/**
 * Groups many runs into a table for reports/html/matrix.ts. A row is a scenario. A column is a
 * protection level or an external system, on one test bed (the simulator or a real environment).
 */

import { type Summary, summarize } from "../../harness/check/stats.ts";
import { worstVerdict } from "../../harness/check/verdict.ts";
import { protectionLevelOf } from "../../harness/record/level.ts";
import type { Verdict, VerdictDocument } from "../../harness/record/types.ts";
import { figuresOf } from "./figures.ts";
import { groupBy } from "./lists.ts";

export interface MatrixCell {
  readonly verdict: Verdict;
  readonly passed: number;
  readonly runs: readonly VerdictDocument[];
  /** Each run's longest downtime in ms; infinite where the service did not return. */
  readonly downtimes: readonly number[];
  readonly downtime: Summary;
}

export interface Matrix {
  readonly columns: readonly string[];
  readonly rows: readonly {
    readonly name: string;
    readonly faults: readonly string[];
    readonly cells: readonly (MatrixCell | null)[];
  }[];
}

/**
 * A row is a scenario without its `levelN/` prefix. The fault's name alone would pool kills of the
 * active host with kills of the standby. Simulated and real times are not pooled either.
 */
export function matrixOf(runs: readonly VerdictDocument[]): Matrix {
  const columnOf = ({ level, bed, system }: VerdictDocument): string =>
    `${protectionLevelOf({ level }) === null ? system?.name : `Level ${level}`} (${bed})`;
  const columns = [...new Set(runs.map(columnOf))].sort();
  const groups = groupBy(runs, ({ scenario }) => scenario.replace(/^level\d\//, ""));
  const rows = [...groups].map(([name, group]) => ({
    name,
    faults: [...new Set(group.flatMap(({ recovery }) => recovery.map(({ fault }) => fault)))],
    cells: columns.map((column) => cellOf(group.filter((run) => columnOf(run) === column))),
  }));
  return { columns, rows: rows.sort((left, right) => left.name.localeCompare(right.name, "en")) };
}

function cellOf(runs: readonly VerdictDocument[]): MatrixCell | null {
  if (runs.length === 0) return null;
  const downtimes = runs.flatMap((run) => figuresOf(run).downtimeMs ?? []);
  return {
    verdict: worstVerdict(runs.map(({ verdict }) => verdict)),
    passed: runs.filter(({ verdict }) => verdict === "pass").length,
    runs,
    downtimes,
    downtime: summarize(downtimes),
  };
}
