/**
 * Judges a whole application. Its cases are its write and its read, each with the guest at the
 * application's site and after a failover, and the checks of that failover.
 */
import { max } from "simple-statistics";
import { milesOfRtt } from "../../../../harness/record/fibre.ts";
import type { Curve, Judgement, Placement } from "../../../../reports/limits/curves.ts";
import { meanOf, nameOf, type Objective } from "../../../../reports/limits/objective.ts";
import {
  askedRtt,
  isUsable,
  type RequestSeries,
  type Sweep,
} from "../../../../reports/limits/sweep.ts";
import { RTT_MAX_MS } from "../../../plan/choices.ts";
import { merge } from "./cases.ts";
import { explained } from "./causes.ts";
import { curveOf } from "./curve.ts";
import { isMet, ofRequirement, REQUIREMENTS, unmetRequirement } from "./decision.ts";
import { round } from "./figure.ts";
import type { Question } from "./flush-condition.ts";
import { wholeTrips } from "./round-trips.ts";
import { triedLimitOf } from "./tried-limit.ts";

type Placed = Readonly<{ curve: Curve; placement: Placement }>;

export const NOT_MEASURED: Judgement = {
  ...ofRequirement(REQUIREMENTS.service, "undecided", "the requests were not measured"),
  doubt: "missing",
};
const NOT_REACHED: Judgement = {
  ...ofRequirement(
    REQUIREMENTS.service,
    "undecided",
    "the requests never reached the guest: after a failover they took no round trip",
  ),
  doubt: "missing",
  remedy: "Send requests that use a protected service, or protect the service that they use",
};
const PROTECT_ALL =
  "protect the application too (--guest ./compose.yml, without a #service), so that its statements stay at one site";
/** Fewer slow requests than this may be the machine's noise. */
const SLOWED_MIN = 3;

export function curveAcrossPlacements(
  sweep: Sweep,
  level: number,
  objectives: readonly Objective[],
): Curve {
  const question = { sweep, level, objectives };
  const near = placed(question, false);
  const far = withAdvice(placed(question, true), near, objectives);
  const curve = worstOf([near.curve, far.curve]);
  // A failover only adds round trips, so its limit holds for both placements.
  const holdsUpToRttMs = curve.decision?.answer === "yes" ? far.placement.limitRttMs : null;
  return {
    ...curve,
    decision: curve.decision && { ...curve.decision, holdsUpToRttMs },
    byPlacement: [near.curve, far.curve],
    besideDatabase: near.placement,
    afterFailover: far.placement,
  };
}

/** The write, and the read if there is one. A series that was not measured has no points. */
function seriesAt(
  sweep: Sweep,
  isAfterFailover: boolean,
): readonly [RequestSeries, ...RequestSeries[]] {
  const { measurements, stretchMeasurements = [], application } = sweep;
  const first = {
    request: "write",
    isAfterFailover: false,
    measurements,
    stretchMeasurements,
  } as const;
  const all = [first, ...(application?.series ?? [])];
  const find = (request: RequestSeries["request"]): RequestSeries =>
    all.find((own) => own.request === request && own.isAfterFailover === isAfterFailover) ?? {
      request,
      isAfterFailover,
      measurements: [],
      stretchMeasurements: [],
    };
  return all.some(({ request }) => request === "read")
    ? [find("write"), find("read")]
    : [find("write")];
}

/** The case of a range has a yes if it has a limit, and the distance to plan with as its margin. */
function caseOf(curve: Curve): Judgement & { readonly curve: Curve } {
  const { decision, outcome, marginal, planRttMs = marginal ? RTT_MAX_MS : null } = curve;
  if (decision?.doubt === "emulated")
    return { ...decision, margin: curve.cost?.budgetMs ?? null, curve };
  if (decision !== null) return { ...decision, curve };
  const answer = ({ below: "no", unknown: "undecided", within: "yes", beyond: "yes" } as const)[
    outcome
  ];
  return { ...ofRequirement("", answer, null), margin: planRttMs, curve };
}

