/**
 * Builds the service table, the result of testing a user's compose file. It has a row for each
 * service and a column for each fault, so a cell is one fault on one service. A cell is "not
 * exercised" (`isIdle`) if no request depended on that service. Every report format draws the table
 * from `serviceTableOf`.
 */
import { isAboutRecovery } from "../../harness/check/concerns.ts";
import { WORST_FIRST } from "../../harness/check/verdict.ts";
import {
  ALL_SERVICES,
  type CellFault,
  cellOf,
  QUICK_FAULTS,
  SLOW_FAULTS,
} from "../../harness/record/cells.ts";
import type { Call, Verdict, VerdictDocument } from "../../harness/record/types.ts";
import { crashText, failuresOf, figuresOf, isIdle } from "./figures.ts";
import { counted, whole } from "./format.ts";
import { groupBy } from "./lists.ts";

export const MEASURES = ["downtime", "failed", "lost", "recovered", "p99", "crashed"] as const;
const LEGEND = "Failed: requests by status. Lost: acknowledged writes. p99: during the fault.";

export interface TableCell {
  /** Of several seeds, the worst. */
  readonly run: VerdictDocument;
  readonly result: Verdict | "not exercised" | "slower";
  /** It failed, but another run of it did not. */
  readonly isIntermittent: boolean;
  /** The lines of each measure. */
  readonly measures: Readonly<Record<(typeof MEASURES)[number], readonly string[]>>;
}

export interface Finding {
  readonly run: VerdictDocument;
  /** Such as `db crash: 270 acknowledged writes lost`. */
  readonly title: string;
  /** A service crashed and came back, which does not fail the cell. */
  readonly isRecovered: boolean;
}

/** A cell that was skipped. It is "not run" unless its fault is not meant for that service. */
interface SkippedCell {
  readonly scenario: string;
  readonly why: string;
  readonly isInapplicable?: boolean;
}

export interface Grid {
  readonly columns: readonly CellFault[];
  /** A cell for each column; null if it was not selected or does not apply. */
  readonly rows: readonly {
    readonly service: string;
    readonly cells: readonly (TableCell | "not run" | null)[];
  }[];
}

export interface ServiceTable {
  /** Nine columns would not fit a screen, so the quick faults and the others have a grid each. */
  readonly grids: readonly Grid[];
  /**
   * Worst first: the runs that did not pass, without those that were only not exercised, and then
   * those in which a service crashed and recovered.
   */
  readonly findings: readonly Finding[];
  readonly notes: readonly string[];
  readonly calls: readonly Call[];
}

/**
 * Null unless every run tested one cell of the table.
 * @param slower the scenarios that regressed
 */
export function serviceTableOf(
  runs: readonly VerdictDocument[],
  slower: readonly string[] = [],
  skipped: readonly SkippedCell[] = [],
): ServiceTable | null {
  const [first] = runs;
  if (first === undefined || runs.some((run) => cellOf(run) === null)) return null;
  const ordered = runs.toSorted(bySeverity);
  const notRun = skipped.filter(({ isInapplicable }) => isInapplicable !== true);
  const names = [...runs, ...notRun].map(({ scenario }) => scenario);
  const rowNames = new Set(names.flatMap((scenario) => cellOf({ ...first, scenario })?.row ?? []));
  const cellNamed = (name: string): TableCell | "not run" | null => {
    const [worst, ...others] = ordered.filter(({ scenario }) => scenario === name);
    if (worst !== undefined) return cellFor(worst, others, slower);
    return names.includes(name) ? "not run" : null;
  };
  const gridOfColumns = (columns: readonly CellFault[]): Grid => {
    const rows = [...rowNames].map((row) => ({
      service: serviceOfRow(row, ordered),
      cells: columns.map((fault) => cellNamed(`${fault}/${row}`)),
    }));
    rows.sort((left, right) => left.service.localeCompare(right.service, "en"));
    return { columns, rows: rows.filter(({ cells }) => cells.some((cell) => cell !== null)) };
  };
  const grids = [QUICK_FAULTS, SLOW_FAULTS]
    .map(gridOfColumns)
    .filter(({ rows }) => rows.length > 0);
  const notes = [...notesOf(grids), ...skipNotes(skipped)];
  return { grids, findings: findingsIn(ordered), notes, calls: callsOf(runs) };
}

