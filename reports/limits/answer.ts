/**
 * Puts the results of a distance sweep (`faultline limits`) into sentences, for the terminal and
 * the HTML report. A protection level's "limit" is the distance at which its first objective fails.
 */

import { isSimulated } from "../../harness/record/beds.ts";
import { KM_PER_MILE, milesOfRtt } from "../../harness/record/fibre.ts";
import type { Curve, Findings, Point } from "./curves.ts";
import { describeGoals } from "./question.ts";
import { askedRtt, type Sweep, subjectOf } from "./sweep.ts";
import { describeTime, floored } from "./units.ts";

type Scale = Pick<Sweep, "unit" | "routeFactor">;

/** The straight-line distance of a round trip, in the sweep's unit. */
export function distanceOfRtt(rttMs: number, { unit, routeFactor }: Scale): number {
  return milesOfRtt(rttMs, routeFactor) * (unit === "km" ? KM_PER_MILE : 1);
}

/** A round trip as the user gave it: a distance, or milliseconds. */
export function describeAsGiven(rttMs: number, sweep: Sweep): string {
  const isDistance = (sweep.given ?? "distance") === "distance";
  return isDistance ? describeDistance(rttMs, sweep) : `${Number(rttMs.toFixed(2))} ms round trip`;
}

/** The same rounded down, for a distance up to which an answer holds. */
export function describeAtMost(rttMs: number, sweep: Sweep): string {
  if ((sweep.given ?? "distance") !== "distance") return `${floored(rttMs, 2)} ms round trip`;
  return rttMs === askedRtt(sweep) ? describeDistance(rttMs, sweep) : describeFloored(rttMs, sweep);
}

/** A limit that holds after a failover is rounded down, since the next whole distance misses it. */
export function describeLimitDistance(rttMs: number, sweep: Sweep): string {
  return (sweep.basis?.isFailoverJudged ? describeFloored : describeDistance)(rttMs, sweep);
}

/** @param located what precedes a limit that is more than a lower bound */
export function describeReach(rttMs: number, curve: Curve, sweep: Sweep, located = ""): string {
  return (curve.isLimitFarther === true ? "at least " : located) + describeAtMost(rttMs, sweep);
}

function describeFloored(rttMs: number, sweep: Sweep): string {
  return `${floored(distanceOfRtt(rttMs, sweep), 0)} ${sweep.unit}`;
}

export function describeDistance(rttMs: number, scale: Scale): string {
  return `${distanceOfRtt(rttMs, scale).toFixed(0)} ${scale.unit}`;
}

/** The limit of each level, in one sentence. */
export function describeLimits(findings: Findings): string {
  const goals = describeGoals(findings.objectives.map(({ text }) => text));
  const [beside, far] = findings.curves[0]?.byPlacement ?? [];
  if (beside !== undefined && far !== undefined)
    return `For ${goals}, the application ${clause(far, findings, " after a failover")}. It ${clause(beside, findings, " beside its database")}.`;
  const limits = findings.curves.map((curve) => describeLimit(curve, findings));
  const clauses = findings.curves.map(({ level, byFlush }, index) => {
    const isRepeated = byFlush !== undefined && index > 0 && limits[index] === limits[0];
    return `${subjectOf(level, findings.sweep)} ${isRepeated ? "does the same" : limits[index]}`;
  });
  return `For ${goals}, ${clauses.join("; ")}.`;
}

const NO_YES = ", but that is undecided: no measured point is a yes with 95% confidence";

function hasYes(points: readonly Point[]): boolean {
  return points.some(({ answer }) => answer === "yes");
}

