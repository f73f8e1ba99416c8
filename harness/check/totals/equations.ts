/** Finds the totals that no choice of stages for the unsettled writes explains. */
import type { WriteProgress } from "../../record/request-details.ts";
import type { RecordedTotals } from "../../record/totals.ts";
import { covers } from "../requests/allowances.ts";
import { isAmount, stepOf, type Total, talliesOfRun, toleranceOf } from "./steps.ts";
import { type Table, unitOf } from "./tables.ts";

/** One write of the run. It is at the stage `least` or `most`, or with `isLoose` at any between. */
export interface Counted {
  readonly progress: WriteProgress;
  /** At the fault that hit it. Undefined if there was none, or that is not known. */
  readonly ageMs: number | undefined;
  readonly least: number;
  readonly most: number;
  readonly isLoose: boolean;
  /** The stage that it would have at least if no loss were allowed. */
  readonly promised: number;
  /** Its stage when the run began. */
  readonly initial: number;
}

/** A total, and what remains of its move once every write has its `least` stage. */
export interface Equation {
  readonly table: Table;
  readonly total: Total;
  readonly rest: number;
  /** What else it may have gained: any part of each of these. */
  readonly slack: readonly number[];
  /** For each group of unsettled writes: what one of them adds at its `most` stage. */
  readonly gains: readonly number[];
}

type Sum = Omit<Equation, "table">;

/** An unacknowledged write may leave its rows, and as many that undo them, as a refund does. */
const PARTIAL_STEPS = 2;
const ANY = Number.MAX_SAFE_INTEGER;

function sumOf(numbers: readonly number[]): number {
  return numbers.reduce((sum, number) => sum + number, 0);
}

export function isOpen({ progress }: Counted): boolean {
  return progress.acknowledged < progress.sent;
}

export function gainOf(total: Total, { least, most }: Counted): number {
  return stepOf(total, most) - stepOf(total, least);
}

/** What a total has beyond these stages of the writes, and beyond the logins and reads. */
export function restOf(
  total: Total,
  writes: readonly Counted[],
  stage: "least" | "promised",
  recorded: RecordedTotals,
): number {
  const requests = talliesOfRun(recorded).flatMap((tally) => tally.requests);
  const ofRequests = requests.map(([kind, succeeded]) => succeeded * stepOf(total, kind));
  const ofWrites = writes.map(
    (write) => stepOf(total, write[stage]) - stepOf(total, write.initial),
  );
  return total.moved - sumOf(ofRequests) - sumOf(ofWrites);
}

/** Empty for a total that says nothing once its table has slack. */
export function equationOf(
  { table, total }: Pick<Equation, "table" | "total">,
  writes: readonly Counted[],
  groups: readonly (readonly Counted[])[],
  recorded: RecordedTotals,
): readonly Equation[] {
  const { partial, duplicates, lossMs } = table.allows;
  const unit = unitOf(total, recorded);
  const open = partial ? writes.filter(isOpen) : [];
  const stored = open.filter(({ most }) => most > 0).length;
  const young = writes.filter((it) => it.most > 0 && covers(lossMs, it.ageMs)).length;
  const fewer = lossMs === Number.POSITIVE_INFINITY ? ANY : young + stored;
  const more = duplicates ? ANY : PARTIAL_STEPS * open.length - stored;
  const requests = talliesOfRun(recorded).flatMap((tally) => tally.requests);
  const slack = [
    -unit * fewer,
    unit * more,
    ...requests.map(([kind, succeeded, sent]) => (sent - succeeded) * stepOf(total, kind)),
    ...writes.flatMap((write) => (write.isLoose ? [gainOf(total, write), unit] : [])),
  ].filter((gain) => gain !== 0);
  if (unit === 0 ? fewer + more > 0 : slack.length > 0 && !isAmount(total)) return [];
  const gains = groups.map(([first]) => (first === undefined ? 0 : gainOf(total, first)));
  return [{ table, total, rest: restOf(total, writes, "least", recorded), slack, gains }];
}

/** By how much it is beyond its range, if that many writes of the first groups are stored. */
function excessOf(equation: Sum, sizes: readonly number[], stored: readonly number[]): number {
  const { total, gains, slack } = equation;
  const rest = equation.rest - sumOf(stored.map((count, group) => count * (gains[group] ?? 0)));
  const open = gains.map((gain, group) => gain * (sizes[group] ?? 0)).slice(stored.length);
  const least = sumOf([...slack, ...open].filter((gain) => gain < 0));
  const most = sumOf([...slack, ...open].filter((gain) => gain > 0));
  const excess = rest - Math.min(most, Math.max(least, rest));
  return Math.abs(excess) <= toleranceOf(total, total.moved) ? 0 : excess;
}

/** How many writes of each group are stored, if any numbers satisfy all equations. */
export function solve(
  equations: readonly Sum[],
  sizes: readonly number[],
  stored: readonly number[] = [],
): readonly number[] | undefined {
  if (equations.some((equation) => excessOf(equation, sizes, stored) !== 0)) return undefined;
  for (let count = sizes[stored.length] ?? -1; count >= 0; count -= 1) {
    const found = solve(equations, sizes, [...stored, count]);
    if (found !== undefined) return found;
  }
  return stored.length === sizes.length ? stored : undefined;
}

/**
 * Takes the equations in turn. One that those before it rule out deviates, and stands for the rest of
 * its column, or of its table.
 */
export function deviationsIn(
  equations: readonly Equation[],
  sizes: readonly number[],
): readonly (Equation & { readonly excess: number })[] {
  const kept: Equation[] = [];
  const found: (Equation & { excess: number })[] = [];
  let stored = sizes;
  for (const equation of equations) {
    const isSame = ({ table, total: { column } }: Equation): boolean =>
      table === equation.table && (column === undefined || column === equation.total.column);
    if (found.some(isSame)) continue;
    const solution = solve(sizes.length === 0 ? [equation] : [...kept, equation], sizes);
    const excess = excessOf(equation, sizes, []) || excessOf(equation, sizes, stored);
    if (solution === undefined) found.push({ ...equation, excess });
    else kept.push(equation);
    stored = solution ?? stored;
  }
  return found;
}
