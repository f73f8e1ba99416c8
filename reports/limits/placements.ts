/**
 * Puts into words what a request costs after a failover, when the application has stayed at its site
 * and the database runs at the other.
 */

import { describeAsGiven, describeAtMost } from "./answer.ts";
import type { Answer, Curve, Estimate, Findings, Interval, Placement } from "./curves.ts";
import { describeAcross, describeSpan } from "./flush-range.ts";
import { type Metric, nameOf } from "./objective.ts";
import { askedRtt, type Sweep } from "./sweep.ts";
import { describeLatency } from "./units.ts";

/** Whether requests were asked about, and their time after a failover is not known. */
export function lacksFailover(
  { cost, afterFailover }: Curve,
  { sweep, objectives }: Pick<Findings, "sweep" | "objectives">,
): boolean {
  const isAsked = objectives.some(({ metric }) => ["request", "throughput"].includes(metric.kind));
  return isAsked && sweep.request !== undefined && cost !== undefined && !afterFailover;
}

/** Empty unless the answer leaves out a failover. */
export function describeScope(findings: Findings): string {
  const { curves, sweep } = findings;
  if (sweep.application !== undefined) return "";
  if (curves.some((curve) => lacksFailover(curve, findings)))
    return "Requests after a failover to the other site were not measured.";
  const isLeftOut = !sweep.basis?.isFailoverJudged && curves.some((curve) => curve.afterFailover);
  return isLeftOut ? "The answer is for the application beside its database." : "";
}

/** A cell for the table of parts, whose figures are of `metric`. */
export function describePlacement(of: {
  afterFailover?: Placement | undefined;
  metric: Metric;
}): string {
  if (of.afterFailover === undefined) return "";
  const { roundTrips, estimate, answer, metric, objective } = of.afterFailover;
  const name = nameOf(metric) === nameOf(of.metric) ? "" : `${nameOf(metric)} `;
  const time = describeEstimate(estimate, objective === "" ? "yes" : answer);
  return `${name}${time}; trips: ${count(roundTrips)}`;
}

/** A head and rows, with a column for each placement. Empty unless an application was measured. */
export function placementsTableOf({ curves, sweep }: Findings): readonly (readonly string[])[] {
  const { besideDatabase, afterFailover } = curves[0] ?? {};
  if (besideDatabase === undefined || afterFailover === undefined) return [];
  const row = (name: string, cell: (placement: Placement) => string): readonly string[] => [
    name,
    cell(besideDatabase),
    cell(afterFailover),
  ];
  const isRange = askedRtt(sweep) === null;
  const hasRead = besideDatabase.readRoundTrips !== undefined;
  const isShared = nameOf(besideDatabase.metric) === nameOf(afterFailover.metric);
  return [
    [`application at site ${sweep.application?.site}`, "beside the database", "after a failover"],
    row(`round trips of a ${hasRead ? "write" : "request"}`, ({ roundTrips }) => count(roundTrips)),
    ...(hasRead
      ? [row("round trips of a read", ({ readRoundTrips }) => count(readRoundTrips))]
      : []),
    row(`${isShared ? nameOf(afterFailover.metric) : "request"}, estimated`, (placement) =>
      [
        isShared ? [] : `${nameOf(placement.metric).replace("request ", "")}:`,
        describeEstimate(placement.estimate, placement.answer),
        isRange ? `at ${describeAsGiven(placement.rttMs, sweep)}` : [],
      ]
        .flat()
        .join(" "),
    ),
    // The answer for a range has its limits, and an emulated VM cannot try one.
    ...(isRange || sweep.basis?.isEmulated === true
      ? []
      : [row("limit", (placement) => describeLimit(placement, afterFailover, sweep))]),
  ];
}

/** Only the placement after a failover is tried on links beyond the question. */
function describeLimit(placement: Placement, afterFailover: Placement, sweep: Sweep): string {
  const { limitRttMs, isLimitFarther } = placement;
  if (limitRttMs === null) return "not known";
  if (limitRttMs === 0) return "none";
  // Its shorter bound would make the better placement look like the worse.
  if (isLimitFarther === true && limitRttMs < (afterFailover.limitRttMs ?? 0))
    return "not searched";
  const limit = describeAtMost(limitRttMs, sweep);
  return isLimitFarther === true ? `at least ${limit.replace(" round trip", "")}` : limit;
}

/** The requests that an application's verdict is about, to start its sentence. Otherwise empty. */
export function describeSeries({ series, besideDatabase }: Curve): string {
  if (series === undefined) return "";
  const where = series.isAfterFailover ? "after a failover" : "beside the database";
  return besideDatabase?.readRoundTrips === undefined
    ? `${where}, `
    : `for ${series.request}s ${where}, `;
}

function count(trips: Interval | null | undefined): string {
  if (!trips) return "not counted";
  return `${trips.value}${trips.low === trips.high ? "" : ` (${trips.low} to ${trips.high})`}`;
}

function describeEstimate(estimate: Estimate | null, answer: Answer): string {
  if (estimate === null) return "an unknown time";
  if (!estimate.isBounded) return `${describeLatency(estimate.low)} or more`;
  if (answer !== "undecided") return describeAcross(estimate, describeLatency);
  return describeSpan([estimate.low, estimate.high], describeLatency);
}