function worstOf([first, ...others]: readonly [Curve, ...Curve[]]): Curve {
  const { curve } = merge([caseOf(first), ...others.map(caseOf)]);
  if (curve.decision === null || !curve.cost || Number(curve.cost.budgetMs) <= 0) return curve;
  // `--base-latency` applies to every case, so its budget must too.
  const budgetMs = Math.min(...[first, ...others].map(({ cost }) => cost?.budgetMs ?? NaN));
  return { ...curve, cost: { ...curve.cost, budgetMs: budgetMs > 0 ? budgetMs : null } };
}

/** The figures of a curve under a judgement that rules out its yes and its limit. */
function overruled({ planRttMs: _plan, ...curve }: Curve, by: Judgement, sweep: Sweep): Curve {
  const cost = curve.cost && { ...curve.cost, budgetMs: null };
  const open = { ...curve, ...(cost && { cost }), limit: null, marginal: false };
  if (askedRtt(sweep) !== null) return { ...open, decision: { ...by, holdsUpToRttMs: null } };
  return by.answer === "no"
    ? { ...open, obstacle: by, outcome: "below", breaksFirst: by.objective }
    : { ...open, obstacle: by, outcome: "unknown", breaksFirst: null, range: null };
}

/** The checks of the failover are stored in the first point, and apply to every point. */
function failedCheckOf({ sweep, objectives }: Question): Judgement | undefined {
  const [point] = sweep.measurements;
  if (point === undefined) return NOT_MEASURED;
  const unmet = unmetRequirement(point, sweep.basis);
  const isCheck =
    unmet?.objective === REQUIREMENTS.safety || unmet?.objective === REQUIREMENTS.service;
  if (!isCheck) return undefined;
  if (unmet.doubt === "missing" && isUsable(point))
    return { ...unmet, remedy: "Check that --guest protects the service that stores these writes" };
  return explained(unmet, { point, sweep, objectives, cost: null });
}

/** Whether no distance slowed these requests: neither the quick ones of the count, nor any others. */
function isUnaffected({ measurements }: RequestSeries): boolean {
  const sorted = measurements.toSorted((left, right) => left.setRttMs - right.setRttMs);
  const [near] = sorted;
  const far = sorted.at(-1);
  const count = near?.counts?.request;
  if (!near || !far || !count || wholeTrips([count]).value > 0) return false;
  const slowMs = max([0, ...(near.requests?.ms ?? [])]) + (far.setRttMs - near.setRttMs) / 2;
  return (far.requests?.ms ?? []).filter((ms) => ms > slowMs).length < SLOWED_MIN;
}

function curveOfSeries({ sweep, level, objectives }: Question, series: RequestSeries): Curve {
  const { request, isAfterFailover, stretchMeasurements } = series;
  const nearMs = series.measurements.find(({ setRttMs }) => setRttMs === 0)?.requests?.ms;
  const measurements = series.measurements.map((point) => ({
    ...(nearMs && { withoutDistance: { request: nearMs } }),
    ...point,
  }));
  const view = { ...sweep, measurements, stretchMeasurements };
  const curve = { ...curveOf(view, level, objectives), series: { request, isAfterFailover } };
  const isMeasured = askedRtt(sweep) === null ? measurements.length > 0 : curve.decision !== null;
  return isMeasured ? curve : overruled(curve, NOT_MEASURED, sweep);
}

