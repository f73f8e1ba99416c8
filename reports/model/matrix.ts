/** Arranges many runs by what failed, by scenario and by protection level, for the HTML overview. */
import { type Summary, summarize } from "../../harness/check/shared/stats.ts";
import { worstVerdict } from "../../harness/check/verdict.ts";
import { protectionLevelOf } from "../../harness/record/level.ts";
import type { Verdict, VerdictDocument } from "../../harness/record/types.ts";
import { COMMANDS } from "../trace/words.ts";
import type { ReportedRun } from "./details.ts";
import { figuresOf } from "./figures.ts";
import { groupBy } from "./lists.ts";
import { labelOf } from "./series.ts";

/** The runs of one scenario at one level. */
export interface MatrixCell {
  readonly label: string;
  readonly title: string;
  readonly column: string;
  readonly verdict: Verdict;
  readonly passed: number;
  readonly runs: readonly VerdictDocument[];
  /** Each run's longest downtime in ms; infinite where the service did not return. */
  readonly downtimes: readonly number[];
  readonly downtime: Summary;
}

export interface MatrixRow {
  readonly name: string;
  /** What failed. */
  readonly group: string;
  readonly cells: readonly MatrixCell[];
}

export interface Matrix {
  readonly columns: readonly string[];
  readonly rows: readonly MatrixRow[];
}

/** By the fault's name, so that a user's fault that is named like the built-in ones joins them. */
const PARTS: readonly (readonly [string, RegExp])[] = [
  ["A host fails", /(?<!isolate)-host$|^cut-power$/],
  ["The network fails", /-link$|^isolate-host$|^partition$/],
  ["A disk fails", /-(disk|storage|flushes|write)$/],
  ["A site fails", /-site\b/],
  ["The VM fails", /-(guest|machine|bitflip)$/],
  ["The quorum service fails", /-quorum$/],
  ["A clock is wrong", /-clock$/],
];
const REST = { several: "Several parts fail", planned: "Planned operations", other: "Other cases" };
const GROUPS = [...PARTS.map(([group]) => group), ...Object.values(REST)];

/**
 * A row is a scenario without the level in its name. The fault's name alone would pool kills of the
 * active host with kills of the standby. Simulated and real times are not pooled either.
 */
export function matrixOf(runs: readonly ReportedRun[]): Matrix {
  const hasOneBed = new Set(runs.map(({ verdict }) => verdict.bed)).size === 1;
  const columnOf = ({ verdict: { level, bed, system } }: ReportedRun): string => {
    const subject = protectionLevelOf({ level }) === null ? `${system?.name}` : `Level ${level}`;
    return hasOneBed ? subject : `${subject} (${bed})`;
  };
  const columns = [...new Set(runs.map(columnOf))].sort();
  const cells = columns.flatMap((column) => {
    const scenarios = groupBy(
      runs.filter((run) => columnOf(run) === column),
      labelOf,
    );
    return [...scenarios].map(([label, own]) => cellOf(label, column, own));
  });
  const alike = groupBy(cells, ({ label }) => label.replace(/\blevel\d[/-]|[/-]level\d$/, ""));
  // Namesakes at two levels can have different steps, and are then no pair.
  const rows = [...alike].flatMap(([name, namesakes]) =>
    [...groupBy(namesakes, groupOf)].map(([group, own]) => ({ name, group, cells: own })),
  );
  rows.sort(
    (left, right) =>
      GROUPS.indexOf(left.group) - GROUPS.indexOf(right.group) ||
      right.cells.length - left.cells.length ||
      left.name.localeCompare(right.name, "en"),
  );
  return { columns, rows };
}

function groupOf({ runs }: MatrixCell): string {
  const steps = runs.flatMap(({ recovery }) => recovery.map(({ fault }) => fault));
  const parts = steps
    .filter((step) => !COMMANDS.has(step))
    .map((fault) => PARTS.find(([, pattern]) => pattern.test(fault))?.[0] ?? REST.other);
  if (new Set(parts).size > 1) return REST.several;
  return parts[0] ?? (steps.length > 0 ? REST.planned : REST.other);
}

function cellOf(label: string, column: string, own: readonly ReportedRun[]): MatrixCell {
  const runs = own.map(({ verdict }) => verdict);
  const downtimes = runs.flatMap((run) => figuresOf(run).downtimeMs ?? []);
  return {
    label,
    title: own.find(({ title }) => title)?.title ?? label,
    column,
    verdict: worstVerdict(runs.map(({ verdict }) => verdict)),
    passed: runs.filter(({ verdict }) => verdict === "pass").length,
    runs,
    downtimes,
    downtime: summarize(downtimes),
  };
}
