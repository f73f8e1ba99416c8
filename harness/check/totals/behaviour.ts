/**
 * Decides how each total behaves without a fault, from the periods before and after the run. What
 * also happens there is not blamed on a fault.
 */
import type { ReadDescription } from "../../record/request-details.ts";
import type { RecordedTotal, RecordedTotals } from "../../record/totals.ts";
import { CHANCE_MIN } from "../requests/comparison.ts";
import {
  deviationOf,
  only,
  type Period,
  type Periods,
  periodsOf,
  stepOf,
  writesIn,
} from "./periods.ts";

/** What is needed of a read that has totals. */
export type TotalsRead = Pick<ReadDescription, "name" | "at" | "allows" | "totals">;

export interface Total extends RecordedTotal, Periods {
  readonly source: TotalsRead;
  /** It counts a table's rows or a folder's files. Otherwise the user has stated it. */
  readonly isOfRows: boolean;
  /** Undefined if writes do not move it in proportion. */
  readonly step: number | undefined;
  /** Its rows came only after the proof, so the step is that of the writes after the run. */
  readonly isLate: boolean;
  /** The acknowledged writes before the first tally. */
  readonly earlierWrites: number;
}

export interface Behaviour {
  /** Why the total says nothing about the faults. */
  readonly whyUnchecked?: string;
  /** Why only too few writes are blamed. */
  readonly whyUnbounded?: string;
  /** A write that is not acknowledged may move it, although other totals lack that write. */
  readonly keepsRefusals: boolean;
  /** New writes no longer move it. */
  readonly isStalled: boolean;
}

export function totalsOf(recorded: RecordedTotals, reads: readonly TotalsRead[]): readonly Total[] {
  return recorded.totals.flatMap((total) => {
    const source = reads.find(({ name }) => name === total.read);
    if (source === undefined) return [];
    const periods = periodsOf(total, recorded);
    const isOfRows = source.totals === "rows";
    const proven = stepOf(only("writes", periods.proof), isOfRows);
    const step = proven ?? stepOf(only("writes", beforeFaultIn(periods.controls)), isOfRows);
    const earlierWrites = recorded.tallies[0]?.acknowledged ?? 0;
    return { ...total, ...periods, source, isOfRows, step, isLate: step !== proven, earlierWrites };
  });
}

/** A fault without load may leave work that ends in the period after it. */
function beforeFaultIn(controls: readonly Period[]): readonly Period[] {
  const index = controls.findIndex(({ after }) => after === "fault");
  return index < 0 ? controls : controls.slice(0, index);
}

/** The batches of new writes after the run, which no fault has hit. */
export function batchesOf({ controls }: Total): readonly Period[] {
  return only("writes", beforeFaultIn(controls));
}

/** Those that are out of proportion so rarely that the proof may have missed it by chance. */
export function variantsOf(total: Total, step: number): readonly Period[] {
  const proven = only("writes", total.proof).reduce((sum, it) => sum + it.acknowledged, 0);
  return batchesOf(total).filter((batch) => {
    const share = Math.abs(deviationOf(batch, step)) / batch.acknowledged;
    return share > 0 && share < 1 && (1 - share) ** proven >= CHANCE_MIN;
  });
}

/** Those batches in which it has more of the unacknowledged writes than any other total needs. */
export function withLeftovers(
  total: Total,
  all: readonly Total[],
  batchesIn: (total: Total) => readonly Period[],
): readonly Period[] {
  const keptBy = (other: Total, index: number): readonly number[] => {
    const batch = batchesIn(other)[index];
    if (batch === undefined || other.step === undefined) return [];
    const kept = writesIn(batch.growth, other.step) - batch.acknowledged;
    return deviationOf(batch, other.step) === 0 ? [kept] : [];
  };
  return batchesIn(total).filter((_, index) => {
    const [kept = 0] = keptBy(total, index);
    const ofOthers = all.flatMap((other) => (other === total ? [] : keptBy(other, index)));
    const isAboveOthers = ofOthers.length === 0 || kept > Math.min(...ofOthers);
    return kept > 0 && (isAboveOthers || !Number.isInteger(kept));
  });
}

/** One control can be out of proportion through late work of the faults, so two must agree. */
export const CONTROLS_NEEDED = 2;

export function behaviourOf(total: Total, all: readonly Total[]): Behaviour {
  const whyUnchecked = whyUncheckedOf(total);
  const whyUnbounded = whyUnboundedOf(total, all);
  const keepsRefusals =
    withLeftovers(total, all, ({ proof }) => only("writes", proof)).length > 0 ||
    withLeftovers(total, all, batchesOf).length >= CONTROLS_NEEDED;
  const batches = batchesOf(total).filter(({ acknowledged }) => acknowledged > 0);
  return {
    ...(whyUnchecked && { whyUnchecked }),
    ...(whyUnbounded && { whyUnbounded }),
    keepsRefusals,
    isStalled: batches.length > 0 && batches.every(({ growth }) => growth === 0),
  };
}

function whyUncheckedOf(total: Total): string | undefined {
  const { step, controls } = total;
  if (step === undefined) return "not in proportion to the writes";
  if (only("idle", controls).some(({ growth }) => growth !== 0))
    return "changing without any write or fault";
  if (
    batchesOf(total).some(
      ({ growth, earlyGrowth }) => earlyGrowth / step > Math.max(0, growth / step),
    )
  )
    return "keeping a write only for a while";
  if (variantsOf(total, step).length >= CONTROLS_NEEDED)
    return "out of proportion without a fault too";
  return undefined;
}

function whyUnboundedOf(total: Total, all: readonly Total[]): string | undefined {
  const { step = 1, isLate, isOfRows } = total;
  if (isLate) return "first rows only after the proof";
  if (gainsAtStart(total, step)) return "growing with each start";
  // If every table grows, the write is stored again. A stated total must not move with a retry.
  const hasSteadyOther = all.some((it) => it.step !== undefined && !gainsOnRepeat(it));
  const isLog = isOfRows && gainsOnRepeat(total) && hasSteadyOther;
  return isLog ? "growing with each attempt" : undefined;
}

function gainsOnRepeat({ proof, step = 1 }: Total): boolean {
  return only("repeat", proof).some(({ growth }) => growth / step > 0);
}

/** Work that each start repeats for earlier writes grows with those, and is blamed. */
function gainsAtStart({ controls }: Total, step: number): boolean {
  const faults = only("fault", controls);
  const [first = 0, second = first] = faults.map(
    ({ growth, acknowledged }) => writesIn(growth, step) - acknowledged,
  );
  const between = only("writes", controls).at(-1)?.acknowledged ?? 0;
  return first > 0 && (Math.abs(second - first) < 1 || second < between);
}
