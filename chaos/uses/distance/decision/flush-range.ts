/**
 * Combines a level's curves for the usual and the slowest flush that unknown disks may have. The
 * figures span both. The flush time is an assumption in the sense of cases.ts.
 */
import {
  type Cost,
  type Curve,
  type Decision,
  DOUBTS,
  type Estimate,
  type Interval,
  type Judgement,
  type Point,
  type Question,
} from "../../../../reports/limits/curves.ts";
import { nameOf, type Objective } from "../../../../reports/limits/objective.ts";
import { askedRtt, type Sweep } from "../../../../reports/limits/sweep.ts";
import { describeBudget, describeTime } from "../../../../reports/limits/units.ts";
import { merge } from "./cases.ts";
import { curveOf } from "./curve.ts";
import { ofRequirement, REQUIREMENTS, undecided } from "./decision.ts";
import {
  atFlush,
  type Question as FlushQuestion,
  flushRangeOf,
  longestFlushOf,
  withFastestDisks,
} from "./flush-condition.ts";
import { FLUSH_REMEDY, SOFTWARE_REMEDY } from "./remedies.ts";

export function curveAcrossFlushes(
  sweep: Sweep,
  level: number,
  objectives: readonly Objective[],
): Curve {
  const fast = curveOf(sweep, level, objectives);
  const range = flushRangeOf(sweep);
  if (range === null) return fast;
  const [fastMs, slowMs] = range;
  const slow = curveOf(atFlush(sweep, slowMs), level, objectives);
  const both: Curve = {
    ...fast,
    ...limitAcross(fast, slow),
    points: fast.points.map((point) => pointAcross(point, slow)),
    byFlush: [
      { ...fast, flushMs: fastMs },
      { ...slow, flushMs: slowMs },
    ],
  };
  // A planner builds on the slower disks' limit, so the parts are shown there.
  if (askedRtt(sweep) === null) return { ...both, ...(slow.cost && { cost: slow.cost }) };
  const question = { sweep, level, objectives };
  const isNoOpen = withFastestDisks(question) !== null;
  const answers = Object.entries(fast.answers ?? {}).map(([name, answer]) => {
    const isSlowMet = slow.answers?.[name as Question] === "yes";
    return [name, (answer === "yes" ? isSlowMet : !isSlowMet && !isNoOpen) ? answer : "undecided"];
  });
  return {
    ...both,
    decision: decisionAcross(both, question),
    ...(fast.answers && { answers: Object.fromEntries(answers) as NonNullable<Curve["answers"]> }),
    ...(fast.cost && { cost: costAcross(fast.cost, slow.cost, fast.points[0]?.isPlain === true) }),
  };
}

function widened<Figure extends Interval>(fast: Figure, slow: Interval | null | undefined): Figure {
  if (!slow) return fast;
  return {
    ...fast,
    low: Math.min(fast.low, slow.low),
    high: Math.max(fast.high, slow.high),
    ...(slow.value !== fast.value && { atSlowFlush: slow.value }),
  };
}

function estimateAcross(fast: Estimate, slow: Estimate | null | undefined): Estimate {
  return { ...widened(fast, slow), isBounded: fast.isBounded && slow?.isBounded === true };
}

function pointAcross(point: Point, slow: Curve): Point {
  const twin = slow.points.find(({ setRttMs }) => setRttMs === point.setRttMs);
  const estimates = Object.entries(point.estimates).map(
    ([name, estimate]) => [name, estimateAcross(estimate, twin?.estimates[name])] as const,
  );
  return { ...point, estimates: Object.fromEntries(estimates) };
}

/** The limit keeps the faster disks' value, and its interval starts with the slower disks' one. */
function limitAcross(fast: Curve, slow: Curve): Partial<Curve> {
  if (fast.outcome === "below" || fast.range === null) return {};
  if (slow.outcome === "unknown") return { outcome: "unknown", limit: null, planRttMs: 0 };
  if (slow.outcome === "beyond") return { marginal: fast.marginal || slow.marginal };
  const planRttMs = Math.min(fast.planRttMs ?? Infinity, slow.planRttMs ?? 0);
  const low = Math.max(fast.range.from, planRttMs);
  return {
    planRttMs,
    limit: fast.limit && { ...fast.limit, low: Math.min(fast.limit.low, low) },
    marginal: fast.marginal || slow.marginal || fast.outcome !== slow.outcome,
  };
}

