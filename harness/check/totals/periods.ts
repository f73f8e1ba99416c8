/** Cuts the readings of one total into periods, and finds the step by which a write moves it. */
import type { RecordedTotal, RecordedTotals, Tally } from "../../record/totals.ts";

export interface Period extends Tally {
  readonly growth: number;
  /** Its growth right after the writes. 0 if it was not read then. */
  readonly earlyGrowth: number;
}

export interface Periods {
  readonly proof: readonly Period[];
  /** Undefined if the read gave no number after the run. */
  readonly run: Period | undefined;
  /** Those after the run. */
  readonly controls: readonly Period[];
}

/** A decimal step has no exact double, so a number of writes this near to a whole one is whole. */
const ROUNDING = 1e-4;

export function periodsOf(
  { values }: RecordedTotal,
  { tallies }: Pick<RecordedTotals, "tallies">,
): Periods {
  const periods = tallies.map((tally, index) => {
    const hasEarly = tallies[index - 1]?.after === "sent";
    const before = values[index - (hasEarly ? 2 : 1)] ?? null;
    const after = values[index] ?? null;
    if (before === null || after === null || ["start", "sent"].includes(tally.after)) return [];
    const early = (hasEarly ? values[index - 1] : null) ?? before;
    return [{ ...tally, growth: after - before, earlyGrowth: early - before }];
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
  return Math.abs(writes - nearest) < ROUNDING ? nearest : writes;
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
    .map((writes) => Number((first.growth / writes).toPrecision(9)))
    .filter((step) => !isOfRows || Number.isInteger(step))
    .find((step) => others.every((batch) => deviationOf(batch, step) === 0));
}
