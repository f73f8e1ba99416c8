/**
 * Estimates a request after a failover. The database then runs at the other site, while the
 * application has stayed where it was, so each statement takes a round trip of its own. If site a has
 * the slower disk, that disk no longer hides a commit's round trip either.
 */
import { SEGMENT_BYTES } from "../../../../harness/record/tcp.ts";
import { RTO_MIN_MS } from "../../../../harness/rig/rig.ts";
import { nearestFirst } from "../../../../reports/limits/columns.ts";
import type {
  Curve,
  Estimate,
  Interval,
  Judgement,
  Placement,
  Point,
} from "../../../../reports/limits/curves.ts";
import {
  type LatencyMetric,
  meanOf,
  nameOf,
  type Objective,
  type Timed,
} from "../../../../reports/limits/objective.ts";
import { askedRtt, flushGapMs, type Sweep } from "../../../../reports/limits/sweep.ts";
import { roundTripsOf } from "./batch.ts";
import { merge } from "./cases.ts";
import { answerFor, ofRequirement } from "./decision.ts";
import { requestBytesOf } from "./estimate.ts";
import { added, intervalOf, round } from "./figure.ts";
import { deciding } from "./latency-parts.ts";
import { extraTrips, tripsAt, wholeTrips } from "./round-trips.ts";

/** An interval leaves out losses that are this much rarer than the requests above its percentile. */
const LOSS_TAIL_SHARE = 0.1;
const NO_TRIPS: Interval = { value: 0, low: 0, high: 0 };

/** A request's round trips from the other site, and how many of them it has gained. */
type Trips = Readonly<Record<"all" | "gained", Interval>>;

/** A time that a failover lengthens. */
interface Timing {
  readonly sweep: Sweep;
  readonly metric: LatencyMetric;
  readonly trips: Trips;
}

/** An objective as a bound on such a time. */
interface Goal extends Timing {
  readonly objective: Objective;
  /** The time before a failover. */
  readonly before: (point: Point) => Estimate | undefined;
}

type Judged = Judgement & Pick<Placement, "rttMs" | "metric" | "roundTrips">;

/** Undefined if a failover changes no time, and where the round trips after one are not known. */
export function afterFailoverOf(
  curve: Curve,
  sweep: Sweep,
  objectives: readonly Objective[],
): Placement | undefined {
  const { cost, level, byFlush } = curve;
  // A limit must hold for the slower disks, and the parts of a range are theirs.
  const slow = byFlush?.[1] ?? curve;
  const { points } = askedRtt(sweep) === null ? slow : curve;
  const shown = points.find(({ setRttMs }) => setRttMs === (askedRtt(sweep) ?? cost?.rttMs));
  const goals = objectives.flatMap((objective) => goalOf(objective, level, sweep) ?? []);
  const worstAt = (point: Point): Judged | undefined =>
    merge(goals.map((goal) => judged(goal, point)));
  const worst = shown && worstAt(shown);
  if (worst === undefined) return withoutObjective(curve, sweep);
  const sound = nearestFirst(slow.points).filter(
    ({ isOnCurve, falseFailovers }) => isOnCurve && falseFailovers === 0,
  );
  const limitMs = Math.min(...goals.map((goal) => limitOf(goal, sound) ?? NaN));
  const { rttMs, roundTrips, objective, metric, estimate, answer } = worst;
  return {
    ...{ rttMs, roundTrips, objective, metric, estimate, answer },
    limitRttMs: Number.isFinite(limitMs)
      ? Math.min(limitMs, sweep.basis?.rttMaxMs ?? limitMs)
      : null,
    points: sound
      .flatMap((point) => worstAt(point) ?? [])
      .map(({ rttMs, metric, estimate, answer }) => ({ rttMs, metric, estimate, answer })),
  };
}

/** The longest that a failover adds to this latency. Null if that is not known. */
export function addedByFailover(
  metric: LatencyMetric,
  rttMs: number,
  { level }: Curve,
  sweep: Sweep,
): number | null {
  if (!isChanged(metric.kind, sweep)) return 0;
  const trips = tripsOf(metric, level, sweep);
  return trips === undefined ? null : addedMsOf({ sweep, metric, trips }, rttMs).high;
}