/** @param isPlain nothing queues, so the distance adds the same on any disks */
function costAcross(fast: Cost, slow: Cost | undefined, isPlain: boolean): Cost {
  const isSame = slow !== undefined && nameOf(slow.metric) === nameOf(fast.metric);
  const budgetMs = isPlain || (fast.budgetMs ?? 0) <= 0 ? fast.budgetMs : null;
  if (!isSame || slow.isSaturated === true) return { ...fast, budgetMs };
  const isBudgeted = fast.budgetMs !== null && slow.budgetMs !== null;
  return {
    ...fast,
    baseMs: fast.baseMs && widened(fast.baseMs, slow.baseMs),
    tailMs: fast.tailMs && widened(fast.tailMs, slow.tailMs),
    totalMs: fast.totalMs && widened(fast.totalMs, slow.totalMs),
    addedMs: Math.max(fast.addedMs, slow.addedMs),
    budgetMs: isBudgeted ? Math.min(fast.budgetMs, slow.budgetMs) : budgetMs,
  };
}

function decisionAcross({ byFlush, points }: Curve, question: FlushQuestion): Decision | null {
  const { sweep, level, objectives } = question;
  const [usual, measured] = (byFlush ?? []).map(({ decision }) => decision);
  const asked = sweep.measurements.find((point) => point.level === level);
  if (!usual || asked === undefined) return null;
  const slow = measured ?? {
    ...undecided(
      usual.objective,
      sweep.isOutOfTime === true ? "time" : "flush",
      asked,
      sweep.basis,
    ),
    holdsUpToRttMs: null,
  };
  const open = (): Partial<Decision> => {
    if (usual.answer === "undecided" || !measured) return {};
    return { ...openFlush(usual.answer === "no" ? usual : slow, question), margin: usual.margin };
  };
  const fastest = withFastestDisks(question) === null ? usual : openFlush(usual, question);
  const unsafe = [usual, slow].find(
    ({ objective, answer }) => objective === REQUIREMENTS.safety && answer === "no",
  );
  const merged = unsafe ?? merge<Decision>([{ ends: [fastest, slow], open }]);
  if (merged.answer === "no") return merged;
  const reachMs =
    slow.holdsUpToRttMs && Math.min(slow.holdsUpToRttMs, usual.holdsUpToRttMs ?? Infinity);
  return {
    ...merged,
    estimate: estimateOf(
      merged,
      merged.estimate === usual.estimate ? slow : usual,
      points,
      objectives,
    ),
    holdsUpToRttMs: merged.answer === "yes" ? reachMs : null,
  };
}

/** What the flush time leaves open of a judgement, with the condition where that is known. */
function openFlush(
  { objective, estimate, margin, during }: Judgement,
  question: FlushQuestion,
): Decision {
  const { sweep, level, objectives } = question;
  const yesWithinFlushMs = longestFlushOf(question);
  const isNoOpen = yesWithinFlushMs === null && withFastestDisks(question) !== null;
  const { metric } = objectives.find(({ text }) => text === objective) ?? {};
  // A test of the disk alone would leave a request's time open.
  const isTimed = metric !== undefined && ("percentile" in metric || metric.kind === "throughput");
  const doubt = isTimed && isNoOpen && estimate !== null ? "base" : "flush";
  const { cost } = curveOf(sweep, level, objectives);
  // A budget says nothing about other objectives.
  const budgetMs = objectives.length === 1 && cost?.metric === metric ? (cost?.budgetMs ?? 0) : 0;
  const unless = `no, unless a ${metric?.kind} takes under ${describeBudget(budgetMs)} without distance`;
  return {
    ...ofRequirement(objective, "undecided", DOUBTS[doubt]),
    estimate,
    margin,
    doubt,
    remedy: isTimed ? SOFTWARE_REMEDY : FLUSH_REMEDY,
    holdsUpToRttMs: null,
    ...(during !== undefined && { during }),
    ...(isNoOpen && { isMissedAsAssumed: true }),
    ...(isNoOpen && budgetMs > 0 && { condition: unless }),
    ...(yesWithinFlushMs !== null && {
      yesWithinFlushMs,
      condition: `yes if your disks flush within ${describeTime(yesWithinFlushMs)}`,
    }),
  };
}

/** The estimate of the deciding objective, across both ends. */
function estimateOf(
  deciding: Decision,
  other: Decision | null | undefined,
  [asked]: readonly Point[],
  objectives: readonly Objective[],
): Estimate | null {
  const { estimate, during, objective } = deciding;
  const metric = objectives.find(({ text }) => text === objective)?.metric;
  if (estimate === null || metric === undefined) return estimate;
  if (during === undefined) return asked?.estimates[nameOf(metric)] ?? estimate;
  const isSame = other?.objective === objective && other.during === during;
  return isSame ? estimateAcross(estimate, other.estimate) : estimate;
}
