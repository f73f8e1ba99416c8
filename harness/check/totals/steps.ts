/** Learns the step by which each write, login and read moves a total. */
import type { RecordedTotal, RecordedTotals, Tally } from "../../record/totals.ts";
import { countsOf } from "../shared/stats.ts";

export interface Total extends RecordedTotal {
  /** By the stage of a write, or the kind of a request. Undefined if it varies in the proof. */
  readonly steps: ReadonlyMap<string, number> | undefined;
  /** Its moves in the proof's batches of writes. */
  readonly proofMoves: readonly { readonly move: number; readonly writes: number }[];
  /** Slow work has changed its step since the proof. */
  readonly isLate: boolean;
  /** Since the run began, without the slow work of earlier writes. */
  readonly moved: number;
}

interface Period {
  readonly index: number;
  readonly counts: ReadonlyMap<string, number>;
}

/** Sums of fractions are exact to about this share. */
const ROUNDING = 1e-10;

export function hasFractions({ moves }: RecordedTotal): boolean {
  return !moves.every(Number.isSafeInteger);
}

/** How far a total may be from a sum of this size. Only fractions round. */
export function toleranceOf(total: RecordedTotal, size: number): number {
  return hasFractions(total) ? ROUNDING * Math.max(1, Math.abs(size)) : 0.01;
}

export function stepOf({ steps }: Pick<Total, "steps">, kind: number | string): number {
  return steps?.get(`${kind}`) ?? 0;
}

/** Whether its moves are amounts. Any other figure only has to be equal. */
export function isAmount({ measure }: RecordedTotal): boolean {
  return measure !== "digest" && measure !== "weighted";
}

/** The index of the tally with which the run began. */
export function startOf({ tallies }: RecordedTotals): number {
  return tallies.findLastIndex(({ after }) => after === "start");
}

export function talliesOfRun(recorded: RecordedTotals): readonly Tally[] {
  return recorded.tallies.slice(startOf(recorded) + 1);
}

function periodsOf({ tallies }: RecordedTotals, kind: Tally["after"]): readonly Period[] {
  return tallies.flatMap(({ after, writes, requests }, index) => {
    const ofWrites = countsOf(writes.map(([, acknowledged]) => `${acknowledged}`));
    const ofRequests = requests.map(([name, , sent]) => [name, sent] as const);
    return after === kind ? { index, counts: new Map([...ofWrites, ...ofRequests]) } : [];
  });
}

/** A period gives the step of its one kind that is not known yet. All periods must agree. */
function stepsIn(
  total: RecordedTotal,
  periods: readonly Period[],
  known: ReadonlyMap<string, number>,
): ReadonlyMap<string, number> | undefined {
  const { moves, measure } = total;
  const steps = new Map(known);
  const unknownIn = ({ counts }: Period): string[] =>
    [...counts.keys()].filter((it) => !steps.has(it));
  const restOf = ({ index, counts }: Period): number =>
    [...counts].reduce(
      (rest, [kind, count]) => rest - count * stepOf({ steps }, kind),
      moves[index] ?? 0,
    );
  for (;;) {
    const period = periods.find((it) => unknownIn(it).length === 1);
    if (period === undefined) break;
    const [kind = ""] = unknownIn(period);
    steps.set(kind, restOf(period) / (period.counts.get(kind) ?? 1));
  }
  const isWhole =
    ["sum", "stated", "weighted"].includes(measure) || [...steps.values()].every(Number.isInteger);
  const fits = (period: Period): boolean =>
    Math.abs(restOf(period)) <= toleranceOf(total, moves[period.index] ?? 0);
  return isWhole && periods.every(fits) ? steps : undefined;
}

/** Slow work may add what was not there, fill cells and change values. It may repeat or undo nothing. */
export function mayBecome(total: Pick<Total, "measure">, step: number, late: number): boolean {
  if (total.measure === "digest" || (total.measure === "filled" && late > step)) return true;
  return step === 0 && (late > 0 || !["rows", "plain", "filled"].includes(total.measure));
}

export function totalsOf(recorded: RecordedTotals): readonly Total[] {
  const proof = periodsOf(recorded, "proof");
  const late = periodsOf(recorded, "late");
  const start = startOf(recorded);
  const whole = `${recorded.requestCount}`;
  const tableOf = ({ read, name }: RecordedTotal): string => `${read}\n${name}`;
  const moving = recorded.totals.filter(({ moves }) =>
    proof.some(({ index }) => moves[index] !== 0),
  );
  const seen = new Set(moving.map(tableOf));
  return recorded.totals.map((total) => {
    const proven = stepsIn(total, proof, new Map());
    const others = new Map([...(proven ?? [])].filter(([kind]) => kind !== whole));
    const later = proven && late.length > 1 ? stepsIn(total, late, others) : undefined;
    const step = stepOf({ steps: proven }, whole);
    const lateStep = later?.get(whole) ?? step;
    const isLate =
      Math.abs(lateStep - step) > toleranceOf(total, step) && mayBecome(total, step, lateStep);
    const sum = total.moves.slice(start + 1).reduce((moved, move) => moved + move, 0);
    const proofMoves = proof.flatMap(({ index, counts }) =>
      counts.has(whole) ? { move: total.moves[index] ?? 0, writes: counts.get(whole) ?? 0 } : [],
    );
    const moved = isLate ? sum - (lateStep - step) * recorded.earlierWrites : sum;
    // What varies in a table that only slow work touches shows only now.
    const isNew = isLate || (late.length > 1 && later === undefined && !seen.has(tableOf(total)));
    return { ...total, steps: isNew ? later : proven, proofMoves, isLate, moved };
  });
}
