/**
 * Makes a level's answer hold through a failover, which brings two assumptions in the sense of
 * cases.ts: whether the application moves with its database, and how long the VM takes to boot.
 */
import { isAssumed } from "../../../../reports/limits/assumptions.ts";
import { type Cost, type Curve, type Decision, DOUBTS } from "../../../../reports/limits/curves.ts";
import type { Objective } from "../../../../reports/limits/objective.ts";
import { askedRtt, flushGapMs, type Sweep } from "../../../../reports/limits/sweep.ts";
import { describeBudget } from "../../../../reports/limits/units.ts";
import { addedByFailover, afterFailoverOf, inverse } from "./after-failover.ts";
import { merge } from "./cases.ts";
import { ofRequirement } from "./decision.ts";
import { round } from "./figure.ts";
import { BOOT_REMEDY } from "./remedies.ts";

const BOOT_DOUBT = { doubt: "boot", why: DOUBTS.boot, remedy: BOOT_REMEDY } as const;
const TOO_MANY_TRIPS = {
  cause: "the round trips after a failover",
  remedy: "Move the sites closer, or send fewer statements",
};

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
  const isShorter = Boolean(beforeMs) && limitRttMs !== beforeMs;
  if (decision === null) return isShorter ? { ...judged, planRttMs: limitRttMs ?? 0 } : judged;
  if (found.answer === "yes") {
    const { holdsUpToRttMs } = decision;
    const reachMs = holdsUpToRttMs && limitRttMs && Math.max(found.rttMs, limitRttMs);
    return { ...judged, decision: { ...decision, holdsUpToRttMs: reachMs } };
  }
  const objective = objectives.find(({ text }) => text === found.objective);
  const question = objective?.metric.kind === "throughput" ? "throughput" : "latency";
  const allowedMs = objective === undefined ? Infinity : inverse(objective.bound, objective, sweep);
  // Missed where the application moves, and on any hardware where it stays.
  if (decision.isMissedAsAssumed && (found.roundTrips?.low ?? 0) * found.rttMs > allowedMs) {
    const no = { ...ofRequirement(decision.objective, "no", null), ...TOO_MANY_TRIPS };
    const { estimate, margin } = decision;
    const answers = { ...curve.answers, [question]: "no" };
    return { ...judged, decision: { ...no, estimate, margin, holdsUpToRttMs: null }, answers };
  }
  const open = { ...openPlacement(sweep), doubt: "placement", why: DOUBTS.placement } as const;
  const isOpened = curve.answers?.[question] === "yes";
  return {
    ...judged,
    decision: withCondition(decision, open),
    ...(isOpened && { answers: { ...curve.answers, [question]: "undecided" } }),
  };
}

/** At Level 2 the VM restarts. A built-in guest does so at once, and the user's may take any time. */
export function acrossBoot(curve: Curve, sweep: Sweep, objectives: readonly Objective[]): Curve {
  const { decision, level, points } = curve;
  const [strictest] = objectives
    .filter(({ metric }) => metric.kind === "downtime")
    .sort((left, right) => left.bound - right.bound);
  const asked = points.find(({ setRttMs }) => setRttMs === askedRtt(sweep));
  const estimate = asked?.estimates["downtime"];
  const isUnknown = level === 2 && sweep.guest?.isNative !== true && isAssumed(sweep, "--boot-ms");
  if (!isUnknown || !decision || !strictest || !estimate) return curve;
  const { text: objective, bound } = strictest;
  const bootMs = bound - estimate.high;
  const open = { ...BOOT_DOUBT, objective, estimate, margin: 1 - estimate.value / bound };
  const condition = `yes if your VM boots within ${describeBudget(bootMs)}`;
  return {
    ...curve,
    decision: withCondition(decision, bootMs > 0 ? { ...open, condition } : open),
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

/** A no stays one, and so does a doubt that no condition settles. Other conditions add up. */
function withCondition(decision: Decision, open: Partial<Decision>): Decision {
  const { condition: _own, ...rest } = decision;
  return merge([decision, { ...rest, ...open, answer: "undecided", holdsUpToRttMs: null }]);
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
