/**
 * Turns the raw samples of a distance sweep into what the reports show. `findingsOf` builds one
 * curve for each protection level, with a point for each measured distance. A curve has a limit:
 * the round trip at which the first objective fails. If the user asked about one distance, it also
 * has the yes, no or undecided for that distance.
 */
import { milesOfRtt } from "../../../harness/record/fibre.ts";
import { errorOfBed } from "../../../reports/limits/bed-error.ts";
import { resyncTimesOf } from "../../../reports/limits/capacity.ts";
import {
  type Curve,
  crossesLink,
  type Decision,
  DOUBTS,
  type Findings,
  type Latency,
  type Point,
} from "../../../reports/limits/curves.ts";
import {
  brokenRequirement,
  countedPoints,
  findLimit,
  fitLine,
  type Line,
  meets,
  REQUIREMENTS,
} from "../../../reports/limits/limit.ts";
import {
  estimateOf,
  type Metric,
  type Objective,
  type Timed,
} from "../../../reports/limits/objective.ts";
import {
  askedRtt,
  isUsable,
  type Measurement,
  measuredRtt,
  type Sweep,
} from "../../../reports/limits/sweep.ts";
import { decide, judge, judgeBandwidth, judgeRoom, ofRequirement, worstOf } from "./decision.ts";
import { judgeInterruptions, judgeStretch, judgeWaits } from "./link-decision.ts";

export function findingsOf(sweep: Sweep, objectives: readonly Objective[]): Findings {
  const curves = withCommonMargin(sweep.levels.map((level) => curveOf(sweep, level, objectives)));
  const dr = (sweep.drMeasurements ?? []).map((point) => ({
    ...pointOf(point, [], sweep),
    meets: null,
    answer: null,
  }));
  return { sweep, objectives, curves, dr };
}

/**
 * Gives every level the largest relative safety margin of any. Otherwise a level with a longer
 * limit but noisier samples could get the shorter recommended distance.
 */
function withCommonMargin(curves: readonly Curve[]): readonly Curve[] {
  const shares = curves.map(({ limit, planRttMs = 0 }) => (limit ? planRttMs / limit.rttMs : 1));
  const share = Math.min(1, ...shares.filter((own) => own > 0));
  return curves.map((curve) =>
    curve.limit === null || !curve.planRttMs
      ? curve
      : { ...curve, planRttMs: round(share * curve.limit.rttMs) },
  );
}

export function curveOf(sweep: Sweep, level: number, objectives: readonly Objective[]): Curve {
  const own = sweep.measurements.filter((point) => point.level === level);
  // For a single distance, the user's point stays ahead of those that the search added.
  const measured = askedRtt(sweep) === null ? own.toSorted((a, b) => a.setRttMs - b.setRttMs) : own;
  const points = measured.map((point) => pointOf(point, objectives, sweep));
  // After a false failover writes are no longer mirrored, and so look fast.
  const mirrored = points.filter((point) => point.usable && point.falseFailovers === 0);
  const fitOf = (kind: "writeMs" | "requestMs"): Line | null =>
    fitLine(
      mirrored.flatMap((point) => {
        const p50 = point[kind]?.p50 ?? null;
        return p50 === null ? [] : [[point.rttMs, p50]];
      }),
    );
  const fits = { fit: fitOf("writeMs"), requestFit: fitOf("requestMs") };
  const curve = { level, points, ...fits, ...limitOf(measured, objectives, sweep.routeFactor) };
  const planned = {
    ...curve,
    ...(curve.limit && { planRttMs: safeRtt(measured, objectives, sweep) }),
  };
  const asked = measured.find(({ setRttMs }) => setRttMs === askedRtt(sweep));
  if (asked === undefined) return { ...planned, decision: null };
  const resync = resyncTimesOf(asked);
  return {
    ...planned,
    decision: decisionOf(sweep, asked, objectives, planned),
    answers: answersOf(sweep, asked, objectives),
    ...(resync && { resync }),
  };
}

/**
 * The round trip to plan with: the low end of the limit's interval, after tightening each objective
 * by the most that the test bed is known to underestimate.
 */
function safeRtt(
  measured: readonly Measurement[],
  objectives: readonly Objective[],
  { bed }: Sweep,
): number {
  const share = 1 - errorOfBed(bed, measured).tooLow;
  const tightened = objectives.map((objective) => {
    const { metric, bound } = objective;
    if (metric.kind === "throughput") return { ...objective, bound: bound / share };
    const ownMs = metric.kind === "request" ? (measured[0]?.requests?.ownMs ?? 0) : 0;
    return { ...objective, bound: ownMs + (bound - ownMs) * share };
  });
  return round(Math.max(0, findLimit(countedPoints(measured), tightened)?.low ?? 0));
}

/** Separate answers for latency, bandwidth and resync at the distance that the user asked about. */
function answersOf(
  sweep: Sweep,
  asked: Measurement,
  objectives: readonly Objective[],
): NonNullable<Curve["answers"]> {
  const { bed, link } = sweep;
  const latencies = objectives.filter(({ metric }) => "percentile" in metric);
  const resyncs = objectives.filter(({ metric }) => metric.kind === "resync");
  const stretches = (sweep.stretchMeasurements ?? []).filter(({ level }) => level === asked.level);
  const latency = worstOf([
    ...[asked, ...stretches].flatMap((point) =>
      latencies.map((objective) => judge(point, objective, bed)),
    ),
    ...(link === undefined ? [] : judgeWaits(link, asked, latencies)),
  ]);
  const [bandwidth] = judgeBandwidth(asked, bed);
  const resync = worstOf([
    ...judgeRoom(asked).filter(({ answer }) => answer !== "yes"),
    ...resyncs.map((objective) => judge(asked, objective, bed)),
  ]);
  return {
    ...(latency && { latency: latency.answer }),
    ...(bandwidth && { bandwidth: bandwidth.answer }),
    ...(resync && { resync: resync.answer }),
    ...(bandwidth?.answer === "no" && { resync: "no" }),
  };
}

