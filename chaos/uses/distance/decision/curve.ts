/**
 * Turns the raw samples of one protection level into its curve, with a point for each measured
 * distance. A curve has a limit: the round trip at which the first objective fails. If the user
 * asked about one distance, it also has the yes, no or undecided for that distance.
 */

import { milesOfRtt } from "../../../../harness/record/fibre.ts";
import { PAYLOAD_SHARE } from "../../../../harness/record/tcp.ts";
import { axisRtt, measuredRtt } from "../../../../reports/limits/axis.ts";
import type {
  Cost,
  Curve,
  Decision,
  Judgement,
  Latency,
  Line,
  Point,
} from "../../../../reports/limits/curves.ts";
import {
  type Metric,
  nameOf,
  type Objective,
  type Timed,
} from "../../../../reports/limits/objective.ts";
import {
  askedRtt,
  isUsable,
  type Measurement,
  nearestTo,
  type Sweep,
} from "../../../../reports/limits/sweep.ts";
import { RTT_MAX_MS } from "../../../plan/choices.ts";
import { resyncTimesOf } from "./capacity.ts";
import { merge } from "./cases.ts";
import { explained } from "./causes.ts";
import { costOf } from "./cost.ts";
import {
  decide,
  judge,
  judgeBandwidth,
  judgeRoom,
  ofRequirement,
  REQUIREMENTS,
  undecided,
  unmetRequirement,
} from "./decision.ts";
import { figureOf } from "./estimate.ts";
import { round, toEstimate } from "./figure.ts";
import { fitLine, isOnCurve, limitOf, meets } from "./limit.ts";
import { judgeInterruptions, judgeStretch, judgeWaits } from "./link-decision.ts";
import { countsOf, unroundedTrips } from "./round-trips.ts";
import { closedLoopCostOf, figuresUnderLoad } from "./under-load.ts";

export function curveOf(sweep: Sweep, level: number, objectives: readonly Objective[]): Curve {
  const own = sweep.measurements.filter((point) => point.level === level);
  // For a single distance, the user's point stays ahead of those that the search added.
  const measured = askedRtt(sweep) === null ? own.toSorted((a, b) => a.setRttMs - b.setRttMs) : own;
  const curve = {
    level,
    points: measured.map((point) => pointOf(point, objectives, sweep)),
    fit: fitOf("write", measured, sweep),
    requestFit: fitOf("request", measured, sweep),
    ...limitOf(measured, objectives, sweep),
  };
  const asked = measured.find(({ setRttMs }) => setRttMs === askedRtt(sweep));
  if (asked === undefined) {
    const counted = measured.filter((point) => (point.model ?? point).counts !== undefined);
    const shown =
      curve.limit === null
        ? counted.at(curve.outcome === "below" ? 0 : -1)
        : nearestTo(curve.limit.rttMs, counted);
    const cost = shown && mainCostOf(shown, objectives, sweep);
    return { ...curve, decision: null, ...(cost && { cost }) };
  }
  const decision = decisionOf(sweep, asked, objectives, curve);
  const stretch = sweep.stretchMeasurements?.find((point) => point.level === level);
  const point = decision.during === undefined ? asked : (stretch ?? asked);
  const cost = mainCostOf(point, objectives, sweep);
  // The outages of a ping file rule out a yes on any hardware.
  const isRuledOut =
    decision.estimate === null && decision.doubt === undefined && (cost?.budgetMs ?? 0) > 0;
  const resync = resyncTimesOf(asked);
  const boundsMs = objectives.flatMap(({ metric, bound }) =>
    metric.kind === "resync" ? bound : [],
  );
  const resyncNeeds = Math.round(
    (1_000 * (sweep.dataBytes ?? 0)) / Math.min(...boundsMs) / PAYLOAD_SHARE,
  );
  return {
    ...curve,
    decision: explained(decision, { point, sweep, objectives, cost }),
    answers: answersOf(sweep, asked, objectives),
    ...(cost && { cost: isRuledOut ? { ...cost, budgetMs: null } : cost }),
    ...figuresUnderLoad(asked, objectives, sweep),
    ...(resync && { resync }),
    ...(resyncNeeds > 0 && { resyncNeeds }),
  };
}

/** The bed's median against its round trip. A single point has the slope of its count. */
function fitOf(kind: Timed, measured: readonly Measurement[], { basis }: Sweep): Line | null {
  const medianOf = (point: Measurement): number | null => observed({ kind, percentile: 50 }, point);
  // After a false failover writes are no longer mirrored, and so look fast.
  const mirrored = measured.filter(
    (point) => point.falseFailovers === 0 && medianOf(point) !== null,
  );
  const line = fitLine(
    mirrored.filter(isUsable).map((point) => [round(measuredRtt(point)), medianOf(point) ?? 0]),
  );
  const [first] = mirrored;
  const counts = first && basis && countsOf(kind, first, basis);
  if (line !== null || !counts) return line;
  const slope = unroundedTrips(counts);
  return { slope, offsetMs: (medianOf(first) ?? 0) - slope * measuredRtt(first), scatterMs: 0 };
}

