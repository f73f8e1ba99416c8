import type { Cost } from "../../../../reports/limits/curves.ts";
import type { LatencyMetric } from "../../../../reports/limits/objective.ts";
import type { Basis, Measurement } from "../../../../reports/limits/sweep.ts";
import { partsOf, roundTripsOf } from "./batch.ts";
import { isLinkFull } from "./capacity.ts";
import { unmetRequirement } from "./decision.ts";
import { countedUnitOf } from "./estimate.ts";
import { exact, intervalOf, mapped, round } from "./figure.ts";
import { deciding } from "./latency-parts.ts";
import { countsOf, unroundedTrips } from "./round-trips.ts";
import { latenciesOf, sampledLatency, samplesNeeded, statisticOf } from "./samples.ts";

/** A budget is usually found in one or two steps. */
const STEPS_MAX = 20;

/**
 * Null if the round trips were not counted. They are counted first, so a short run has them too.
 * Null too after a host has dropped its disk, since writes then cross no distance.
 */
export function costOf(
  metric: LatencyMetric,
  bound: number | null,
  point: Measurement,
  basis: Basis,
): Cost | null {
  const trips = roundTripsOf(metric.kind, point, basis);
  if (trips === null || deciding(point).isDiskDropped === true) return null;
  const counts = countsOf(metric.kind, point, basis);
  const distance = mapped(trips, (count) => count * point.setRttMs);
  const parts = partsOf(metric, point, basis, bound ?? Infinity);
  const { reachedPerSecond, isSaturatedWithoutDistance, clients } = deciding(point);
  const { kind } = metric;
  const own = deciding(point);
  const bandwidthMs =
    excessOver(metric, own.withoutDistanceOnLink?.[kind], own.withoutDistance?.[kind]) ?? 0;
  const savedMs = excessOver(metric, latenciesOf(kind, own).ms, own.withoutLimit?.[kind]);
  return {
    metric,
    rttMs: point.setRttMs,
    ...(clients !== undefined && metric.kind === countedUnitOf(point, basis) && { clients }),
    baseMs: parts && intervalOf(parts.base),
    baseSource: basis.stated?.kind === metric.kind ? "stated" : basis.source,
    roundTrips: intervalOf(trips),
    countedRoundTrips: counts && round(unroundedTrips(counts)),
    distanceMs: intervalOf(distance),
    tailMs: parts && intervalOf(parts.tail),
    totalMs: parts && intervalOf(parts.total),
    // Other hardware's disks may not hide any of the distance.
    addedMs: round(distance.value + Math.max(0, (parts?.tail.value ?? 0) - bandwidthMs)),
    ...(bandwidthMs > 0 && { bandwidthMs }),
    ...(parts && savedMs !== null && { unlimitedMs: round(parts.total.value - savedMs) }),
    budgetMs: bound === null ? null : budgetOf(metric, bound, point, basis),
    observedMs: point.isLightened === true ? null : (sampledLatency(metric, point)?.value ?? null),
    ...((reachedPerSecond !== undefined || isLinkFull(point)) && { isSaturated: true }),
    ...(isSaturatedWithoutDistance === true && { isSaturatedWithoutDistance }),
  };
}

/** By how much the metric of the first samples exceeds that of the second. Null with too few. */
function excessOver(
  metric: LatencyMetric,
  slower: readonly number[] = [],
  faster: readonly number[] = [],
): number | null {
  if (Math.min(slower.length, faster.length) < samplesNeeded(metric)) return null;
  return round(Math.max(0, statisticOf(slower, metric).value - statisticOf(faster, metric).value));
}

/**
 * The `--base-latency` up to which it is a yes, from the estimate that would judge it. At most
 * 0 if the distance alone misses the bound. Null if neither is certain.
 */
function budgetOf(
  metric: LatencyMetric,
  bound: number,
  point: Measurement,
  basis: Basis,
): number | null {
  const { kind } = metric;
  const trips = roundTripsOf(kind, point, basis);
  const roomMs = bound - (trips === null ? 0 : intervalOf(trips).low) * point.setRttMs;
  if (roomMs <= 0) return round(roomMs);
  if (unmetRequirement(point, basis) !== undefined) return null;
  const totalWith = (ms: number, medianMs?: number) =>
    partsOf(metric, point, { ...basis, stated: { kind, ms, medianMs } })?.total;
  const { medianMs = Infinity } = basis.stated ?? {};
  const { ownMs } = (kind === "request" ? basis.batch : undefined) ?? latenciesOf(kind, point);
  // What the link's delays add depends on the hardware's time, so each candidate is judged again.
  let budgetMs = round(roomMs);
  for (let step = 0; step < STEPS_MAX && budgetMs > ownMs; step += 1) {
    const total = totalWith(budgetMs);
    if (total?.isBounded !== true) break;
    const withMedian = (medianMs < budgetMs ? totalWith(budgetMs, medianMs) : undefined) ?? total;
    const excessMs = round(Math.max(intervalOf(total).high, intervalOf(withMedian).high) - bound);
    if (excessMs <= 0) return budgetMs;
    budgetMs = round(budgetMs - excessMs);
  }
  const leastMs = intervalOf(totalWith(0) ?? exact(0)).low;
  return leastMs >= bound ? round(bound - leastMs) : null;
}