/**
 * One level's overall answer at that distance. A safety violation at any distance makes it a no.
 */
function decisionOf(
  sweep: Sweep,
  asked: Measurement,
  objectives: readonly Objective[],
  curve: Omit<Curve, "decision">,
): Decision {
  const { bed, link } = sweep;
  const measured = sweep.measurements.filter(({ level }) => level === asked.level);
  const unsafe = measured.find(({ violations }) => violations.length > 0);
  const own = decide(unsafe ?? asked, objectives, bed);
  const isResyncUntimed = sweep.dataBytes !== undefined && !asked.resync && own.answer === "yes";
  const worst = worstOf([
    own,
    ...(isResyncUntimed ? [ofRequirement(REQUIREMENTS.room, "undecided", DOUBTS.time)] : []),
    ...judgeStretch(sweep, asked.level, objectives),
    ...(link === undefined ? [] : judgeInterruptions(link, asked)),
    ...(link === undefined ? [] : judgeWaits(link, asked, objectives)),
  ]);
  const judgement = { ...(worst ?? own), holdsUpToRttMs: null };
  if (judgement.answer !== "yes") return judgement;
  if (sweep.isExternal === true && !crossesLink(curve)) {
    const why = "the URL's requests were not seen to cross the link between the sites";
    return { ...judgement, answer: "undecided", why };
  }
  if (countedPoints(measured).length < 2) return judgement;
  // The yes holds up to the last of the consecutive passing points, or up to the round trip to plan
  // with if that is longer.
  const answers = curve.points.filter(({ usable }) => usable).sort((a, b) => a.rttMs - b.rttMs);
  const firstOther = answers.findIndex(({ answer }) => answer !== "yes");
  const confirmed = (firstOther < 0 ? answers.at(-1) : answers[firstOther - 1])?.rttMs ?? 0;
  const holds = Math.max(measuredRtt(asked), confirmed, curve.planRttMs ?? 0);
  return { ...judgement, holdsUpToRttMs: round(holds) };
}

function limitOf(
  measured: readonly Measurement[],
  objectives: readonly Objective[],
  routeFactor: number,
): Pick<Curve, "outcome" | "range" | "limit" | "breaksFirst" | "marginal"> {
  const counted = countedPoints(measured);
  const crossing = findLimit(counted, objectives);
  if (crossing === null) {
    return { outcome: "unknown", range: null, limit: null, breaksFirst: null, marginal: false };
  }
  const { value, low, high, objective: breaksFirst } = crossing;
  const rtts = counted.map((point) => round(measuredRtt(point)));
  const range = { from: Math.min(...rtts), to: Math.max(...rtts) };
  const outside = { range, limit: null, breaksFirst };
  if (value === Infinity)
    return { outcome: "beyond", ...outside, breaksFirst: null, marginal: low < value };
  if (value === -Infinity)
    return { outcome: "below", ...outside, marginal: round(high) > range.from };
  const limit = {
    rttMs: round(value),
    miles: round(milesOfRtt(value, routeFactor), 1),
    low: round(Math.max(low, range.from)),
    high: round(Math.min(high, range.to)),
  };
  return { outcome: "within", range, limit, breaksFirst, marginal: !Number.isFinite(high - low) };
}

function pointOf(
  point: Measurement,
  objectives: readonly Objective[],
  { routeFactor, bed }: Sweep,
): Point {
  const { level: _level, writesMs, readsMs, requests, writesPerSecondAt32: _rate, ...rest } = point;
  const value = (metric: Metric): number | null => {
    const estimate = estimateOf(metric, point);
    return estimate === null ? null : round(estimate.value);
  };
  const latency = (kind: Timed, n: number): Latency => ({
    n,
    p50: value({ kind, percentile: 50 }),
    p99: value({ kind, percentile: 99 }),
  });
  const results = [
    brokenRequirement(point) === null,
    ...objectives.map((objective) => meets(point, objective)),
  ];
  return {
    ...rest,
    rttMs: round(measuredRtt(point)),
    miles: round(milesOfRtt(point.setRttMs, routeFactor), 1),
    measuredMiles: round(milesOfRtt(measuredRtt(point), routeFactor), 1),
    usable: isUsable(point),
    writeMs: latency("write", writesMs.length),
    readMs: latency("read", readsMs.length),
    ...(requests && {
      requestMs: { ...latency("request", requests.ms.length), failed: requests.failed },
    }),
    writesPerSecond: {
      at1: value({ kind: "throughput", inFlight: 1 }),
      at32: value({ kind: "throughput", inFlight: 32 }),
    },
    meets: results.includes(false) ? false : results.includes(null) ? null : true,
    answer: decide(point, objectives, bed).answer,
  };
}

function round(value: number, decimals = 3): number {
  return Number(value.toFixed(decimals));
}