/** For the latency objective with the worst answer. Without one, for the load's usual time. */
function mainCostOf(
  point: Measurement,
  objectives: readonly Objective[],
  { basis, request }: Sweep,
): Cost | null {
  if (basis === undefined || basis.load?.isBytesOnly === true) return null;
  const latencies = objectives.filter(({ metric }) => "percentile" in metric);
  const worst = merge(latencies.map((objective) => judge(point, objective, basis)));
  const { metric, bound = null } = latencies.find(({ text }) => text === worst?.objective) ?? {};
  if (metric !== undefined && "percentile" in metric) return costOf(metric, bound, point, basis);
  const kind = request === undefined ? "write" : "request";
  return (
    closedLoopCostOf(point, objectives, basis) ??
    costOf({ kind, percentile: 50 }, null, point, basis)
  );
}

/** A URL need not lead to the cluster, so its requests must be seen to slow down with distance. */
function judgeCrossing(
  { isExternal }: Sweep,
  { requestFit }: Pick<Curve, "requestFit">,
): readonly Judgement[] {
  if (isExternal !== true || Math.round(requestFit?.slope ?? 0) > 0) return [];
  const why = "the URL's requests were not seen to cross the link between the sites";
  const remedy = "Give --workload a URL whose service writes to the cluster under test";
  return [{ ...ofRequirement(REQUIREMENTS.service, "undecided", why), remedy }];
}

