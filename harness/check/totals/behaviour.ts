/**
 * Decides how each total behaves without a fault, from the periods before and after the run. What
 * also happens there is not blamed on a fault.
 */
import type { ReadDescription } from "../../record/request-details.ts";
import type { RecordedTotal, RecordedTotals } from "../../record/totals.ts";
import { CHANCE_MIN } from "../shared/stats.ts";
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
    isStalled:
      batches.length > 0 && beforeFaultIn(total.controls).every(({ growth }) => growth === 0),
  };
}

/** What a total lacks is explained only if it also falls, or varies both ways, without a fault. */
function whyUncheckedOf(total: Total): string | undefined {
  const { step, controls } = total;
  if (step === undefined) return "not in proportion to the writes";
  const calm = beforeFaultIn(controls);
  if (calm.some(({ moves }) => moves.some((move) => move / step < 0)))
    return "losing rows without a fault too";
  // Writes that only ever lack rows may be a fault's lasting damage, such as one dead partition.
  const signs = variantsOf(total, step).map((batch) => Math.sign(deviationOf(batch, step)));
  return new Set(signs).size > 1 ? "out of proportion without a fault too" : undefined;
}

/** By how many writes the controls are out of proportion in all. Late rows make up for missing ones. */
function balanceOf({ controls }: Total, step: number): number {
  return beforeFaultIn(controls).reduce((sum, period) => sum + deviationOf(period, step), 0);
}

function whyUnboundedOf(total: Total, all: readonly Total[]): string | undefined {
  const { step = 1, isLate, isOfRows, controls, values, earlierWrites } = total;
  if (isLate) return "first rows only after the proof";
  const variants = variantsOf(total, step);
  const exceeding = batchesOf(total).filter((batch) => deviationOf(batch, step) > 0);
  // If most new writes add too much, a fault has changed the application.
  if (exceeding.some((batch) => !variants.includes(batch))) return undefined;
  if (exceeding.length >= CONTROLS_NEEDED) return "out of proportion without a fault too";
  const hasRisen = only("idle", controls).some(({ growth }) => growth / step > 0);
  if (hasRisen && balanceOf(total, step) > 0) return "growing without any write or fault";
  // No stated total may move with a start or a retry. If every table does, writes are stored again.
  const others = isOfRows ? all.filter((it) => it !== total && it.step !== undefined) : [];
  const hadOwnRows = isOfRows && (values[0] ?? 0) > earlierWrites * step;
  if (gainsAtStart(total) && (hadOwnRows || !others.every(gainsAtStart)))
    return "growing with each start";
  return gainsOnRepeat(total) && !others.every(gainsOnRepeat)
    ? "growing with each attempt"
    : undefined;
}

function gainsOnRepeat({ proof, step = 1 }: Total): boolean {
  return only("repeat", proof).some(({ growth }) => growth / step > 0);
}

/** What each fault without load has added, in writes. */
export function startGainsOf({ controls, step = 1 }: Total): readonly number[] {
  return only("fault", controls).map(
    ({ growth, acknowledged }) => writesIn(growth, step) - acknowledged,
  );
}

/** Work that each start repeats for earlier writes grows with those, and is blamed. */
function gainsAtStart(total: Total): boolean {
  const [first = 0, second = first] = startGainsOf(total);
  const between = only("writes", total.controls).at(-1)?.acknowledged ?? 0;
  return first > 0 && (Math.abs(second - first) < 1 || second < between);
}
