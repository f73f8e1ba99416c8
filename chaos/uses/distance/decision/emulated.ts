/**
 * Estimates a request of an emulated VM from a stated time and its count of round trips. The
 * emulator's speed cancels out in the count, and its noise can only widen the interval.
 */
import type { LatencyMetric } from "../../../../reports/limits/objective.ts";
import type { Count } from "../../../../reports/limits/sweep.ts";
import { estimateMean, estimatePercentile } from "./confidence.ts";
import { added, between, exact, type Figure, intervalOf, mapped } from "./figure.ts";
import { extraTrips, QUARTILE, unroundedTrips, wholeTrips } from "./round-trips.ts";
import { type Base, beyondSpread } from "./two-tails.ts";

export function emulatedParts(
  metric: LatencyMetric,
  count: Count,
  base: Base,
  rttMs: number,
): Record<"base" | "tail" | "total", Figure> {
  const { farMs, farRttMs } = count;
  const timeOf = (trips: Figure): Figure => mapped(trips, (each) => each * rttMs);
  const whole = wholeTrips([count]);
  const { low, high } = intervalOf(whole);
  // A reply may also wait for part of the checkpoint before its own, so the count need not be whole.
  const counted = unroundedTrips([count]);
  const distance = timeOf(
    between(exact(whole.value), "trips", Math.min(low, counted), Math.max(high, counted)),
  );
  const slow = metric.isMean
    ? estimateMean(farMs)
    : estimatePercentile(farMs, metric.percentile / 100);
  const mostTrips = (slow.high - estimatePercentile(farMs, QUARTILE).value) / farRttMs;
  const seen = intervalOf(
    beyondSpread(timeOf(extraTrips([count], metric)), base, metric.percentile),
  );
  const tail = between(
    { ...exact(seen.value), isBounded: slow.isBounded },
    "close",
    seen.low,
    Math.max(0, mostTrips) * rttMs,
  );
  return { base: base.time, tail, total: added(base.time, distance, tail) };
}