/** A row's name has only the letters that a scenario's name may have. */
function serviceOfRow(row: string, runs: readonly VerdictDocument[]): string {
  if (row === ALL_SERVICES) return row;
  const run = runs.find((run) => cellOf(run)?.row === row && run.recovery.length > 0);
  return run?.recovery[0]?.target.split(" ")[0] ?? row;
}

export function findingsIn(runs: readonly VerdictDocument[]): readonly Finding[] {
  return runs.flatMap((run) => {
    if (run.verdict !== "pass" && !isIdle(run)) {
      const title = `${run.scenario}: ${damageOf(run)}${run.intermittent ? " (intermittent)" : ""}`;
      return { run, title, isRecovered: false };
    }
    const crashes = (run.system?.crashes ?? []).map(crashText).join("; ");
    if (crashes === "") return [];
    return { run, title: `${run.scenario}: ${crashes}, and recovered`, isRecovered: true };
  });
}

function skipNotes(skipped: readonly SkippedCell[]): readonly string[] {
  return [...groupBy(skipped, ({ why }) => why)].map(([why, cells]) => {
    const label = cells[0]?.isInapplicable === true ? "Skipped" : "Not run";
    return `${label} (${[...new Set(cells.map(({ scenario }) => scenario))].join(", ")}): ${why}.`;
  });
}

function bySeverity(left: VerdictDocument, right: VerdictDocument): number {
  const ranksOf = (run: VerdictDocument): readonly number[] => [
    isIdle(run) ? -WORST_FIRST.length : -WORST_FIRST.indexOf(run.verdict),
    run.lost.acknowledged,
    Number(recoveredOf(run) === "no"),
    Math.min(figuresOf(run).downtimeMs ?? 0, Number.MAX_VALUE),
  ];
  const others = ranksOf(right);
  const differences = ranksOf(left).map((rank, index) => (others[index] ?? 0) - rank);
  return differences.find((difference) => difference !== 0) ?? 0;
}

function damageOf(run: VerdictDocument): string {
  const { acknowledged } = run.lost;
  const isStalled = run.checks.some((check) => check.code === "writes-stalled");
  const fate = isStalled ? "missing, and new ones no longer appear" : "lost";
  const parts = [
    ...(acknowledged > 0 ? [`${counted(acknowledged, "acknowledged write")} ${fate}`] : []),
    ...(recoveredOf(run) === "no" ? [shortfallOf(run)] : []),
    ...(recoveredOf(run) === "late" ? ["recovered late"] : []),
  ];
  const checks = figuresOf(run).problems.map(({ name }) => name);
  return parts.join(", ") || (run.broken?.code ?? `${checks.join(", ")} did not pass`);
}

function shortfallOf({ checks }: VerdictDocument): string {
  const failed = checks.filter((check) => isAboutRecovery(check) && check.verdict === "fail");
  const isServing = failed.every(({ name }) => name === "capacity");
  return isServing ? "did not regain its capacity" : "did not recover";
}

function recoveredOf({ checks, system }: VerdictDocument): string {
  const own = checks.filter(isAboutRecovery);
  const failed = own.filter(({ verdict }) => verdict === "fail");
  if (failed.length > 0)
    return failed.every((check) => check.code === "recovered-late") ? "late" : "no";
  const isKnown = own.some(({ name }) => name === "convergence");
  if (!isKnown || own.some(({ verdict }) => verdict === "unknown")) return "unknown";
  return system?.withoutPolicy === undefined ? "yes" : "once started";
}

function time(ms: number | null): string {
  if (ms === null) return "-";
  if (!Number.isFinite(ms)) return "no end";
  return ms < 999.5 ? `${whole(ms)} ms` : `${(ms / 1_000).toFixed(1)} s`;
}

function cellFor(
  run: VerdictDocument,
  others: readonly VerdictDocument[],
  slower: readonly string[],
): TableCell {
  const { downtimeMs, lostWrites, faultWriteP99Ms } = figuresOf(run);
  const failures = failuresOf(run);
  const isSlower = run.verdict === "pass" && slower.includes(run.scenario);
  const measures = {
    downtime: [time(downtimeMs) + (run.overload === undefined ? "" : "!")],
    failed: failures?.length === 0 ? ["0"] : (failures ?? ["-"]),
    lost: [lostWrites === null ? "-" : whole(lostWrites)],
    recovered: [recoveredOf(run)],
    p99: [time(faultWriteP99Ms)],
    crashed: (run.system?.crashes ?? []).map(({ service }) => service),
  };
  const verdict = isSlower ? "slower" : run.verdict;
  const hasPassedToo = others.some((other) => other.verdict === "pass");
  const isIntermittent = run.intermittent !== undefined || (run.verdict === "fail" && hasPassedToo);
  return { run, result: isIdle(run) ? "not exercised" : verdict, isIntermittent, measures };
}

