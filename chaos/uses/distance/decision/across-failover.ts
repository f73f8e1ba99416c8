/**
 * Makes a level's answer hold after a failover too. Where the application then runs is an assumption
 * in the sense of cases.ts: it moves with its database, or stays behind as in after-failover.ts.
 */
import {
  type Cost,
  type Curve,
  type Decision,
  DOUBTS,
  type Placement,
} from "../../../../reports/limits/curves.ts";
import type { Objective } from "../../../../reports/limits/objective.ts";
import { flushGapMs, type Sweep } from "../../../../reports/limits/sweep.ts";
import { addedByFailover, afterFailoverOf } from "./after-failover.ts";
import { merge } from "./cases.ts";
import { round } from "./figure.ts";

export function acrossFailover(
  curve: Curve,
  sweep: Sweep,
  objectives: readonly Objective[],
): Curve {
  const found = afterFailoverOf(curve, sweep, objectives);
  if (found === undefined) return curve;
  const { decision, cost } = curve;
  const beforeMs = limitBeforeOf(curve);
  // Whatever ends the yes before a failover ends it after one too.
  const limitRttMs = found.limitRttMs && Math.min(found.limitRttMs, beforeMs ?? Infinity);
  const afterFailover = { ...found, limitRttMs };
  if (sweep.basis?.isFailoverJudged !== true || found.objective === "")
    return { ...curve, afterFailover };
  const judged: Curve = {
    ...curve,
    afterFailover,
    limitBeforeFailoverRttMs: beforeMs,
    ...(cost && { cost: withBudgetAfter(cost, curve, sweep) }),
  };
  if (decision === null) return ofRange(judged, afterFailover, sweep);
  if (found.answer === "yes") {
    const { holdsUpToRttMs } = decision;
    const reachMs = holdsUpToRttMs && limitRttMs && Math.max(found.rttMs, limitRttMs);
    return { ...judged, decision: { ...decision, holdsUpToRttMs: reachMs } };
  }
  const metric = objectives.find(({ text }) => text === found.objective)?.metric;
  const question = metric?.kind === "throughput" ? "throughput" : "latency";
  const isOpened = curve.answers?.[question] === "yes";
  return {
    ...judged,
    decision: withCondition(decision, sweep),
    ...(isOpened && { answers: { ...curve.answers, [question]: "undecided" } }),
  };
}

/** The longest round trip that is known to get a yes before a failover. */
function limitBeforeOf({ decision, planRttMs, outcome, range }: Curve): number | null {
  if (decision?.answer === "yes") return decision.holdsUpToRttMs;
  if (outcome === "below") return decision === null ? 0 : null;
  return planRttMs ?? (decision === null ? (range?.to ?? null) : null);
}

/** A budget gets a plain yes, so it leaves room for what a failover adds. */
function withBudgetAfter(cost: Cost, curve: Curve, sweep: Sweep): Cost {
  const { metric, rttMs, budgetMs } = cost;
  if (budgetMs === null || budgetMs <= 0) return cost;
  const leftMs = round(budgetMs - (addedByFailover(metric, rttMs, curve, sweep) ?? Infinity));
  const ownMs = (sweep.basis?.batch ?? sweep.measurements[0]?.requests)?.ownMs ?? 0;
  return { ...cost, budgetMs: leftMs > (metric.kind === "request" ? ownMs : 0) ? leftMs : null };
}

function ofRange(curve: Curve, { limitRttMs }: Placement, sweep: Sweep): Curve {
  const { limitBeforeFailoverRttMs: beforeMs, condition } = curve;
  if (!beforeMs || limitRttMs === beforeMs) return curve;
  if (limitRttMs !== null) return { ...curve, planRttMs: limitRttMs };
  return { ...curve, condition: condition ?? openPlacement(sweep).condition };
}

/** A no stays one, and so does a doubt that no condition settles. */
function withCondition(decision: Decision, sweep: Sweep): Decision {
  const open: Decision = {
    ...decision,
    ...openPlacement(sweep),
    answer: "undecided",
    doubt: "placement",
    why: DOUBTS.placement,
    holdsUpToRttMs: null,
  };
  if (decision.answer === "yes") return open;
  // "No, unless" promises no yes, so it needs no further condition.
  return decision.condition?.startsWith("yes") === true ? merge([decision, open]) : decision;
}

function openPlacement(sweep: Sweep): Readonly<Record<"condition" | "remedy", string>> {
  if (flushGapMs(sweep) > 0)
    return {
      condition: "yes if the database stays at site a",
      remedy: "Give site a as fast a disk as site b, or move the sites closer",
    };
  const isDescribed = (sweep.basis?.operations ?? sweep.basis?.batch) !== undefined;
  return isDescribed
    ? {
        condition: "yes if the application fails over with its database",
        remedy: "Protect the application too, run it at both sites, or send fewer statements",
      }
    : {
        condition: "yes if the clients fail over with the guest",
        remedy: "Run the clients at both sites, or move the sites closer",
      };
}
