/**
 * Puts into words what a request costs after a failover, when the application has stayed at its site
 * and the database runs at the other.
 */

import { counted } from "../model/format.ts";
import { describeAsGiven, describeAtMost } from "./answer.ts";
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

const SCOPE = "The answer is for the application beside its database.";

/** One paragraph for all levels. Empty without requests, and for an application, which has a table. */
export function describeAfterFailover({ curves, sweep, objectives }: Findings): string {
  if (sweep.application !== undefined) return "";
  const isAsked = objectives.some(({ metric }) => ["request", "throughput"].includes(metric.kind));
  const each = curves.flatMap(({ afterFailover, level }) =>
    afterFailover ? { level, text: describePlacement(afterFailover, sweep) } : [],
  );
  const [first] = each;
  if (first === undefined) {
    const isMissing = isAsked && sweep.request !== undefined && curves.some(({ cost }) => cost);
    return isMissing ? "Requests after a failover to the other site were not measured." : "";
  }
  const isShared = each.length === curves.length && each.every(({ text }) => text === first.text);
  const texts = each.map(({ level, text }) => `${subjectOf(level, sweep)}, ${text}`);
  return `${SCOPE} After a failover, from the other site: ${isShared ? first.text : texts.join("; ")}.`;
}

function describePlacement(placement: Placement, sweep: Sweep): string {
  const { roundTrips, estimate, answer, objective, rttMs, limitRttMs } = placement;
  const figures = `${describeTrips(roundTrips)}, ${describeEstimate(estimate, answer)}`;
  if (askedRtt(sweep) !== null)
    return objective === "" ? figures : `${figures}, ${VERDICTS[answer]}`;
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
