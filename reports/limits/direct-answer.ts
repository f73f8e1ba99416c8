/**
 * Puts the answers of `faultline limits` into sentences: a headline such as "365 km: yes", the
 * deciding margin, how far a yes holds, and what would turn any other answer.
 */

import { describeAsGiven, describeAtMost, describeLimits, describeReach } from "./answer.ts";
import { isAssumed } from "./assumptions.ts";
import { describeCost } from "./cost.ts";
import type { Curve, Findings, Judgement, Row } from "./curves.ts";
import { describeFlushes, endsOf } from "./flush-range.ts";
import { nameOf } from "./objective.ts";
import { describeScope, describeSeries } from "./placements.ts";
import { describeRecovery } from "./recovery.ts";
import { askedRtt, bedSourceOf, subjectOf } from "./sweep.ts";
import { amountOf, describeFigure, leadingRowsOf } from "./table.ts";
import { describeTime } from "./units.ts";

/** For one distance, the answer there. For several, the limit. */
export function answerOf(findings: Findings): string {
  const { sweep, curves, table } = findings;
  const farthestMs = Math.max(0, ...sweep.rttsMs);
  const where = describeAsGiven(farthestMs, sweep);
  const rows = table.filter(({ rttMs }) => rttMs === farthestMs);
  if (askedRtt(sweep) === null && curves.length > 0) {
    const [condition] = curves.flatMap((curve) => curve.condition ?? []);
    const copy = rows.find(({ level }) => level === "dr");
    return (
      describeLimits(findings) +
      (condition === undefined ? "" : ` For this range: ${condition}.`) +
      (copy === undefined ? "" : ` A recovery site at ${where}: ${copy.headline}.`)
    );
  }
  const [only = "undecided", other] = new Set(rows.map(({ headline }) => headline));
  const each = rows.map(({ headline, level }) =>
    level === "dr"
      ? `${headline} for a recovery site`
      : `${headline} at ${subjectOf(level, sweep)}`,
  );
  const separator = rows.some(({ condition }) => condition !== undefined) ? "; " : ", ";
  return `${where}: ${other === undefined ? only : each.join(separator)}`;
}

/** For the JSON: a paragraph for each level that has something to add to the answer. */
export function reasonsOf(findings: Findings): readonly string[] {
  const { curves, sweep } = findings;
  const reasons = curves.flatMap((curve) => {
    const reason = joined(verdictOf(curve, findings), describeCost(curve, sweep));
    return reason === "" ? [] : `${subjectOf(curve.level, sweep)}: ${reason}`;
  });
  return [...reasons, describeRecovery(findings), describeRoute(findings)].filter(Boolean);
}

/** The paragraphs that follow the answer, without the figures that its table has. */
export function explanationOf(findings: Findings): readonly string[] {
  const { sweep, curves } = findings;
  const rows = leadingRowsOf(findings);
  const isList = rows.length > 0 && askedRtt(sweep) === null && curves.length > 0;
  const verdicts = isList
    ? [answerOf(findings), ...byLevel(findings, (curve) => describePlan(curve, findings))]
    : byLevel(findings, (curve) => verdictOf(curve, findings, rows.length > 0));
  // Each remedy is given once, for the nearest row that needs it.
  const remedies = (isList ? rows : []).flatMap((row) => {
    const { level, rttMs, remedy } = row;
    if (level === "dr" || !remedy || rows.find((own) => own.remedy === remedy) !== row) return [];
    const broken = row.answer === "no" && row.why !== null ? `${row.why}. ` : "";
    return `${subjectOf(level, sweep)} at ${describeAsGiven(rttMs, sweep)}: ${broken}${remedy}.`;
  });
  return [...verdicts, ...remedies, describeRoute(findings), describeScope(findings)].filter(
    Boolean,
  );
}

/** One paragraph if all levels have the same, and otherwise one for each. */
export function byLevel({ curves, sweep }: Findings, textOf: (curve: Curve) => string): string[] {
  const [only = "", other] = new Set(curves.map(textOf));
  if (other === undefined) return only === "" ? [] : [only.charAt(0).toUpperCase() + only.slice(1)];
  return curves.flatMap((curve) =>
    textOf(curve) === "" ? [] : `${subjectOf(curve.level, sweep)}: ${textOf(curve)}`,
  );
}

const joined = (...sentences: readonly string[]): string => sentences.filter(Boolean).join(" ");

/** A limit in miles or kilometres always rests on the route. */
function describeRoute({ table, sweep }: Findings): string {
  const hasLimit = askedRtt(sweep) === null && table.some(({ answer }) => answer === "yes");
  const isNeeded = hasLimit || table.some(({ isAsked, restsOnRoute }) => isAsked && restsOnRoute);
  return isNeeded && isAssumed(sweep, "--route-factor")
    ? `The assumed route is ${sweep.routeFactor} times the straight line. A real one can take twice as long: measure yours with ping, for --ping.`
    : "";
}

/**
 * Why the level got its answer, and how far a yes holds. Empty for a range with a clear limit.
 * @param isTabled a table has the estimate, and the cause or doubt
 */
function verdictOf(curve: Curve, findings: Findings, isTabled = false): string {
  const { sweep, table } = findings;
  const row = table.find(({ level, rttMs }) => level === curve.level && rttMs === askedRtt(sweep));
  const judgement: (Judgement & Partial<Row>) | undefined = row ?? curve.obstacle;
  if (judgement === undefined) return describePlan(curve, findings);
  const { during, estimate, cause, remedy } = judgement;
  const when = during === undefined ? "" : `in the link's worst stretch, ${during}, `;
  const margin =
    (estimate === null ? "" : describeSeries(curve)) +
    when +
    (describeSlowDisks(curve, findings) || describeMargin(judgement, findings, curve));
  return joined(
    describePlan(curve, findings),
    isTabled && estimate !== null && during === undefined ? "" : margin,
    describeHold(curve, judgement, findings),
    cause === undefined || isTabled ? "" : `Cause: ${cause}.`,
    remedy === undefined ? "" : `${remedy}.`,
  );
}