function withoutObjective({ cost, level }: Curve, sweep: Sweep): Placement | undefined {
  if (cost?.metric.kind !== "request") return undefined;
  const { metric, rttMs, totalMs, isSaturated } = cost;
  const trips = tripsOf(metric, level, sweep);
  if (trips === undefined) return undefined;
  const before = totalMs === null || isSaturated ? undefined : { ...totalMs, isBounded: true };
  const estimate = farther(before, { sweep, metric, trips }, rttMs);
  const unjudged = { objective: "", answer: "undecided", limitRttMs: null } as const;
  return { rttMs, roundTrips: trips.all, metric, estimate, ...unjudged };
}

/** Single writes and reads are timed at the database, wherever it runs. */
function isChanged(kind: Timed, sweep: Sweep): boolean {
  return kind === "request" || (kind === "write" && flushGapMs(sweep) > 0);
}

/** A described request gains a round trip for each statement. Those of a workload were counted. */
function tripsOf(metric: LatencyMetric, level: number, sweep: Sweep): Trips | undefined {
  const { basis, system, measurements } = sweep;
  const hasFailover =
    system === undefined || measurements.some(({ downtimeMs }) => downtimeMs !== null);
  if (basis === undefined || !hasFailover || !isChanged(metric.kind, sweep)) return undefined;
  const points = measurements.filter((point) => point.level === level);
  const { operations, batch } = basis;
  const statements = batch === undefined ? operations?.length : batch.writes + batch.reads;
  const gained = metric.kind === "request" ? statements : 0;
  if (gained !== undefined) {
    const [before] = points.flatMap((point) => roundTripsOf(metric.kind, point, basis) ?? []);
    return (
      before && { all: shifted(intervalOf(before), gained), gained: shifted(NO_TRIPS, gained) }
    );
  }
  const { counts, countFromOtherSite } =
    points.map(deciding).find((point) => point.countFromOtherSite) ?? {};
  if (counts?.request === undefined || countFromOtherSite === undefined) return undefined;
  const all = tripsAt(metric, countFromOtherSite);
  // Slow requests that the count has hardly seen may still set the percentile.
  const { high } = intervalOf(
    added(wholeTrips([countFromOtherSite]), extraTrips([countFromOtherSite], metric)),
  );
  return { all, gained: shifted({ ...all, high }, -tripsAt(metric, counts.request).value) };
}

function shifted({ value, low, high }: Interval, by: number): Interval {
  return { value: value + by, low: low + by, high: high + by };
}

/** Each gained trip may meet the link's longest delay, and a lost packet waits for TCP's timeout. */
function addedMsOf(timing: Timing, rttMs: number): Interval {
  const { sweep, trips } = timing;
  const { value, low, high } = trips.gained;
  const unhiddenMs = (trips.all.value - value) * Math.min(rttMs, flushGapMs(sweep));
  const lateMs = high * (sweep.wan?.lateMs ?? 0) + timeoutsOf(timing) * (RTO_MIN_MS + rttMs);
  return shifted(
    { value: value * rttMs, low: low * rttMs, high: high * rttMs + lateMs },
    unhiddenMs,
  );
}

/** How many of TCP's timeouts the gained trips may wait for. A second loss of a packet takes two. */
function timeoutsOf({ sweep: { wan, basis }, metric, trips }: Timing): number {
  const packetsEach = 1 + Math.ceil((basis?.valueBytes ?? 1) / SEGMENT_BYTES);
  const expected = (trips.gained.high * packetsEach * (wan?.lossPercent ?? 0)) / 100;
  const losses = poissonQuantile(expected, 1 - LOSS_TAIL_SHARE * (1 - metric.percentile / 100));
  return Math.max(metric.isMean ? expected : 0, 2 * losses - 1, 0);
}

/** It adds logarithms, because a batch can expect thousands of losses. */
function poissonQuantile(mean: number, share: number): number {
  let count = 0;
  let logChance = -mean;
  let covered = Math.exp(logChance);
  while (covered < share && (count < mean || Math.exp(logChance) > 0)) {
    count += 1;
    logChance += Math.log(mean / count);
    covered += Math.exp(logChance);
  }
  return count;
}

function farther(near: Estimate | undefined, timing: Timing, rttMs: number): Estimate | null {
  if (near === undefined) return null;
  const { value, low, high } = addedMsOf(timing, rttMs);
  return {
    value: round(near.value + value),
    low: round(near.low + low),
    high: round(near.high + high),
    isBounded: near.isBounded,
    ...(near.atSlowFlush !== undefined && { atSlowFlush: round(near.atSlowFlush + value) }),
  };
}

