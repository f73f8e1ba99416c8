/**
 * Estimates a request after a failover. The database then runs at the other site, while the
 * application has stayed where it was, so each statement takes a round trip of its own.
 */
import type {
  Cost,
  Curve,
  Estimate,
  Interval,
  Judgement,
  Placement,
  Point,
} from "../../../../reports/limits/curves.ts";
import { meanOf, nameOf, type Objective } from "../../../../reports/limits/objective.ts";
import { askedRtt, type Sweep } from "../../../../reports/limits/sweep.ts";
import { merge } from "./cases.ts";
import { answerFor, ofRequirement } from "./decision.ts";
import { requestBytesOf } from "./estimate.ts";
import { added, intervalOf, round } from "./figure.ts";
import { deciding } from "./latency-parts.ts";
import { extraTrips, tripsAt, wholeTrips } from "./round-trips.ts";

/** A request's round trips from the other site, and how many of them it has gained. */
type Trips = Readonly<Record<"all" | "gained", Interval>>;

interface Request {
  readonly sweep: Sweep;
  readonly cost: Cost;
  readonly trips: Trips;
  /** With the application beside its database. */
  readonly estimates: Point["estimates"];
}

type Judged = Judgement & Pick<Placement, "metric" | "limitRttMs">;

/** Undefined without a request, and where its round trips from the other site are not known. */
export function afterFailoverOf(
  curve: Curve,
  sweep: Sweep,
  objectives: readonly Objective[],
): Placement | undefined {
  const { cost } = curve;
  const trips = cost?.metric.kind === "request" ? tripsOf(curve.level, cost, sweep) : undefined;
  if (cost === undefined || trips === undefined) return undefined;
  // The parts of a range are those of its slower disks.
  const { points } = askedRtt(sweep) === null ? (curve.byFlush?.[1] ?? curve) : curve;
  const { estimates = {} } = points.find(({ setRttMs }) => setRttMs === cost.rttMs) ?? {};
  const request = { sweep, cost, trips, estimates };
  const all = objectives.flatMap((objective) => judged(objective, request) ?? []);
  const worst = merge(all);
  const limitMs = Math.min(...all.map(({ limitRttMs }) => limitRttMs ?? NaN));
  return {
    rttMs: cost.rttMs,
    roundTrips: trips.all,
    objective: worst?.objective ?? "",
    metric: worst?.metric ?? cost.metric,
    estimate: worst === undefined ? farther(totalOf(cost), request) : worst.estimate,
    answer: worst?.answer ?? "undecided",
    limitRttMs: Number.isFinite(limitMs)
      ? Math.min(limitMs, sweep.basis?.rttMaxMs ?? limitMs)
      : null,
  };
}

/** A described request gains a round trip for each statement. Those of a workload were counted. */
function tripsOf(level: number, cost: Cost, sweep: Sweep): Trips | undefined {
  const { basis, system, measurements } = sweep;
  const hasFailover =
    system === undefined || measurements.some(({ downtimeMs }) => downtimeMs !== null);
  if (basis === undefined || !hasFailover) return undefined;
  const { operations, batch } = basis;
  const statements = batch === undefined ? operations?.length : batch.writes + batch.reads;
  if (statements !== undefined) {
    const gained = { value: statements, low: statements, high: statements };
    return { all: shifted(cost.roundTrips, statements), gained };
  }
  const points = measurements.filter((point) => point.level === level).map(deciding);
  const { counts, countFromOtherSite } = points.find((point) => point.countFromOtherSite) ?? {};
  if (counts?.request === undefined || countFromOtherSite === undefined) return undefined;
  const all = tripsAt(cost.metric, countFromOtherSite);
  // Slow requests that the count has hardly seen may still set the percentile.
  const { high } = intervalOf(
    added(wholeTrips([countFromOtherSite]), extraTrips([countFromOtherSite], cost.metric)),
  );
  return { all, gained: shifted({ ...all, high }, -tripsAt(cost.metric, counts.request).value) };
}