/** Empty unless a range's limit has an interval that reaches below it. */
function describePlan(curve: Curve, { sweep }: Findings): string {
  const { decision, planRttMs = 0, afterFailover, limitBeforeFailoverRttMs } = curve;
  if (decision !== null || planRttMs === 0 || curve.condition !== undefined) return "";
  // The headline has a limit that a failover has shortened.
  if (planRttMs === afterFailover?.limitRttMs && planRttMs < Number(limitBeforeFailoverRttMs))
    return "";
  const plan = describeAtMost(planRttMs, sweep);
  const limitsMs = endsOf(curve).map(({ limit }) => limit?.rttMs ?? Infinity);
  return limitsMs.every((ms) => describeAtMost(ms, sweep) === plan) ? "" : `Plan with ${plan}.`;
}

/** Empty unless one end of the flush times breaks a requirement, which has no estimate to show. */
function describeSlowDisks({ decision, byFlush }: Curve, findings: Findings): string {
  const end = byFlush?.find((curve) => curve.decision?.answer !== "yes");
  if (decision?.doubt !== "flush" || decision.estimate !== null || !end?.decision) return "";
  return `with a flush of ${describeTime(end.flushMs)}, ${describeMargin(end.decision, findings, end)}`;
}

function describeMargin(
  judgement: Judgement & Partial<Row>,
  { objectives, sweep }: Findings,
  curve: Curve,
): string {
  const { answer, estimate, why, objective: text, spare = null, condition } = judgement;
  if (judgement.isSaturated === true && judgement.doubt !== "flush")
    return `the application is saturated: ${why}.`;
  if (answer === "yes" && estimate === null)
    return "the link carries the load's peak. A shorter burst can still make writes wait.";
  const objective = objectives.find((known) => known.text === text);
  const isPart = askedRtt(sweep) === null && answer === "undecided";
  if (objective === undefined || estimate === null || spare === null || isPart)
    return `"${text}" ${answer === "no" ? "is broken" : `is undecided${isPart && curve.range !== null ? " in part of the range" : ""}`}: ${why}.`;
  const { metric } = objective;
  const isObserved =
    metric.kind === "downtime" || (sweep.basis === undefined && metric.kind !== "resync");
  const observed = `was ${sweep.guest?.isEmulated ? "an" : "a"} ${bedSourceOf(sweep)}`;
  const isBestCase = !estimate.isBounded && estimate.low === estimate.high && answer === "no";
  const figure = joined(
    nameOf(metric),
    isBestCase ? "is at best" : isObserved ? observed : "is an estimated",
    describeFigure({ estimate, answer, spare }, objective),
    judgement.isAfterFailover && curve.series === undefined ? "after a failover" : "",
    estimate.atSlowFlush === undefined ? "" : `for ${describeFlushes(curve)}`,
  );
  const goal = `the ${amountOf(objective.bound, objective)} objective`;
  const gap = amountOf(Math.abs(spare), objective);
  if (answer === "yes") return `${figure}, which meets ${goal} with ${gap} to spare.`;
  if (answer === "no") return `${figure}, which misses ${goal} by ${gap}.`;
  return `${figure}, against ${goal}.${condition === undefined ? ` Undecided: ${why}.` : ""}`;
}

/** Says how much farther a yes holds, or whether a shorter distance would give one. */
function describeHold(curve: Curve, judgement: Judgement, findings: Findings): string {
  const { sweep, objectives } = findings;
  const { decision, limit, cost, points, byFlush, limitBeforeFailoverRttMs: beforeMs } = curve;
  if (judgement.isMissedWithoutDistance === true) {
    const isThisMachine =
      cost?.baseSource === "measured" && sweep.sites === undefined && cost.isSaturated !== true;
    return isThisMachine
      ? "On this machine it is also missed without distance. State your hardware's time with --base-latency."
      : "It is also missed without distance, so closer sites do not help.";
  }
  // An application's limits are in its table.
  if (decision === null || sweep.application !== undefined) return "";
  if (decision.holdsUpToRttMs !== null)
    return `The yes holds up to ${describeReach(decision.holdsUpToRttMs, curve, sweep, "about ")}.`;
  if (decision.answer !== "no" && decision.doubt !== "placement") return "";
  const failsAtZero = points.some(({ setRttMs, answer }) => setRttMs === 0 && answer === "no");
  if (failsAtZero) return "It also fails at zero distance, so closer sites do not help.";
  // A requirement broke somewhere between two points, which locates no limit.
  if (decision.estimate === null) return "";
  if (beforeMs !== undefined) {
    // Only the objectives that a failover changes are known to hold up to there.
    const afterMs = beforeMs || objectives.length === 1 ? curve.afterFailover?.limitRttMs : null;
    return afterMs
      ? `A plain yes holds up to ${describeReach(afterMs, curve, sweep, "about ")}.`
      : "";
  }
  const disks = byFlush === undefined ? "" : ` with a flush of ${describeTime(byFlush[0].flushMs)}`;
  return limit === null ? "" : `The limit is near ${describeAsGiven(limit.rttMs, sweep)}${disks}.`;
}
