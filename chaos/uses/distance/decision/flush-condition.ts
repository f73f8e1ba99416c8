/**
 * Finds the longest flush that still gets a yes, for a question about one distance whose answer
 * depends on the unknown flush time.
 */

import type { Decision, Judgement } from "../../../../reports/limits/curves.ts";
import { nameOf, type Objective } from "../../../../reports/limits/objective.ts";
import { askedRtt, type Measurement, type Sweep } from "../../../../reports/limits/sweep.ts";
import { floored } from "../../../../reports/limits/units.ts";
import { merge } from "./cases.ts";
import { curveOf } from "./curve.ts";
import { excessOf, judge, leastExcessOf, shareThatMeets, softwareExcessOf } from "./decision.ts";

/** Keeps a flush at which the objective is met exactly out of the condition. */
const EXCLUSION_MS = 0.001;

/** The usual and the slowest flush. Null unless the answer must hold for both. */
export function flushRangeOf({ basis, flushRuns }: Sweep): readonly [number, number] | null {
  if (basis?.slowFlushMs === undefined || flushRuns === undefined) return null;
  return [basis.flushMs[0] ?? 0, basis.slowFlushMs];
}

/** The sweep with disks of this flush time. A calculated time needs no samples of its own. */
export function atFlush(sweep: Sweep, flushMs: number): Sweep {
  const { basis, flushRuns, ...rest } = sweep;
  if (basis === undefined || flushMs === basis.flushMs[0]) return sweep;
  const slower = { ...rest, basis: { ...basis, flushMs: [flushMs] } };
  if (basis.source !== "simulated") return slower;
  const run = flushRuns?.find((other) => other.flushMs === flushMs);
  const measurements = run?.measurements ?? [];
  return { ...slower, bed: "sim", measurements, stretchMeasurements: run?.stretchMeasurements };
}

export interface Question {
  readonly sweep: Sweep;
  readonly level: number;
  readonly objectives: readonly Objective[];
}

/**
 * The decision with the fastest disks, where the usual ones get a no that those might turn. It is
 * "untried" if that takes a simulation which the sweep lacks, and null if the usual answer stands.
 */
export function withFastestDisks({
  sweep,
  level,
  objectives,
}: Question): Decision | "untried" | null {
  const range = flushRangeOf(sweep);
  const { basis, measurements } = sweep;
  const nearest = measurements.find((point) => point.level === level);
  if (range === null || basis?.fastFlushMs === undefined || nearest === undefined) return null;
  const fastMs = basis.fastFlushMs;
  const [usualMs, slowMs] = range;
  const usual = curveOf(sweep, level, objectives);
  const missed = usual.decision;
  if (missed?.answer !== "no" || (usual.cost?.budgetMs ?? Infinity) <= 0) return null;
  if (missed.estimate === null && missed.isSaturated !== true) return null;
  const { decision } = curveOf(atFlush(sweep, fastMs), level, objectives);
  if (decision !== null) return decision.answer === "no" ? null : decision;
  const [slow] = curveOf(atFlush(sweep, slowMs), level, objectives).points;
  // Queues grow with the flush time, so a millisecond less gains at most what one more costs.
  const isOutOfReach = objectives.some((objective) => {
    const near = usual.points[0]?.estimates[nameOf(objective.metric)];
    const far = slow?.estimates[nameOf(objective.metric)];
    if (near === undefined || far === undefined || missed.isSaturated === true) return false;
    const excess = leastExcessOf(near, objective);
    const slope = Math.max(0, excessOf(far.value, objective) - excess) / (slowMs - usualMs);
    return excess > slope * (usualMs - fastMs) + softwareExcessOf(objective, nearest, basis);
  });
  return isOutOfReach ? null : "untried";
}

/** The flush times between which the yes ends. */
interface Bracket {
  readonly yesMs: number;
  readonly otherMs: number;
  /** Whether a time inside the range has been simulated. */
  readonly isTried: boolean;
}

