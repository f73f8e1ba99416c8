/** Cuts the readings of one total into periods, and finds the step by which a write moves it. */
import type { RecordedTotal, RecordedTotals, Tally } from "../../record/totals.ts";

export interface Period extends Tally {
  readonly growth: number;
  /** From each of its counts to the next. */
  readonly moves: readonly number[];
}

export interface Periods {
  readonly proof: readonly Period[];
  /** Undefined if the read gave no number after the run. */
  readonly run: Period | undefined;
  /** Those after the run. */
  readonly controls: readonly Period[];
}

/** A double that many steps have moved is exact to this many digits. */
const DIGITS = 13;
/** So a number of writes is whole if it is within this share of a whole one. */
const ROUNDING = 1e-9;

function growthOf(before: number, after: number): number {
  const wholeDigits = Math.ceil(Math.log10(Math.max(1, Math.abs(before), Math.abs(after))));
  return Number((after - before).toFixed(Math.max(0, DIGITS - wholeDigits)));
}

export function periodsOf(
  { values }: RecordedTotal,
  { tallies }: Pick<RecordedTotals, "tallies">,
): Periods {
  const periods = tallies.map((tally, index) => {
    const begins = tallies.findLastIndex(({ after }, at) => at < index && after !== "sent");
    const before = values[begins] ?? null;
    const after = values[index] ?? null;
    if (before === null || after === null || ["start", "sent"].includes(tally.after)) return [];
    const seen = values.slice(begins, index + 1).filter((value) => value !== null);
    const moves = seen.slice(1).map((value, at) => growthOf(seen[at] ?? value, value));
    return [{ ...tally, growth: growthOf(before, after), moves }];
  });
  const found = tallies.findIndex(({ after }) => after === "run");
  const runAt = found < 0 ? tallies.length : found;
  return {
    proof: periods.slice(0, runAt).flat(),
    run: periods[runAt]?.[0],
    controls: periods.slice(runAt + 1).flat(),
  };
}

export function only(kind: Tally["after"], periods: readonly Period[]): readonly Period[] {
  return periods.filter(({ after }) => after === kind);
}

/** How many writes a growth amounts to. */
export function writesIn(growth: number, step: number): number {
  const writes = growth / step;
  const nearest = Math.round(writes) + 0;
  return Math.abs(writes - nearest) < ROUNDING * Math.max(1, Math.abs(nearest)) ? nearest : writes;
}

/** By how many writes it lies above the sent ones, or (negative) below the acknowledged ones. */
export function deviationOf({ growth, acknowledged, open, cut }: Period, step: number): number {
  const writes = writesIn(growth, step);
  return Math.min(0, writes - acknowledged) + Math.max(0, writes - acknowledged - open - cut);
}

/**
 * The step that explains each of at least two batches. Undefined if there is none.
 * @param isOfRows a write adds whole rows
 */
export function stepOf(batches: readonly Period[], isOfRows: boolean): number | undefined {
  const [first, ...others] = batches.filter(({ acknowledged }) => acknowledged > 0);
  if (first === undefined || others.length === 0 || first.growth === 0) return undefined;
  const stored = Array.from(
    { length: first.open + first.cut + 1 },
    (_, unacknowledged) => first.acknowledged + unacknowledged,
  );
  return stored
    .map((writes) => Number((first.growth / writes).toPrecision(DIGITS)))
    .filter((step) => !isOfRows || Number.isInteger(step))
    .find((step) => others.every((batch) => deviationOf(batch, step) === 0));
}

/** Leaves out the tables that have never changed, which may be hundreds. */
export function onlyChanged(recorded: RecordedTotals): RecordedTotals {
  const totals = recorded.totals.filter(
    ({ values }) => new Set(values.filter((value) => value !== null)).size > 1,
  );
  return { ...recorded, totals };
}
