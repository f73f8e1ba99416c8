/**
 * Puts into words what a request costs after a failover, when the application has stayed at its site
 * and the database runs at the other.
 */

import { counted } from "../model/format.ts";
import { describeAsGiven, describeAtMost, distanceOfRtt } from "./answer.ts";
import type { Answer, Curve, Estimate, Findings, Interval, Placement } from "./curves.ts";
import { describeAcross, describeSpan } from "./flush-range.ts";
import { nameOf } from "./objective.ts";
import { askedRtt, type Sweep, subjectOf } from "./sweep.ts";
import { describeLatency } from "./units.ts";

const VERDICTS = {
  yes: "meets the objective",
  no: "misses the objective",
  undecided: "may miss the objective",
} as const;

/** For a stored answer that leaves out a failover. */
const SCOPE = "The answer is for the application beside its database. ";

/** Whether requests were asked about, and their time after a failover is not known. */
export function lacksFailover({ curves, sweep, objectives }: Findings): boolean {
  const isAsked = objectives.some(({ metric }) => ["request", "throughput"].includes(metric.kind));
  const isTimed = sweep.request !== undefined && curves.some(({ cost }) => cost);
  return isAsked && isTimed && curves.every(({ afterFailover }) => afterFailover === undefined);
}

/** Such as "307 km after a failover, and 415 km before one". Empty unless they differ. */
export function describeBothLimits(curve: Curve, sweep: Sweep): string {
  const beforeMs = curve.limitBeforeFailoverRttMs;
  const afterMs = curve.decision?.holdsUpToRttMs ?? curve.afterFailover?.limitRttMs;
  if (!beforeMs || afterMs === undefined) return "";
  const before = describeAtMost(beforeMs, sweep);
  if (afterMs === null) return `${before} before a failover`;
  if (afterMs === 0) return `${before} before a failover, and at no distance after one`;
  const after = describeAtMost(afterMs, sweep);
  return after === before ? "" : `${after} after a failover, and ${before} before one`;
}

/** A head, and a row for each distance. Empty unless there are several. */
export function failoverTableOf(
  { afterFailover }: Curve,
  sweep: Sweep,
): readonly (readonly string[])[] {
  const rows = (afterFailover?.points ?? []).map(({ rttMs, metric, estimate, answer }) => [
    distanceOfRtt(rttMs, sweep).toFixed(0),
    rttMs.toFixed(1),
    `${nameOf(metric)}: ${describeEstimate(estimate, answer)}`,
    answer,
  ]);
  return rows.length < 2 ? [] : [[sweep.unit, "round trip ms", "estimate", "meets"], ...rows];
}

/** One paragraph for all levels. Empty without requests, and for an application, which has a table. */
export function describeAfterFailover(findings: Findings): string {
  const { curves, sweep } = findings;
  if (sweep.application !== undefined) return "";
  if (lacksFailover(findings))
    return "Requests after a failover to the other site were not measured.";
  const each = curves.flatMap((curve) => {
    const { afterFailover, level } = curve;
    return afterFailover ? { level, text: describePlacement(afterFailover, curve, sweep) } : [];
  });
  const [first] = each;
  if (first === undefined) return "";
  const isShared = each.length === curves.length && each.every(({ text }) => text === first.text);
  const texts = each.map(({ level, text }) => `${subjectOf(level, sweep)}, ${text}`);
  const scope = sweep.basis?.isFailoverJudged === true ? "" : SCOPE;
  const from =
    sweep.request !== undefined ? "from the other site" : "with the slower disk at the standby";
  const { remedy } = curves.find(({ decision }) => decision?.doubt === "placement")?.decision ?? {};
  return `${scope}After a failover, ${from}: ${isShared ? first.text : texts.join("; ")}.${remedy ? ` ${remedy}.` : ""}`;
}

function describePlacement(placement: Placement, { decision }: Curve, sweep: Sweep): string {
  const { roundTrips, estimate, answer, objective, rttMs, limitRttMs } = placement;
  const figures = `${describeTrips(roundTrips)}, ${describeEstimate(estimate, answer)}`;
  if (decision !== null && objective !== "") {
    // A yes has both limits in its own sentence.
    const hasLimit = decision.answer === "no" && answer === "no" && limitRttMs;
    const limit = hasLimit ? `, which holds up to ${describeAtMost(limitRttMs, sweep)}` : "";
    return `${figures}, ${VERDICTS[answer]}${limit}`;
  }
  if (askedRtt(sweep) !== null) return figures;
  const there = `${figures} at ${describeAsGiven(rttMs, sweep)}`;
  if (objective === "") return there;
  if (limitRttMs === null || limitRttMs === 0) return `${there}, ${VERDICTS[answer]}`;
  return `${there}; meets the objective up to ${describeAtMost(limitRttMs, sweep)}`;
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
  const count = (trips: Interval | null | undefined): string => {
    if (!trips) return "not counted";
    return trips.low === trips.high
      ? `${trips.value}`
      : `${trips.value} (${trips.low} to ${trips.high})`;
  };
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
  return isLimitFarther === true ? `${limit.replace(" round trip", "")} or more` : limit;
}

/** The requests that an application's verdict is about, to start its sentence. Otherwise empty. */
export function describeSeries({ series, besideDatabase }: Curve): string {
  if (series === undefined) return "";
  const where = series.isAfterFailover ? "after a failover" : "beside the database";
  return besideDatabase?.readRoundTrips === undefined
    ? `${where}, `
    : `for ${series.request}s ${where}, `;
}

function describeTrips(trips: Interval | null): string {
  if (trips === null) return "uncounted round trips";
  const { value, low, high } = trips;
  return low === high ? counted(value, "round trip") : `${low} to ${high} round trips`;
}

function describeEstimate(estimate: Estimate | null, answer: Answer): string {
  if (estimate === null) return "an unknown time";
  if (!estimate.isBounded) return `${describeLatency(estimate.low)} or more`;
  if (answer !== "undecided") return describeAcross(estimate, describeLatency);
  return describeSpan([estimate.low, estimate.high], describeLatency);
}