/** With an unknown flush time, the limit for the slowest disks comes first. */
function describeLimit(curve: Curve, findings: Findings): string {
  const { byFlush, condition, planRttMs, limitBeforeFailoverRttMs: beforeMs } = curve;
  const afterMs = curve.afterFailover?.limitRttMs;
  const isShorter = Boolean(beforeMs) && afterMs !== beforeMs;
  if (isShorter && planRttMs && (hasYes(curve.points) || condition !== undefined)) {
    const disks =
      byFlush === undefined ? "" : ` with a flush of ${describeTime(byFlush[1].flushMs)}`;
    return `reaches ${describeReach(planRttMs, curve, findings.sweep)} after a failover${disks}`;
  }
  const when = isShorter ? " before a failover" : "";
  if (byFlush === undefined) return clause(curve, findings, when);
  const [fast, slow] = byFlush;
  if (clause(fast, findings) === clause(slow, findings)) return clause(slow, findings, when);
  const [first = "", second = ""] = [slow, fast].map((end) =>
    clause(end, findings, `${when} with a flush of ${describeTime(end.flushMs)}`),
  );
  const isDoubtShared = [slow, fast].every(({ range, points }) => range && !hasYes(points));
  return `${isDoubtShared ? first.replace(NO_YES, "") : first}, and ${second}`;
}

/** @param when the disks or the placement, to follow the distance */
function clause(curve: Curve, { sweep, objectives }: Findings, when = ""): string {
  const { limit, range, breaksFirst, points } = curve;
  const at = (rttMs: number): string => describeDistance(rttMs, sweep);
  if (range === null)
    return `has no answer${when}${sweep.application && curve.obstacle ? "" : `: ${whyUnknown(points)}`}`;
  const isObvious = objectives.every(({ text }) => text === breaksFirst);
  const cause = isObvious ? "" : `, where "${breaksFirst}" breaks first`;
  const doubt = hasYes(points) || curve.condition !== undefined ? "" : NO_YES;
  if (limit !== null) {
    const interval = `${Math.floor(distanceOfRtt(limit.low, sweep))} to ${Math.ceil(distanceOfRtt(limit.high, sweep))} ${sweep.unit}`;
    // A requirement breaks somewhere beyond the last point that met it.
    const least = objectives.some(({ text }) => text === breaksFirst) ? "" : "at least ";
    return `reaches ${least}${describeLimitDistance(limit.rttMs, sweep)} (${limit.rttMs.toFixed(1)} ms round trip, interval ${interval})${when}${cause}${doubt}`;
  }
  const end = (rttMs: number): string => `${at(rttMs)} (${rttMs.toFixed(1)} ms round trip)${when}`;
  if (curve.outcome !== "beyond")
    return `${isUndecided(curve) ? "is undecided" : "fails"} at the nearest measured point, ${end(range.from)}${cause}`;
  if (hasYes(points) && endsUndecided(curve))
    return `fails at no measured point, but is undecided at ${end(range.to)}`;
  return `reaches at least ${end(range.to)}${doubt}`;
}

/** Whether a range's sentence for this curve has neither a limit, nor a firm pass or failure. */
export function isUndecided(curve: Curve): boolean {
  const { outcome, points } = curve;
  if (outcome === "below") return points.find(({ isOnCurve }) => isOnCurve)?.answer !== "no";
  return outcome === "unknown" || !hasYes(points) || (outcome === "beyond" && endsUndecided(curve));
}

/** The farthest usable point is neither a yes nor a no. */
function endsUndecided({ points }: Curve): boolean {
  return points.findLast(({ isOnCurve }) => isOnCurve)?.answer === "undecided";
}

function whyUnknown(points: readonly Point[]): string {
  if (points.length === 0) return "no point was measured";
  if (!points.some(({ usable }) => usable)) return "the machine was overloaded at every point";
  if (!points.some(({ isOnCurve }) => isOnCurve)) return "no point could be checked";
  return "the sweep has too few samples for that percentile";
}

export function describeFit({ fit, requestFit }: Curve): string {
  const line = requestFit ?? fit;
  if (line === null) return "too few usable points for a fit";
  const offset = `${line.offsetMs < 0 ? "-" : "+"} ${Math.abs(line.offsetMs).toFixed(2)} ms`;
  const kind = requestFit === null ? "write" : "request";
  return `${kind} p50 = ${line.slope.toFixed(2)} × round trip ${offset}`;
}

export function describeSetup({ bed, proxy, routeFactor, conditions, system }: Sweep): string {
  const links = isSimulated(bed) ? "modelled links, disks and processing time" : proxy;
  return `${[`Bed ${bed} (${links})`, `route factor ${routeFactor}`, ...conditions].join(", ")}.${system === undefined ? "" : " SIGKILL is not a power loss for this system."}`;
}
