/**
 * Derives the round trips of a request from its latencies on two long links (`Count`). The
 * machine's own time is the same on both, so the result holds on any machine.
 */
import { mean, sum } from "simple-statistics";
import type { Interval } from "../../../../reports/limits/curves.ts";
import type { LatencyMetric, Timed } from "../../../../reports/limits/objective.ts";
import type { Basis, Count, Measurement } from "../../../../reports/limits/sweep.ts";
import { estimatePercentile } from "./confidence.ts";
import { added, between, exact, type Figure, intervalOf, round } from "./figure.ts";

/** A busy machine hardly moves the lower quartile. */
export const QUARTILE = 0.25;
/** The rule of three: with 95 % confidence, an event that no sample shows is rarer than this many. */
const UNSEEN = 3;

/** The count of each operation in one request. Null if one is missing. */
export function countsOf(
  kind: Timed,
  { counts }: Measurement,
  basis: Basis,
): readonly Count[] | null {
  const kinds = kind === "request" ? (basis.operations ?? [kind]) : [kind];
  const found = kinds.flatMap((own) => counts?.[own] ?? []);
  return found.length === kinds.length ? found : null;
}

function slopeOf({ nearMs, farMs, nearRttMs, farRttMs }: Count): readonly [number, number, number] {
  const near = estimatePercentile(nearMs, QUARTILE);
  const far = estimatePercentile(farMs, QUARTILE);
  const per = (ms: number): number => Math.max(0, ms / (farRttMs - nearRttMs));
  return [per(far.value - near.value), per(far.low - near.high), per(far.high - near.low)];
}

/** Whether the count is known to a whole number, or to a tenth of a large one. */
export function isCountSettled(count: Count): boolean {
  const [value, low, high] = slopeOf(count);
  return Math.round(low) === Math.round(high) || Math.max(value - low, high - value) <= value / 10;
}

export function unroundedTrips(counts: readonly Count[]): number {
  return sum(counts.map((count) => slopeOf(count)[0]));
}

/** An operation takes a whole number of round trips, so noise of under half a trip is no error. */
export function wholeTrips(counts: readonly Count[]): Figure {
  const each = counts.map((count) => {
    const [value, low, high] = slopeOf(count);
    return between(exact(Math.round(value)), "trips", Math.round(low), Math.round(high));
  });
  return added(...each);
}

/**
 * The round trips that a request takes beyond the usual ones, at this percentile. On the far link
 * an extra trip stands out from the machine's noise. Delays as long on the near link are noise.
 */
export function extraTrips(
  counts: readonly Count[],
  { percentile, isMean }: LatencyMetric,
): Figure {
  const at = (side: "nearMs" | "farMs", adjust: (extras: number[]) => number[]): number => {
    const each = counts.map((count) => {
      const usualMs = estimatePercentile(count[side], QUARTILE).value;
      const extras = count[side].map((ms) =>
        Math.max(0, Math.round((ms - usualMs) / count.farRttMs)),
      );
      return adjust(extras.sort((left, right) => left - right));
    });
    return isMean ? sum(each.map(mean)) : quantileOfSum(each, percentile / 100);
  };
  const asSeen = (all: number[]): number[] => all;
  const atMost = (all: number[]): number[] => [...all, ...Array<number>(UNSEEN).fill(1)];
  const atLeast = (all: number[]): number[] => all.slice(0, Math.max(1, all.length - UNSEEN));
  const value = Math.max(0, at("farMs", asSeen) - at("nearMs", asSeen));
  const low = Math.max(0, at("farMs", atLeast) - at("nearMs", atMost));
  const high = at("farMs", atMost);
  return between(exact(value), "close", low, high);
}

/** A workload's requests differ, and its slower ones may have more statements. */
export function tripsAt(metric: LatencyMetric, count: Count): Interval {
  return intervalOf(added(wholeTrips([count]), exact(round(extraTrips([count], metric).value, 1))));
}

/** Of the sum of one independent draw from each list of whole numbers. */
function quantileOfSum(lists: readonly (readonly number[])[], share: number): number {
  let chances = [1];
  for (const list of lists) {
    const next: number[] = [];
    for (const draw of new Set(list)) {
      const own = list.filter((other) => other === draw).length / list.length;
      chances.forEach((chance, total) => {
        next[total + draw] = (next[total + draw] ?? 0) + chance * own;
      });
    }
    chances = next;
  }
  let below = 0;
  return chances.findIndex((chance: number | undefined) => {
    below += chance ?? 0;
    return below >= share;
  });
}
