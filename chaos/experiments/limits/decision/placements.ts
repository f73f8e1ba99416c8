/**
 * Judges a whole application. Its write and its read must each meet the objectives, both with the
 * database at the application's site and after a failover. The worst of them gives the answer.
 */
import type { Curve, Decision, Placement } from "../../../../reports/limits/curves.ts";
import { meanOf, nameOf, type Objective } from "../../../../reports/limits/objective.ts";
import { askedRtt, type RequestSeries, type Sweep } from "../../../../reports/limits/sweep.ts";
import { RTT_MAX_MS } from "../../../plan/choices.ts";
import { isUnloaded, reachOf, tripsAt } from "./after-failover.ts";
import { merge } from "./cases.ts";
import { curveOf } from "./curve.ts";
import { ofRequirement, REQUIREMENTS } from "./decision.ts";

/** One kind of request in one placement. */
interface Judged {
  readonly curve: Curve;
  /** Null if it is not known, or lies beyond a range. */
  readonly limitRttMs: number | null;
}

type Both = Readonly<{ write: Judged; read?: Judged }>;

export function curveAcrossPlacements(
  sweep: Sweep,
  level: number,
  objectives: readonly Objective[],
): Curve {
  const { measurements, stretchMeasurements = [], application } = sweep;
  const first = { request: "write", isAfterFailover: false, measurements, stretchMeasurements };
  const all = [first, ...(application?.series ?? [])];
  const judge = (request: RequestSeries["request"], isAfterFailover: boolean): Judged => {
    const { measurements = [], stretchMeasurements } =
      all.find((own) => own.request === request && own.isAfterFailover === isAfterFailover) ?? {};
    const view = { ...sweep, measurements, stretchMeasurements };
    const curve = curveOf(view, level, objectives);
    const decision = curve.decision ?? (askedRtt(sweep) === null ? null : NOT_MEASURED);
    const series = { request, isAfterFailover };
    return { curve: { ...curve, decision, series }, limitRttMs: limitOf(curve, view, objectives) };
  };
  const hasRead = all.some(({ request }) => request === "read");
  const bothAt = (isAfterFailover: boolean): Both => ({
    write: judge("write", isAfterFailover),
    ...(hasRead && { read: judge("read", isAfterFailover) }),
  });
  const beside = bothAt(false);
  const afterFailover = bothAt(true);
  const near = worseOf(beside.write, beside.read);
  const far = worseOf(afterFailover.write, afterFailover.read);
  const { curve, limitRttMs } = worseOf(near, far);
  const { decision } = curve;
  const holdsUpToRttMs = decision?.answer === "yes" ? limitRttMs : null;
  return {
    ...curve,
    decision: decision && { ...decision, holdsUpToRttMs },
    byPlacement: [near.curve, far.curve],
    besideDatabase: placementOf(beside, near, sweep, objectives),
    afterFailover: placementOf(afterFailover, far, sweep, objectives),
  };
}

const NOT_MEASURED: Decision = {
  ...ofRequirement(REQUIREMENTS.service, "undecided", "the requests were not measured"),
  doubt: "missing",
  holdsUpToRttMs: null,
};

/** The curve with the worse answer or the shorter limit, and the limit that holds for both. */
function worseOf(first: Judged, second: Judged | undefined): Judged {
  if (second === undefined) return first;
  const limitsMs = [first, second].flatMap(({ limitRttMs }) => limitRttMs ?? []);
  const isKnown = (judged: Judged): boolean =>
    judged.limitRttMs !== null ||
    (judged.curve.decision === null && judged.curve.outcome === "beyond");
  const hasLimit = limitsMs.includes(0) || (limitsMs.length > 0 && [first, second].every(isKnown));
  const worst = merge([first, second].flatMap(({ curve }) => curve.decision ?? []));
  const isSecond =
    worst === undefined
      ? rankOf(second.curve) < rankOf(first.curve)
      : worst === second.curve.decision;
  return {
    curve: (isSecond ? second : first).curve,
    limitRttMs: hasLimit ? Math.min(...limitsMs) : null,
  };
}

/** Orders the curves of a range, the worst first. */
function rankOf({ outcome, planRttMs = 0, marginal }: Curve): number {
  const beyond = marginal ? Number.MAX_VALUE : Infinity;
  return { below: -2, unknown: -1, within: planRttMs, beyond }[outcome];
}

/** A range has measured its limit. From one distance, it is extrapolated with the round trips. */
function limitOf(curve: Curve, sweep: Sweep, objectives: readonly Objective[]): number | null {
  const { decision, outcome, planRttMs = null, points } = curve;
  if (askedRtt(sweep) === null) return outcome === "below" ? 0 : planRttMs;
  const [point] = sweep.measurements;
  const count = point?.counts?.request;
  const isSteady = isUnloaded(sweep) && sweep.link?.stretch === undefined;
  if (point === undefined || count === undefined || !decision?.estimate || !isSteady) return null;
  const reachesMs = objectives.map((objective) => {
    const { metric } = objective;
    const estimate = points[0]?.estimates[nameOf(metric)];
    if (estimate === undefined || !("percentile" in metric)) return NaN;
    return reachOf(estimate, tripsAt(metric, count), point.setRttMs, objective) ?? Infinity;
  });
  const reachMs = Math.min(RTT_MAX_MS, ...reachesMs);
  return Number.isNaN(reachMs) ? null : reachMs;
}

function placementOf(
  { write, read }: Both,
  { curve, limitRttMs }: Judged,
  sweep: Sweep,
  objectives: readonly Objective[],
): Placement {
  const { decision, cost, points, breaksFirst } = curve;
  const asked = objectives.map(({ metric }) => metric).find((metric) => "percentile" in metric);
  const { rttMs = sweep.rttsMs[0] ?? 0, metric = asked ?? meanOf("request") } = cost ?? {};
  const point = points.find(({ setRttMs }) => setRttMs === rttMs);
  return {
    rttMs,
    roundTrips: write.curve.cost?.roundTrips ?? null,
    ...(read && { readRoundTrips: read.curve.cost?.roundTrips ?? null }),
    counted: {
      write: write.curve.cost?.countedRoundTrips ?? null,
      ...(read && { read: read.curve.cost?.countedRoundTrips ?? null }),
    },
    objective: decision?.objective ?? breaksFirst ?? "",
    metric,
    estimate: decision?.estimate ?? point?.estimates[nameOf(metric)] ?? null,
    answer: decision?.answer ?? point?.answer ?? "undecided",
    limitRttMs,
  };
}
