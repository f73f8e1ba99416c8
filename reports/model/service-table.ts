/**
 * Builds the service table, the result of testing a user's compose file. It has a row for each
 * service and a column for each fault, so a cell is one fault on one service. A cell is "not
 * exercised" (`isIdle`) if no request depended on that service. Every report format draws the table
 * from `serviceTableOf`.
 */
import { codeOf } from "../../harness/check/codes.ts";
import { WORST_FIRST } from "../../harness/check/verdict.ts";
import { CELL_FAULTS, cellOf } from "../../harness/record/cells.ts";
import type { Call, Verdict, VerdictDocument } from "../../harness/record/types.ts";
import { failuresOf, figuresOf, isIdle } from "./figures.ts";
import { counted, whole } from "./format.ts";
import { groupBy } from "./lists.ts";

export const MEASURES = ["downtime", "failed", "lost", "recovered", "p99"] as const;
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
}

export interface ServiceTable {
  /** A cell for each of `CELL_FAULTS`; null if it did not run. */
  readonly rows: readonly { readonly service: string; readonly cells: (TableCell | null)[] }[];
  /** The runs that did not pass, worst first, without those that were only not exercised. */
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
): ServiceTable | null {
  if (runs.length === 0 || runs.some((run) => cellOf(run) === null)) return null;
  const ordered = runs.toSorted(bySeverity);
  const groups = [...groupBy(ordered, (run) => cellOf(run)?.row ?? "")];
  const rows = groups.map(([row, own]) => ({
    service: own.find(({ recovery }) => recovery[0])?.recovery[0]?.target.split(" ")[0] ?? row,
    cells: CELL_FAULTS.map((fault) => {
      const [worst, ...others] = own.filter((run) => cellOf(run)?.fault === fault);
      return worst === undefined ? null : cellFor(worst, others, slower);
    }),
  }));
  const findings = ordered
    .filter((run) => run.verdict !== "pass" && !isIdle(run))
    .map((run) => ({
      run,
      title: `${run.scenario}: ${damageOf(run)}${run.intermittent ? " (intermittent)" : ""}`,
    }));
  rows.sort((left, right) => left.service.localeCompare(right.service, "en"));
  return { rows, findings, notes: notesOf(rows), calls: callsOf(runs) };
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
  const isStalled = run.checks.some((check) => codeOf(check) === "writes-stalled");
  const fate = isStalled ? "missing, and new ones no longer appear" : "lost";
  const parts = [
    ...(acknowledged > 0 ? [`${counted(acknowledged, "acknowledged write")} ${fate}`] : []),
    ...(recoveredOf(run) === "no" ? ["did not recover"] : []),
    ...(recoveredOf(run) === "late" ? ["recovered late"] : []),
  ];
  const checks = figuresOf(run).problems.map(({ name }) => name);
  return parts.join(", ") || (run.broken?.code ?? `${checks.join(", ")} did not pass`);
}

function recoveredOf({ checks, system }: VerdictDocument): string {
  const names = ["recovery", "convergence", "stability", "processes"];
  const own = checks.filter(({ name }) => names.includes(name));
  const failed = own.filter(({ verdict }) => verdict === "fail");
  if (failed.length > 0)
    return failed.every((check) => codeOf(check) === "recovered-late") ? "late" : "no";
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
  };
  const verdict = isSlower ? "slower" : run.verdict;
  const hasPassedToo = others.some((other) => other.verdict === "pass");
  const isIntermittent = run.intermittent !== undefined || (run.verdict === "fail" && hasPassedToo);
  return { run, result: isIdle(run) ? "not exercised" : verdict, isIntermittent, measures };
}

function notesOf(rows: ServiceTable["rows"]): readonly string[] {
  const cells = rows.flatMap((row) => row.cells.filter((cell) => cell !== null));
  const runs = cells.map(({ run }) => run);
  const idle = rows.flatMap(({ service, cells: all }) => {
    const own = all.flatMap((cell) => cell?.run ?? []);
    return own.every(isIdle) ? service : own.filter(isIdle).map(({ scenario }) => scenario);
  });
  const listed = (names: readonly string[], say: (list: string) => string): readonly string[] =>
    names.length === 0 ? [] : [say([...new Set(names)].join(", "))];
  const warnings = new Set(runs.flatMap(({ system }) => system?.warnings ?? []));
  return [
    LEGEND,
    ...listed(
      runs.flatMap(({ rate }) => (rate === undefined ? [] : String(rate))),
      (rates) => `Load: ${rates} requests a second.`,
    ),
    ...(runs.some(({ overload }) => overload !== undefined)
      ? ["! The machine or the stack was overloaded; times may be too high."]
      : []),
    ...listed(idle, (list) => `Not exercised, because no request depends on it: ${list}.`),
    ...listed(
      runs.flatMap(({ system }) => system?.withoutPolicy ?? []),
      (list) => `No restart policy, so Faultline started it after the crash: ${list}.`,
    ),
    ...[...warnings].map((warning) => `Warning: ${warning.replace(/\.$/, "")}.`),
  ];
}

/** For each caller and callee, the observation with the median number of round trips. */
function callsOf(runs: readonly VerdictDocument[]): readonly Call[] {
  const all = runs.flatMap(({ system }) => system?.calls ?? []);
  const rank = ({ isExercised, roundTrips }: Call): number => Number(isExercised) + roundTrips;
  return [...groupBy(all, ({ from, to }) => `${from} ${to}`).values()].flatMap(
    (seen) => seen.toSorted((left, right) => rank(left) - rank(right))[seen.length >> 1] ?? [],
  );
}

/** The table as lines of text: a header, and for each service its results and then its measures. */
export function gridOf({ rows }: ServiceTable): readonly (readonly string[])[] {
  const body = rows.flatMap(({ service, cells }) => [
    [service, ...cells.map((cell) => cell?.result.replace(/^(fail|broken)$/, upper) ?? "-")],
    ...(cells.some((cell) => cell?.isIntermittent)
      ? [["", ...cells.map((cell) => (cell?.isIntermittent ? "intermittent" : ""))]]
      : []),
    ...MEASURES.flatMap((measure) => {
      const lists = cells.map((cell) =>
        cell?.result === "not exercised" ? [] : cell?.measures[measure],
      );
      return Array.from(
        { length: Math.max(...lists.map((list) => list?.length ?? 0)) },
        (_, line) => [line === 0 ? ` ${measure}` : "", ...lists.map((list) => list?.[line] ?? "")],
      );
    }),
  ]);
  return [["service", ...CELL_FAULTS], ...body];
}

const upper = (word: string): string => word.toUpperCase();