function placed(question: Question, isAfterFailover: boolean): Placed {
  const { sweep, objectives } = question;
  const series = seriesAt(sweep, isAfterFailover);
  const write = curveOfSeries(question, series[0]);
  const read = series[1] && curveOfSeries(question, series[1]);
  const check = failedCheckOf(question);
  const isReached = !seriesAt(sweep, true).every(isUnaffected);
  const timed = isReached ? worstOf([write, read ?? write]) : overruled(write, NOT_REACHED, sweep);
  const checked = check === undefined ? timed : overruled(timed, check, sweep);
  // Of two equal answers the first is shown, which must be the cause of the other.
  const worst = worstOf(isReached ? [checked, timed] : [timed, checked]);
  const canHold =
    isReached &&
    check === undefined &&
    sweep.link?.stretch === undefined &&
    sweep.basis?.isEmulated !== true;
  const { curve, ...limit } = canHold
    ? withLimit(worst, series, question)
    : { curve: worst, limitRttMs: null };
  const { decision, cost, points, breaksFirst } = curve;
  const asked = objectives.map(({ metric }) => metric).find((metric) => "percentile" in metric);
  const { rttMs = Math.min(...sweep.rttsMs), metric = asked ?? meanOf("request") } = cost ?? {};
  const point = points.find(({ setRttMs }) => setRttMs === rttMs);
  const placement: Placement = {
    rttMs,
    roundTrips: write.cost?.roundTrips ?? null,
    ...(read && { readRoundTrips: read.cost?.roundTrips ?? null }),
    counted: {
      write: write.cost?.countedRoundTrips ?? null,
      ...(read && { read: read.cost?.countedRoundTrips ?? null }),
    },
    objective: decision?.objective ?? breaksFirst ?? "",
    metric,
    estimate: decision?.estimate ?? point?.estimates[nameOf(metric)] ?? null,
    answer: decision?.answer ?? (canHold ? point?.answer : caseOf(curve).answer) ?? "undecided",
    ...limit,
  };
  return { curve, placement };
}

/** Replaces what a curve has interpolated by the limit that was tried. */
function withLimit(
  curve: Curve,
  series: readonly RequestSeries[],
  { sweep, objectives }: Question,
): Pick<Placed, "curve"> & Pick<Placement, "limitRttMs" | "isLimitFarther"> {
  const { basis, routeFactor, rttsMs } = sweep;
  const rttMaxMs = Math.max(...rttsMs, basis?.rttMaxMs ?? RTT_MAX_MS);
  const { rttMs, isLocated } = triedLimitOf(
    series.map(({ measurements }) => measurements),
    { objectives, basis, rttMaxMs },
  );
  const { decision, limit, outcome } = curve;
  const tried =
    limit && rttMs && isLocated
      ? {
          ...curve,
          planRttMs: rttMs,
          limit: {
            rttMs,
            miles: round(milesOfRtt(rttMs, routeFactor), 1),
            low: rttMs,
            high: Math.max(rttMs, limit.high),
          },
        }
      : curve;
  if (decision === null)
    return { curve: tried, limitRttMs: outcome === "below" ? 0 : (tried.planRttMs ?? null) };
  // A ping file's outages rule out a yes at any distance.
  if (decision.answer !== "yes" && rttMs !== null && rttMs > 0 && rttMs >= Math.max(...rttsMs))
    return { curve, limitRttMs: null };
  const holdsUpToRttMs = decision.answer === "yes" ? rttMs : null;
  return {
    curve: { ...tried, decision: { ...decision, holdsUpToRttMs } },
    limitRttMs: rttMs,
    ...(rttMs !== null && !isLocated && { isLimitFarther: true }),
  };
}

/** An application inside the guest moves with it. A failover then adds only its clients' trip. */
function withAdvice(far: Placed, near: Placed, objectives: readonly Objective[]): Placed {
  const { decision } = far.curve;
  const objective = objectives.find(({ text }) => text === decision?.objective);
  const point = near.curve.points.find(({ setRttMs }) => setRttMs === far.placement.rttMs);
  const beside = objective && point?.estimates[nameOf(objective.metric)];
  if (decision?.answer !== "no" || !decision.estimate || !objective || !beside) return far;
  if (decision.isMissedWithoutDistance || !isMet(beside.value + far.placement.rttMs, objective))
    return far;
  const remedy = `${decision.remedy}. Or ${PROTECT_ALL}`;
  return { ...far, curve: { ...far.curve, decision: { ...decision, remedy } } };
}
