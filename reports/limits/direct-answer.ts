/**
 * Writes the first lines of a `faultline limits` report, such as "365 km: yes", with the margin and
 * the objective that fails first.
 */
import { describeAsGiven, describeDistance, describeLimits } from "./answer.ts";
import { describeError } from "./bed-error.ts";
import type { Answer, Curve, Decision, Findings } from "./curves.ts";
import { nameOf, type Objective } from "./objective.ts";
import { askedRtt, scaledRtt, subjectOf } from "./sweep.ts";
import { describeTime } from "./units.ts";

export function answerAt({ decision }: Curve): Answer {
  return decision?.answer ?? "undecided";
}

/** For one distance, the answer there. For several, the limit. */
export function answerOf(findings: Findings): string {
  const { sweep, curves } = findings;
  const asked = askedRtt(sweep);
  if (asked === null) return describeLimits(findings);
  const [only, other] = new Set(curves.map(answerAt));
  const each = curves.map((curve) => `${answerAt(curve)} at ${subjectOf(curve.level, sweep)}`);
  return `${describeAsGiven(asked, sweep)}: ${other === undefined ? only : each.join(", ")}`;
}

/** A paragraph for each level that has something to add to the answer. */
export function reasonsOf(findings: Findings): readonly string[] {
  return findings.curves.flatMap((curve) => {
    const reason = reasonOf(curve, findings);
    return reason === "" ? [] : `${subjectOf(curve.level, findings.sweep)}: ${reason}`;
  });
}

export function reasonOf(curve: Curve, findings: Findings): string {
  const { decision, requestFit } = curve;
  const trips = Math.max(0, requestFit?.slope ?? 0).toFixed(1);
  // Under an open loop the slope also holds queueing.
  const isLoaded = curve.points.some(({ openLoop }) => openLoop !== undefined);
  const perRequest =
    requestFit === null || isLoaded ? [] : [`The median request takes ${trips} round trips.`];
  if (decision === null) return perRequest.join("");
  const during =
    decision.during === undefined ? "" : `in the link's worst stretch, ${decision.during}, `;
  const sentences = [during + describeMargin(decision, findings), describeReach(curve, findings)];
  return [...sentences, ...perRequest].filter((sentence) => sentence !== "").join(" ");
}

function describeMargin(decision: Decision, { objectives, sweep }: Findings): string {
  const { answer, estimate, margin, why, doubt, objective: text } = decision;
  const objective = objectives.find((known) => known.text === text);
  if (objective === undefined || estimate === null || margin === null)
    return `"${text}" ${answer === "no" ? "is broken" : "is undecided"}: ${why}.`;
  const { metric, bound } = objective;
  const amount = (value: number): string => amountOf(value, objective);
  const range = estimate.isBounded
    ? `${amount(estimate.low)} to ${amount(estimate.high)}`
    : `at least ${amount(estimate.low)}`;
  const interval = "percentile" in metric ? ` (95% confidence: ${range})` : "";
  const gap = `${amount(Math.abs(margin * bound))} (${Math.abs(100 * margin).toFixed(0)}%)`;
  const side = estimate.value > bound ? "over" : "under";
  const figure = `${nameOf(metric)} is ${amount(estimate.value)}${interval}, ${gap} ${side} the ${amount(bound)} objective.`;
  const error = doubt === "error" ? ` (${describeError(sweep)})` : "";
  if (answer === "undecided") return `${figure} Undecided: ${why}${error}.`;
  return objectives.length === 1 || answer === "no"
    ? figure
    : `${figure} This objective has the least margin.`;
}

export function amountOf(value: number, { metric }: Objective): string {
  if (metric.kind === "resync") return describeTime(value);
  const digits = Number(value.toFixed(value < 99.95 ? 1 : 0));
  return metric.kind === "throughput" ? `${digits}/s` : `${digits} ms`;
}

/** Says how much farther a yes holds, or where the limit is, from the other measured distances. */
function describeReach(curve: Curve, { sweep, objectives }: Findings): string {
  const { decision, limit, outcome, range, breaksFirst } = curve;
  const holds = decision?.holdsUpToRttMs ?? null;
  const distance = (rttMs: number): string =>
    describeDistance(scaledRtt(rttMs, sweep, curve.level), sweep);
  if (holds !== null) {
    const rtt = `${(Math.floor(10 * holds) / 10).toFixed(1)} ms`;
    const reach = (sweep.given ?? "distance") === "distance" ? `${distance(holds)}, a` : "a";
    const met = objectives.length === 1 ? "The objective is met" : "All objectives are met";
    const certain = `${met} at least up to ${reach} measured round trip of ${rtt}.`;
    if (limit === null || limit.rttMs <= holds) return certain;
    const isObvious = objectives.every(({ text }) => text === breaksFirst);
    const cause = isObvious ? "" : `, where "${breaksFirst}" breaks first`;
    return `${certain} Without a margin for error, the limit is near ${limit.rttMs.toFixed(1)} ms${cause}.`;
  }
  const asked = askedRtt(sweep) ?? 0;
  if (decision?.answer === "yes" || range === null || range.from >= asked) return "";
  const hasYes = curve.points.some(({ meets }) => meets === true);
  if (limit !== null && limit.rttMs < range.to && hasYes)
    return `The limit is near ${distance(limit.rttMs)}, a measured round trip of ${limit.rttMs.toFixed(1)} ms.`;
  const nearest = curve.points.find(({ rttMs }) => rttMs === range.from);
  if (outcome !== "below" || nearest?.answer !== "no" || nearest.setRttMs > 0) return "";
  return "It also fails at zero distance, so moving the sites closer does not help.";
}