/** Undefined for an objective that a failover does not change, or by an unknown amount. */
function goalOf(objective: Objective, level: number, sweep: Sweep): Goal | undefined {
  const { metric } = objective;
  const own = (point: Point): Estimate | undefined => point.estimates[nameOf(metric)];
  if ("percentile" in metric) {
    const trips = tripsOf(metric, level, sweep);
    return trips && { sweep, metric, trips, objective, before: own };
  }
  if (metric.kind !== "throughput") return undefined;
  // A throughput allows each request a mean time.
  const mean = meanOf(sweep.request === undefined ? "write" : "request");
  const trips = tripsOf(mean, level, sweep);
  const before = (point: Point): Estimate | undefined => {
    const rate = own(point);
    return rate && inverseOf(rate, objective, sweep);
  };
  const allowed = { ...objective, metric: mean, bound: inverse(objective.bound, objective, sweep) };
  return trips && { sweep, metric: mean, trips, objective: allowed, before };
}

/** Turns a throughput into the mean time of its requests, and back. Leaves a latency as it is. */
export function inverse(value: number, { metric }: Objective, { basis }: Sweep): number {
  if (metric.kind !== "throughput") return value;
  const perUnit = metric.isInMegabytes ? requestBytesOf(basis) / 1e6 : 1;
  return round((1_000 * metric.inFlight * perUnit) / value);
}

export function inverseOf(estimate: Estimate, objective: Objective, sweep: Sweep): Estimate {
  const of = (figure: number): number => inverse(figure, objective, sweep);
  const { value, low, high, isBounded, atSlowFlush } = estimate;
  return {
    value: of(value),
    low: Math.min(of(low), of(high)),
    high: Math.max(of(low), of(high)),
    isBounded,
    ...(atSlowFlush !== undefined && { atSlowFlush: of(atSlowFlush) }),
  };
}

function judged(goal: Goal, point: Point): Judged {
  const { objective, metric, trips } = goal;
  const rttMs = point.setRttMs;
  const where = { rttMs, metric, roundTrips: trips.all };
  const isSaturated = point.answer === "no" && point.reachedPerSecond !== undefined;
  const estimate = isSaturated ? null : farther(goal.before(point), goal, rttMs);
  if (estimate === null)
    return { ...ofRequirement(objective.text, isSaturated ? "no" : "undecided", null), ...where };
  const answer = answerFor(estimate, objective);
  const isOpen = answer === "yes" && !estimate.isBounded;
  return {
    ...ofRequirement(objective.text, isOpen ? "undecided" : answer, null),
    ...where,
    estimate,
    margin: 1 - estimate.high / objective.bound,
  };
}

/**
 * The round trip at which the top of the interval reaches the bound. Between two points it is
 * interpolated. Below the nearest, only the round trips are taken to shrink, and no wait.
 * @param points nearest first
 */
function limitOf(goal: Goal, points: readonly Point[]): number | null {
  const { sweep, trips, objective } = goal;
  const all = points.map((point) => judged(goal, point));
  const missed = all.find(({ answer }) => answer !== "yes");
  const held = all.findLast(({ rttMs }) => rttMs < (missed?.rttMs ?? Infinity));
  const along = ({ rttMs, estimate }: Judged, slope: number): number =>
    round(rttMs + (objective.bound - (estimate?.high ?? NaN)) / slope);
  const isStraight = isStraightLine(sweep);
  if (missed === undefined)
    return held === undefined ? null : isStraight ? along(held, trips.all.high) : held.rttMs;
  if (missed.estimate?.isBounded !== true) return held?.rttMs ?? null;
  if (held?.estimate)
    return along(held, (missed.estimate.high - held.estimate.high) / (missed.rttMs - held.rttMs));
  const limitMs = along(missed, trips.all.low);
  if (limitMs > 0) return limitMs;
  return missed.answer === "no" && (isStraight || missed.rttMs === 0) ? 0 : null;
}

/** Without queues and lost packets, a latency is a straight line in the round trip, if it is fixed. */
function isStraightLine({ basis, wan, request }: Sweep): boolean {
  const { rate, clients = 1 } = basis?.load ?? {};
  const isFixed = request === undefined || (basis?.operations ?? basis?.batch) !== undefined;
  return isFixed && rate === undefined && clients === 1 && (wan?.lossPercent ?? 0) === 0;
}