function shifted({ value, low, high }: Interval, by: number): Interval {
  return { value: value + by, low: low + by, high: high + by };
}

function totalOf({ totalMs }: Cost): Estimate | undefined {
  return totalMs === null ? undefined : { ...totalMs, isBounded: true };
}

/** Each gained trip may meet the link's longest delay. What lost packets add to it has no bound. */
function farther(near: Estimate | undefined, { sweep, cost, trips }: Request): Estimate | null {
  if (near === undefined || cost.isSaturated === true) return null;
  const { lateMs = 0, lossPercent = 0 } = sweep.wan ?? {};
  const { value, low, high } = trips.gained;
  const addedMs = value * cost.rttMs;
  return {
    value: round(near.value + addedMs),
    low: round(near.low + low * cost.rttMs),
    high: round(near.high + high * (cost.rttMs + lateMs)),
    isBounded: near.isBounded && lossPercent === 0,
    ...(near.atSlowFlush !== undefined && { atSlowFlush: round(near.atSlowFlush + addedMs) }),
  };
}

/** Null for an objective that is not about requests. */
function judged(objective: Objective, request: Request): Judged | null {
  const { sweep, cost, trips, estimates } = request;
  const { metric } = objective;
  const own = estimates[nameOf(metric)];
  if (metric.kind === "request" && "percentile" in metric) {
    const estimate = farther(own, request);
    // Only a described request is known to take the same round trips every time.
    const isFixed = (sweep.basis?.operations ?? sweep.basis?.batch) !== undefined;
    const isStraight = isFixed && isUnloaded(sweep) && estimate !== null;
    const limitRttMs = isStraight ? reachOf(estimate, trips.all, cost.rttMs, objective) : null;
    return { ...judgedTime(estimate, objective, cost), metric, limitRttMs };
  }
  if (metric.kind !== "throughput" || own === undefined) return null;
  // A throughput allows each request a mean time.
  const clients = metric.inFlight;
  const perUnit = metric.isInMegabytes ? requestBytesOf(sweep.basis) / 1e6 : 1;
  const timeOf = (rate: number): number => round((1_000 * clients * perUnit) / rate);
  const near = {
    value: timeOf(own.value),
    low: timeOf(own.high),
    high: timeOf(own.low),
    isBounded: own.isBounded,
    ...(own.atSlowFlush !== undefined && { atSlowFlush: timeOf(own.atSlowFlush) }),
  };
  const allowed = { ...objective, metric: meanOf("request"), bound: timeOf(objective.bound) };
  const judgement = judgedTime(farther(near, request), allowed, cost);
  return { ...judgement, metric: allowed.metric, limitRttMs: null };
}

function judgedTime(estimate: Estimate | null, objective: Objective, cost: Cost): Judgement {
  if (estimate === null)
    return ofRequirement(objective.text, cost.isSaturated === true ? "no" : "undecided", null);
  const answer = answerFor(estimate, objective);
  const isOpen = answer === "yes" && !estimate.isBounded;
  return {
    ...ofRequirement(objective.text, isOpen ? "undecided" : answer, null),
    estimate,
    margin: 1 - estimate.high / objective.bound,
  };
}

/** Without queues and lost packets, a latency is a straight line in the round trip. */
function isUnloaded({ basis, wan }: Sweep): boolean {
  const { rate, clients = 1 } = basis?.load ?? {};
  return rate === undefined && clients === 1 && (wan?.lossPercent ?? 0) === 0;
}

/** Where that line, at the top of its interval, reaches the bound. Null if it never does. */
function reachOf(
  { high }: Interval,
  trips: Interval,
  rttMs: number,
  { bound }: Objective,
): number | null {
  const slope = high < bound ? trips.high : trips.low;
  if (slope <= 0) return high < bound ? null : 0;
  return round(Math.max(0, rttMs + (bound - high) / slope));
}