/** Undefined for a cell without a run. */
function resultIn(cell: TableCell | "not run" | null): TableCell | undefined {
  return cell === null || cell === "not run" ? undefined : cell;
}

function notesOf(grids: readonly Grid[]): readonly string[] {
  const rows = grids.flatMap((grid) => grid.rows);
  const runsIn = (some: Grid["rows"]): readonly VerdictDocument[] =>
    some.flatMap(({ cells }) => cells.flatMap((cell) => resultIn(cell)?.run ?? []));
  const runs = runsIn(rows);
  const idle = [...groupBy(rows, ({ service }) => service)].flatMap(([service, its]) => {
    const own = runsIn(its);
    const unused = own.filter(isIdle).map(({ scenario }) => scenario);
    return unused.length > 0 && unused.length === own.length ? service : unused;
  });
  const listed = (names: readonly string[], say: (list: string) => string): readonly string[] =>
    names.length === 0 ? [] : [say([...new Set(names)].join(", "))];
  const warnings = new Set(runs.flatMap(({ system }) => system?.warnings ?? []));
  return [
    LEGEND,
    ...loadNotesOf(runs),
    ...(runs.some(({ overload }) => overload !== undefined)
      ? ["! The machine or the stack was overloaded; times may be too high."]
      : []),
    ...listed(idle, (list) => `Not exercised, because no request depends on it: ${list}.`),
    ...listed(
      runs.flatMap(({ system }) => system?.withoutPolicy ?? []),
      (list) => `No restart policy, so Faultline started it again: ${list}.`,
    ),
    ...[...warnings].map((warning) => `Warning: ${warning.replace(/\.$/, "")}.`),
  ];
}

/** The most common rate, and the cells that had another. */
function loadNotesOf(runs: readonly VerdictDocument[]): readonly string[] {
  const rated = runs.filter(({ rate }) => rate !== undefined);
  const [usual, ...others] = [...groupBy(rated, ({ rate }) => String(rate))].sort(
    ([, left], [, right]) => right.length - left.length,
  );
  if (usual === undefined) return [];
  const exceptions = others.map(
    ([rate, cells]) => `; ${rate} in ${cells.map(({ scenario }) => scenario).join(", ")}`,
  );
  return [`Load: ${usual[0]} requests a second${exceptions.join("")}.`];
}

/** For each caller and callee, the observation with the median number of round trips. */
function callsOf(runs: readonly VerdictDocument[]): readonly Call[] {
  const all = runs.flatMap(({ system }) => system?.calls ?? []);
  const rank = ({ isExercised, roundTrips }: Call): number => Number(isExercised) + roundTrips;
  return [...groupBy(all, ({ from, to }) => `${from} ${to}`).values()].flatMap(
    (seen) => seen.toSorted((left, right) => rank(left) - rank(right))[seen.length >> 1] ?? [],
  );
}

/** A grid as lines of text: a header, and for each service its results and then its measures. */
export function linesOf({ columns, rows }: Grid): readonly (readonly string[])[] {
  const body = rows.flatMap(({ service, cells: all }) => {
    const cells = all.map(resultIn);
    const results = all.map((cell) =>
      cell === "not run" ? cell : (cell?.result.replace(/^(fail|broken)$/, upper) ?? "-"),
    );
    const marks = cells.map((cell) => (cell?.isIntermittent ? "intermittent" : ""));
    const measures = MEASURES.flatMap((measure) => {
      const lists = cells.map((cell) =>
        cell?.result === "not exercised" ? [] : cell?.measures[measure],
      );
      return Array.from(
        { length: Math.max(...lists.map((list) => list?.length ?? 0)) },
        (_, line) => [line === 0 ? ` ${measure}` : "", ...lists.map((list) => list?.[line] ?? "")],
      );
    });
    return [[service, ...results], ...(marks.some(Boolean) ? [["", ...marks]] : []), ...measures];
  });
  return [["service", ...columns], ...body];
}

const upper = (word: string): string => word.toUpperCase();