/** Separate answers for latency, bandwidth and resync at the distance that the user asked about. */
function answersOf(
  sweep: Sweep,
  asked: Measurement,
  objectives: readonly Objective[],
): NonNullable<Curve["answers"]> {
  const { basis, link } = sweep;
  const latencies = objectives.filter(({ metric }) => "percentile" in metric);
  const resyncs = objectives.filter(({ metric }) => metric.kind === "resync");
  const stretches = (sweep.stretchMeasurements ?? []).filter(({ level }) => level === asked.level);
  const rates = objectives.filter(({ metric }) => metric.kind === "throughput");
  const judgeAll = (own: readonly Objective[]): readonly Judgement[] =>
    [asked, ...stretches].flatMap((point) =>
      own.map((objective) => judge(point, objective, basis)),
    );
  const waits = link === undefined ? [] : judgeWaits(link, asked, latencies, basis);
  const latency = merge([...judgeAll(latencies), ...waits]);
  const throughput = merge(judgeAll(rates));
  const bandwidth = merge(judgeBandwidth(asked, basis));
  const resync = merge([
    ...judgeRoom(asked, basis).filter(({ answer }) => answer !== "yes"),
    ...resyncs.map((objective) => judge(asked, objective, basis)),
  ]);
  return {
    ...(latency && { latency: latency.answer }),
    ...(throughput && { throughput: throughput.answer }),
    ...(bandwidth && { bandwidth: bandwidth.answer }),
    ...(resync && { resync: resync.answer }),
    ...(bandwidth?.answer === "no" && asked.recorded === undefined && { resync: "no" }),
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
  const { basis, link } = sweep;
  const measured = sweep.measurements.filter(({ level }) => level === asked.level);
  const unsafe = measured.find(({ violations }) => violations.length > 0);
  const own = decide(unsafe ?? asked, objectives, basis);
  const isResyncUntimed = sweep.dataBytes !== undefined && !asked.resync && own.answer === "yes";
  const worst = merge([
    own,
    ...(isResyncUntimed ? [undecided(REQUIREMENTS.room, "time", asked, basis)] : []),
    ...judgeCrossing(sweep, curve),
    ...judgeStretch(sweep, asked, objectives),
    ...(link === undefined ? [] : judgeInterruptions(link, asked)),
    ...(link === undefined ? [] : judgeWaits(link, asked, objectives, basis)),
  ]);
  if (worst.answer !== "yes" || link?.stretch !== undefined || basis?.isEmulated === true)
    return { ...worst, holdsUpToRttMs: null };
  const holds =
    calculatedReach(asked, objectives, sweep) ?? searchedReach(measured, objectives, sweep, curve);
  return {
    ...worst,
    holdsUpToRttMs: holds === null ? null : round(Math.max(asked.setRttMs, holds)),
  };
}

/** Where distance only adds round trips, a latency's margin gives its reach. Otherwise null. */
function calculatedReach(
  asked: Measurement,
  objectives: readonly Objective[],
  { basis }: Sweep,
): number | null {
  if (asked.isPlain !== true || basis === undefined || asked.setRttMs === 0) return null;
  const reaches = objectives.map(({ metric, bound }) => {
    const cost = "percentile" in metric ? costOf(metric, bound, asked, basis) : null;
    if (!cost?.totalMs || !cost.tailMs) return Number.NaN;
    // In the simulator the tail's error is that of the flushes, which does not grow with distance.
    const extraMs = basis.source === "simulated" ? cost.tailMs.value : cost.tailMs.high;
    const trips = cost.roundTrips.high + Math.max(0, extraMs) / asked.setRttMs;
    return cost.roundTrips.high === 0
      ? Infinity
      : asked.setRttMs + (bound - cost.totalMs.high) / trips;
  });
  const reach = Math.min(...reaches);
  // Where the timeouts are not known, the longest link of the count is known to work.
  const triedMs = Math.max(...Object.values(asked.counts ?? {}).map(({ farRttMs }) => farRttMs));
  return Number.isFinite(reach) ? Math.min(reach, basis.rttMaxMs ?? triedMs, RTT_MAX_MS) : null;
}

/** Up to the last of the consecutive passing points, or to the limit's interval if that is farther. */
function searchedReach(
  measured: readonly Measurement[],
  objectives: readonly Objective[],
  sweep: Sweep,
  { planRttMs = 0 }: Pick<Curve, "planRttMs">,
): number | null {
  if (measured.length < 2) return null;
  const nearestFirst = measured.toSorted((left, right) => left.setRttMs - right.setRttMs);
  const firstOther = nearestFirst.findIndex(
    (point) => decide(point, objectives, sweep.basis).answer !== "yes",
  );
  const last = firstOther < 0 ? nearestFirst.at(-1) : nearestFirst[firstOther - 1];
  return Math.max(planRttMs, last === undefined ? 0 : axisRtt(last, sweep));
}

function isUnderOtherLoad({ isLightened, recorded, openLoop }: Measurement): boolean {
  return isLightened === true || (recorded !== undefined && openLoop === undefined);
}

/** What the bed measured. */
function observed(metric: Metric, point: Measurement): number | null {
  if (isUnderOtherLoad(point)) return null;
  const figure = figureOf(metric, point, undefined);
  return figure === null ? null : round(figure.value);
}

function estimatesOf(
  point: Measurement,
  objectives: readonly Objective[],
  { basis }: Sweep,
): Point["estimates"] {
  const medians = objectives.flatMap(({ metric }) =>
    "percentile" in metric
      ? { metric: { kind: metric.kind, percentile: 50 }, bound: Infinity }
      : [],
  );
  const entries = [...medians, ...objectives].flatMap(({ metric, bound }) => {
    const figure = figureOf(metric, point, basis, bound);
    return figure === null ? [] : [[nameOf(metric), toEstimate(figure)] as const];
  });
  return Object.fromEntries(entries);
}

export function pointOf(point: Measurement, objectives: readonly Objective[], sweep: Sweep): Point {
  const { routeFactor, basis } = sweep;
  const { level: _level, writesPerSecondAt32: _rate, model: _model, ...sampled } = point;
  const { counts: _counts, countFromOtherSite: _far, ...uncounted } = sampled;
  const { withoutDistance: _near, withoutDistanceOnLink: _onLink, ...own } = uncounted;
  const { writesMs, readsMs, requests, withoutLimit: _unlimited, ...rest } = own;
  const latency = (kind: Timed, n: number): Latency => ({
    n,
    p50: observed({ kind, percentile: 50 }, point),
    p99: observed({ kind, percentile: 99 }, point),
  });
  const results = [
    unmetRequirement(point, basis) === undefined,
    ...objectives.map((objective) => meets(point, objective, basis)),
  ];
  return {
    ...rest,
    rttMs: round(measuredRtt(point)),
    miles: round(milesOfRtt(point.setRttMs, routeFactor), 1),
    measuredMiles: round(milesOfRtt(measuredRtt(point), routeFactor), 1),
    usable: isUsable(point),
    isOnCurve: isOnCurve(point, objectives, basis),
    estimates: estimatesOf(point, objectives, sweep),
    writeMs: latency("write", writesMs.length),
    readMs: latency("read", readsMs.length),
    ...(requests && {
      requestMs: { ...latency("request", requests.ms.length), failed: requests.failed },
    }),
    writesPerSecond: {
      at1: observed({ kind: "throughput", inFlight: 1 }, point),
      at32: observed({ kind: "throughput", inFlight: 32 }, point),
    },
    meets: results.includes(false) ? false : results.includes(null) ? null : true,
    answer: decide(point, objectives, basis).answer,
  };
}
