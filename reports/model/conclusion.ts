/** The opening words of the HTML report, for a reader who did not make the runs. */
import { basename } from "node:path";
import { lossOf } from "../../harness/check/durability/loss.ts";
import { isSimulated } from "../../harness/record/beds.ts";
import { startedAtOf } from "../../harness/record/run-folder.ts";
import { ASSERTIONS_CHECK, SUITE_REPLAY } from "../../harness/record/suite-replay.ts";
import type { Verdict, VerdictDocument } from "../../harness/record/types.ts";
import type { ReportedRun } from "./details.ts";
import { isEmulated } from "./experiment.ts";
import { figuresOf, hasCaveat } from "./figures.ts";
import { counted, formatMs, whole } from "./format.ts";
import { known, largest, sum } from "./lists.ts";
import type { Matrix, MatrixCell } from "./matrix.ts";
import { isIntendedOutage, longestDowntime } from "./totals.ts";

const LIST = new Intl.ListFormat("en-GB");

/** What the runs alone do not show. */
interface Findings {
  readonly verdict: Verdict;
  readonly slower: number;
  readonly failedTests: number;
}

/** The result with the safety of the data, and the downtime at each level. */
export function conclusionOf(matrix: Matrix, findings: Findings): string {
  const runs = matrix.rows.flatMap(({ cells }) => cells.flatMap((cell) => cell.runs));
  const result = `${resultOf(runs, findings)}; ${safetyOf(runs)}. ${downtimeOf(matrix, runs)}.`;
  return [result, ...overloadNotes(runs)].join(" ");
}

/** Such times can put the levels in the wrong order. */
export function overloadNotes(runs: readonly VerdictDocument[]): readonly string[] {
  const { length } = runs.filter((run) => hasCaveat(figuresOf(run), "overloaded machine"));
  if (length === 0) return [];
  const share =
    length === runs.length ? "" : ` in ${whole(length)} of ${counted(runs.length, "run")}`;
  return [`The machine was overloaded${share}, so these times may be too high.`];
}

function resultOf(runs: readonly VerdictDocument[], findings: Findings): string {
  const { verdict, slower, failedTests } = findings;
  const count = (wanted: Verdict): number => runs.filter((run) => run.verdict === wanted).length;
  const all = counted(runs.length, "run");
  const undecided = count("unknown") + count("broken");
  const troubles = [
    count("fail") > 0 && `${whole(count("fail"))} of ${all} failed`,
    failedTests > 0 && `${counted(failedTests, "test")} failed outside the runs`,
    slower > 0 && `${counted(slower, "case")} ran slower than the baseline`,
    undecided > 0 && `${whole(undecided)} of ${all} gave no result`,
  ].filter((text) => text !== false);
  if (troubles.length > 0) return LIST.format(troubles);
  if (verdict !== "pass") return `The results are incomplete, although ${all} passed`;
  return runs.length === 1 ? "The run passed" : `All ${all} passed`;
}

function safetyOf(runs: readonly VerdictDocument[]): string {
  const checked = known(runs.map((run) => figuresOf(run).lostWrites));
  const lost = sum(runs.map((run) => lossOf(run).acknowledged));
  const givenUp = sum(runs.map((run) => lossOf(run).givenUp ?? 0));
  const silent = sum(runs.map(({ divergence }) => divergence.silentBlocks));
  const mismatches =
    silent === 0 ? "" : `, and the copies had ${counted(silent, "undetected difference")}`;
  if (lost === 0 && checked.length === 0) return `lost writes were not checked${mismatches}`;
  const amount = lost === 0 ? "no acknowledged write" : counted(lost, "acknowledged write");
  const accepted = givenUp === 0 ? "" : ` (${whole(givenUp)} given up)`;
  const scope =
    checked.length === runs.length ? "" : ` in the ${counted(checked.length, "run")} that checked`;
  // A suite's own data is not covered.
  return `Faultline's clients lost ${amount}${accepted}${scope}${mismatches}`;
}

/** Null if these runs measured none. */
function longestIn(cells: readonly MatrixCell[]): string | null {
  const runs = cells.flatMap((cell) => cell.runs).filter((run) => !isIntendedOutage(run));
  const longest = largest(runs.map((run) => figuresOf(run).downtimeMs));
  if (longest === null) return null;
  if (longest === Infinity) return "endless";
  const worst = runs.filter((run) => figuresOf(run).downtimeMs === longest);
  return longestDowntime(runs) + (isEmulated({ runs: worst }) ? " (emulated)" : "");
}

/** Levels are set against each other only in the cases that they share, if there are any. */
function downtimeOf({ columns, rows }: Matrix, all: readonly VerdictDocument[]): string {
  const shared = rows.filter(
    ({ cells }) => cells.filter((cell) => longestIn([cell]) !== null).length === columns.length,
  );
  const compared = shared.length > 0 ? shared : rows;
  const cells = compared.flatMap((row) => row.cells);
  const rest = longestIn(rows.flatMap((row) => (compared.includes(row) ? [] : row.cells)));
  const parts = columns.flatMap((column) => {
    const longest = longestIn(cells.filter((cell) => cell.column === column));
    return longest === null ? [] : `${longest} for ${column}`;
  });
  const ownGap = largest(all.map((run) => figuresOf(run).ownGapMs));
  const wait =
    ownGap === Infinity ? "did not succeed again" : `were interrupted for ${formatMs(ownGap)}`;
  const own = ownGap === null ? "" : `; your own calls ${wait}`;
  const intended = all.filter(isIntendedOutage).length;
  const apart = intended === 0 ? "" : `, apart from ${counted(intended, "intended outage")}`;
  if (parts.length === 0) return `No downtime was measured${apart}${own}`;
  const scope =
    rest === null
      ? ""
      : ` in the ${counted(shared.length, "case")} that they share, and ${rest} in the others`;
  return `The longest downtime was ${LIST.format(parts)}${scope}${apart}${own}`;
}

/**
 * Such as `2026-03-01 · real processes`.
 * @param date applies if no run folder's name has one
 */
export function originOf(runs: readonly ReportedRun[], date?: string): string {
  const times = runs.flatMap(({ record }) => startedAtOf(basename(record)) ?? date ?? []).sort();
  const days = new Set([times[0], times.at(-1)].flatMap((time) => time?.slice(0, 10) ?? []));
  const simulated = runs.filter(({ verdict }) => isSimulated(verdict.bed)).length;
  const real = runs.length - simulated;
  const mixed = `${whole(real)} on real processes, ${whole(simulated)} simulated`;
  const uniform = real === 0 ? "simulated" : "real processes";
  const kind = real > 0 && simulated > 0 ? mixed : uniform;
  return days.size === 0 ? kind : `${[...days].join(" to ")} · ${kind}`;
}

/** Only `faultline suite` learns whether the test around a cluster passed. */
export function scopeNotes(runs: readonly VerdictDocument[]): readonly string[] {
  const { length } = runs.filter(
    ({ replay, checks }) =>
      replay === SUITE_REPLAY && checks.every(({ name }) => name !== ASSERTIONS_CHECK),
  );
  if (length === 0) return [];
  const which = length === runs.length ? "" : ` for ${counted(length, "run")}`;
  return [
    `This page shows only Faultline's own checks${which}. Your test runner has the result of your assertions.`,
  ];
}
