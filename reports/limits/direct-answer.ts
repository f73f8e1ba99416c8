/**
 * Writes the first lines of a `faultline limits` report, such as "365 km: yes", with the margin and
 * the objective that fails first.
 */

import { describeAsGiven, describeAtMost, describeLimits, isUndecided } from "./answer.ts";
import { describeCost } from "./cost.ts";
import type { Answer, Curve, Findings, Judgement } from "./curves.ts";
import {
  conditionOf,
  describeAcross,
  describeFlushes,
  describeSpan,
  endsOf,
} from "./flush-range.ts";
import { nameOf, type Objective } from "./objective.ts";
import { describeBothLimits, describeSeries, lacksFailover } from "./placements.ts";
import { describeRecovery } from "./recovery.ts";
import { askedRtt, bedSourceOf, subjectOf } from "./sweep.ts";
import { describeLatency, describeTime } from "./units.ts";

export function answerAt({ decision }: Curve): Answer {
  return decision?.answer ?? "undecided";
}

/** False if the headline has an "undecided" or a condition. */
export function isAnswered({ sweep, curves, recovery }: Findings): boolean {
  const isOpen = (curve: Curve): boolean =>
    askedRtt(sweep) === null
      ? curve.condition !== undefined || endsOf(curve).some(isUndecided)
      : answerAt(curve) === "undecided";
  return !curves.some(isOpen) && recovery?.decision?.answer !== "undecided";
}

/** An answer that only the flush time leaves open is a condition. An application has two. */
function headlineOf(curve: Curve): string {
  const [beside, far] = curve.byPlacement?.map(answerAt) ?? [];
  if (far !== undefined)
    return `${answerAt(curve)} (${beside} beside the database, ${far} after a failover)`;
  return curve.decision === null ? "undecided" : conditionOf(curve.decision);
}

/** For one distance, the answer there. For several, the limit. */
export function answerOf(findings: Findings): string {
  const { sweep, curves, recovery } = findings;
  const where = describeAsGiven(Math.max(0, ...sweep.rttsMs), sweep);
  const copy = recovery?.decision ? conditionOf(recovery.decision) : undefined;
  const [condition] = curves.flatMap((curve) => curve.condition ?? []);
  const afterFailover = askedRtt(sweep) === null ? describeFailoverLimits(findings) : "";
  if (askedRtt(sweep) === null && curves.length > 0)
    return (
      describeLimits(findings, afterFailover !== "") +
      afterFailover +
      (condition === undefined
        ? ""
        : ` For this ${sweep.recording ? "recording" : "range"}: ${condition}.`) +
      (copy === undefined ? "" : ` A recovery site at ${where}: ${copy}.`)
    );
  const [only = "undecided", other] = new Set([...curves.map(headlineOf), ...(copy ? [copy] : [])]);
  const each = curves.map((curve) => `${headlineOf(curve)} at ${subjectOf(curve.level, sweep)}`);
  if (copy !== undefined) each.push(`${copy} for a recovery site`);
  const scope = only === "yes" && curves.length > 0 ? scopeOf(findings) : "";
  return `${where}: ${other === undefined ? only + scope : each.join(", ")}`;
}

/** What a yes is limited to, because nothing else was measured. */
function scopeOf(findings: Findings): string {
  if (findings.objectives.length === 0) return " for bandwidth";
  const isJudged = findings.sweep.basis?.isFailoverJudged === true;
  return isJudged && lacksFailover(findings) ? " before a failover" : "";
}

/** For a range: a sentence with the limits that a failover shortens. Empty if it shortens none. */
function describeFailoverLimits({ curves, sweep }: Findings): string {
  const clauses = curves.flatMap((curve) => {
    const limitMs = curve.afterFailover?.limitRttMs ?? null;
    if (limitMs === null || describeBothLimits(curve, sweep) === "") return [];
    const reach =
      limitMs === 0 ? "fails at any distance" : `reaches ${describeAtMost(limitMs, sweep)}`;
    return `${subjectOf(curve.level, sweep)} ${reach}`;
  });
  return clauses.length === 0 ? "" : ` After a failover, ${clauses.join("; ")}.`;
}

/** A paragraph for each level that has something to add to the answer. */
export function reasonsOf(findings: Findings): readonly string[] {
  const reasons = findings.curves.flatMap((curve) => {
    const reason = reasonOf(curve, findings);
    return reason === "" ? [] : `${subjectOf(curve.level, findings.sweep)}: ${reason}`;
  });
  return [...reasons, describeRecovery(findings)].filter(Boolean);
}

export function reasonOf(curve: Curve, findings: Findings): string {
  return [verdictOf(curve, findings), describeCause(curve), describeCost(curve, findings.sweep)]
    .filter(Boolean)
    .join(" ");
}

/** Empty unless the answer is a no. */
export function describeCause({ decision, obstacle }: Curve): string {
  const { cause, remedy } = decision ?? obstacle ?? {};
  return cause === undefined ? "" : `Cause: ${cause}. ${remedy}.`;
}

/** Why the level got its answer, and how far a yes holds. Empty for a range with a clear limit. */
export function verdictOf(curve: Curve, findings: Findings): string {
  const judgement = curve.decision ?? curve.obstacle;
  if (judgement === undefined) return describePlan(curve, findings);
  const { during, answer, remedy, doubt } = judgement;
  const when = during === undefined ? "" : `in the link's worst stretch, ${during}, `;
  // `describeAfterFailover` gives the other placement, and the remedy.
  if (doubt === "placement") {
    const margin = describeMargin({ ...judgement, answer: "yes" }, findings, curve);
    const limits = describeBothLimits(curve, findings.sweep);
    return `before a failover, ${when}${margin}${limits && ` That holds up to about ${limits}.`}`;
  }
  const sentences = [
    describePlan(curve, findings),
    (judgement.estimate === null ? "" : describeSeries(curve)) +
      when +
      (describeSlowDisks(curve, findings) || describeMargin(judgement, findings, curve)),
    remedy === undefined || answer === "no" ? describeReach(curve, findings) : `${remedy}.`,
  ];
  return sentences.join(" ").trim();
}