/** Null unless the fastest flush gets a yes, and the slowest does not. */
function bracketOf(question: Question): Bracket | null {
  const { sweep, level, objectives } = question;
  const range = flushRangeOf(sweep);
  if (range === null || askedRtt(sweep) === null) return null;
  const tried = (sweep.flushRuns ?? [])
    .filter(({ measurements }) => measurements.some((point) => point.level === level))
    .map(({ flushMs }) => flushMs);
  const { fastFlushMs = range[0] } = sweep.basis ?? {};
  const endsMs = withFastestDisks(question) === null ? range : [fastFlushMs, range[0]];
  const insideMs = tried.filter((ms) => ms > Math.min(...endsMs) && ms < Math.max(...endsMs));
  const timesMs = [...endsMs, ...insideMs].sort((left, right) => left - right);
  const index = timesMs.findIndex(
    (ms) => curveOf(atFlush(sweep, ms), level, objectives).decision?.answer !== "yes",
  );
  const yesMs = timesMs[index - 1];
  const otherMs = timesMs[index];
  if (yesMs === undefined || otherMs === undefined) return null;
  return { yesMs, otherMs, isTried: insideMs.length > 0 };
}

/** The point that was asked about, and the same in the link's worst stretch. */
function askedPointsOf(sweep: Sweep, level: number): readonly Measurement[] {
  return [...sweep.measurements, ...(sweep.stretchMeasurements ?? [])].filter(
    (point) => point.level === level && point.setRttMs === askedRtt(sweep),
  );
}

/** Where the first estimate reaches its bound. Null if something else ends the yes. */
function interpolated(question: Question, { yesMs, otherMs }: Bracket): number | null {
  const { sweep, level, objectives } = question;
  const judgeAt = (flushMs: number, objective: Objective): Judgement | undefined => {
    const view = atFlush(sweep, flushMs);
    return merge(askedPointsOf(view, level).map((point) => judge(point, objective, view.basis)));
  };
  const shares = objectives.map((objective) => {
    const [yes, other] = [yesMs, otherMs].map((flushMs) => judgeAt(flushMs, objective));
    return yes && other ? shareThatMeets(yes, other, objective) : NaN;
  });
  const share = Math.min(...shares);
  if (!Number.isFinite(share)) return null;
  return Math.max(yesMs, floored(yesMs + share * (otherMs - yesMs) - EXCLUSION_MS, 1));
}

/**
 * Null unless the answer depends on the flush time. Simulated queues can bend the line between two
 * flush times, so there only a time that got a yes counts.
 */
export function longestFlushOf(question: Question): number | null {
  const { sweep, level } = question;
  const bracket = bracketOf(question);
  if (bracket === null) return null;
  const isPlain = askedPointsOf(sweep, level).every((point) => point.isPlain === true);
  const isLine = !bracket.isTried && (isPlain || sweep.basis?.source !== "simulated");
  return (isLine ? interpolated(question, bracket) : null) ?? bracket.yesMs;
}

export interface FlushToTry {
  readonly flushMs: number;
  /** A yes at this time ends the search, because it has no margin left. */
  readonly isAtBound: boolean;
}

/** The flush time to simulate next. Null if no run is needed, or none would help. */
export function nextFlush(question: Question): FlushToTry | null {
  const { sweep, level, objectives } = question;
  if (sweep.basis?.source !== "simulated" || askedRtt(sweep) === null) return null;
  const { fastFlushMs } = sweep.basis;
  if (fastFlushMs !== undefined && withFastestDisks(question) === "untried")
    return { flushMs: fastFlushMs, isAtBound: false };
  const bracket = bracketOf(question);
  if (bracket === null) return null;
  const { yesMs, otherMs } = bracket;
  const lineMs = interpolated(question, bracket);
  // Without queues and jitter, a latency is a straight line in the flush time.
  const isStraight =
    askedPointsOf(sweep, level).every(({ isPlain }) => isPlain === true) &&
    objectives.every(({ metric }) => "percentile" in metric);
  if (isStraight && lineMs !== null) return null;
  const flushMs = lineMs ?? floored((yesMs + otherMs) / 2, 1);
  return flushMs > yesMs && flushMs < otherMs ? { flushMs, isAtBound: lineMs !== null } : null;
}