/** Empty unless a range's limit has an interval that reaches below it. */
function describePlan(curve: Curve, { sweep }: Findings): string {
  const { decision, planRttMs = 0 } = curve;
  if (decision !== null || planRttMs === 0) return "";
  const plan = describeAtMost(planRttMs, sweep);
  const limitsMs = endsOf(curve).map(({ limit }) => limit?.rttMs ?? Infinity);
  return limitsMs.every((ms) => describeAtMost(ms, sweep) === plan) ? "" : `Plan with ${plan}.`;
}

/** Empty unless one end of the flush times breaks a requirement, which has no estimate to show. */
function describeSlowDisks({ decision, byFlush }: Curve, findings: Findings): string {
  const end = byFlush?.find((curve) => curve.decision?.answer !== "yes");
  if (decision?.doubt !== "flush" || decision.estimate !== null || !end?.decision) return "";
  const reason = describeMargin(end.decision, findings, end);
  return `with a flush of ${describeTime(end.flushMs)}, ${reason} Undecided: ${decision.why}.`;
}

function describeMargin(
  judgement: Judgement,
  { objectives, sweep }: Findings,
  curve: Curve,
): string {
  const { answer, estimate, why, objective: text } = judgement;
  if (judgement.isSaturated === true && judgement.doubt !== "flush")
    return `the application is saturated: ${why}.`;
  if (answer === "yes" && estimate === null)
    return "the link carries the load's peak. A shorter burst can still make writes wait.";
  const objective = objectives.find((known) => known.text === text);
  if (
    objective === undefined ||
    estimate === null ||
    (answer === "undecided" && askedRtt(sweep) === null)
  )
    return `"${text}" ${answer === "no" ? "is broken" : `is undecided${askedRtt(sweep) === null && curve.range !== null ? " in part of the range" : ""}`}: ${why}.`;
  const { metric, bound } = objective;
  const amount = (value: number): string => amountOf(value, objective);
  const isObserved =
    metric.kind === "downtime" || (sweep.basis === undefined && metric.kind !== "resync");
  const range = estimate.isBounded
    ? `${amount(estimate.low)} to ${amount(estimate.high)}`
    : `at least ${amount(estimate.low)}`;
  const verb = isObserved
    ? `was ${sweep.guest?.isEmulated ? "an" : "a"} ${bedSourceOf(sweep)}`
    : "is an estimated";
  const value = `${verb} ${amount(estimate.value)}`;
  if (describeAcross(estimate, amount) !== amount(estimate.value)) {
    const span =
      answer === "yes" || !estimate.isBounded
        ? describeAcross(estimate, amount)
        : describeSpan([estimate.low, estimate.high], amount);
    const across = `${nameOf(metric)} ${verb} ${span} for ${describeFlushes(curve)}`;
    if (answer === "yes")
      return `${across}, ${estimate.value > bound ? "over" : "under"} the ${amount(bound)} objective.`;
    return `${across}, against ${amount(bound)}. Undecided: ${why}.`;
  }
  if (answer === "undecided")
    return `${nameOf(metric)} ${value} (${range}), against ${amount(bound)}. Undecided: ${why}.`;
  if (!estimate.isBounded && estimate.low === estimate.high)
    return `${nameOf(metric)} is at best ${amount(estimate.value)}, against ${amount(bound)}.`;
  const side = estimate.value > bound ? "over" : "under";
  return `${nameOf(metric)} ${value}, ${amount(Math.abs(estimate.value - bound))} ${side} the ${amount(bound)} objective.`;
}

export function amountOf(value: number, { metric }: Pick<Objective, "metric">): string {
  if ("percentile" in metric || metric.kind === "downtime") return describeLatency(value);
  if ("isInMegabytes" in metric) return `${Number(value.toPrecision(3))} MB/s`;
  if (metric.kind === "resync") return describeTime(value);
  return `${Number(value.toFixed(value < 99.95 ? 1 : 0))}/s`;
}

/** Says how much farther a yes holds, or whether a shorter distance would turn a no. */
function describeReach(curve: Curve, { sweep }: Findings): string {
  const { decision, obstacle, limit, cost, points, byFlush } = curve;
  if ((decision ?? obstacle)?.isMissedWithoutDistance === true) {
    const isThisMachine =
      cost?.baseSource === "measured" && sweep.sites === undefined && cost.isSaturated !== true;
    return isThisMachine
      ? "On this machine it is also missed without distance. State your hardware's time with --base-latency."
      : "It is also missed without distance, so closer sites do not help.";
  }
  // An application's limits are in its table.
  if (decision === null || sweep.application !== undefined) return "";
  if (decision.holdsUpToRttMs !== null)
    return `The yes holds up to about ${describeBothLimits(curve, sweep) || describeAtMost(decision.holdsUpToRttMs, sweep)}.`;
  if (decision.answer !== "no") return "";
  // A requirement broke somewhere between two points, which locates no limit.
  if (limit !== null && decision.estimate === null) return "";
  const disks = byFlush === undefined ? "" : ` with a flush of ${describeTime(byFlush[0].flushMs)}`;
  if (limit !== null) return `The limit is near ${describeAsGiven(limit.rttMs, sweep)}${disks}.`;
  const failsAtZero = points.some(({ setRttMs, answer }) => setRttMs === 0 && answer === "no");
  return failsAtZero ? "It also fails at zero distance, so closer sites do not help." : "";
}
