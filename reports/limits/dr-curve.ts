/**
 * Describes the results of `faultline limits --with-dr`, as text and as table columns. Disaster
 * recovery (DR) keeps both hosts at one site and an asynchronous copy at the swept distance.
 */

import { describeDistance } from "./answer.ts";
import { BUSY, type ColumnGroup, columnsOf, group, whole } from "./columns.ts";
import type { Findings, Point } from "./curves.ts";
import { bedSourceOf, DR_WRITES_PER_SECOND, isProbeLoad, type Sweep } from "./sweep.ts";

export const DR_TITLE = "DR: the pair at one site, an asynchronous copy at the distance";

const PROBE_LEGEND =
  `DR lag and loss are at ${DR_WRITES_PER_SECOND} writes/s. The loss is that of one disaster ` +
  "per point, and its downtime assumes an operator who fails over at once. " +
  "Divergent: the most blocks in which the copies differed.";

export function drLegendOf(sweep: Sweep): string {
  return isProbeLoad(sweep)
    ? PROBE_LEGEND
    : "DR lag and loss are estimated for your load, and the loss is that of the worst moment. The downtime assumes an operator who fails over at once.";
}

export function drColumnsOf(sweep: Sweep): readonly ColumnGroup[] {
  return [
    ...columnsOf(sweep).slice(0, 3),
    group("lag ms", {
      p95: (point) => (point.lag?.worstMs === null ? "grows" : whole(point.dr?.lagP95Ms ?? null)),
    }),
    group("lost", {
      writes: (point) => whole(point.lostWrites),
      ms: (point) => whole(point.dr?.rpoMs ?? null),
    }),
    group("downtime", { ms: (point) => whole(point.downtimeMs) }),
    group("divergent", { peak: (point) => whole(point.peakBlocks ?? null) }),
    BUSY,
  ];
}

/** Compares both kinds of replication at the farthest distance, then lists what went wrong. */
export function describeTradeOff({ sweep, curves: [curve], dr }: Findings): string {
  const problems = dr.flatMap(({ setRttMs, violations, incomplete }) =>
    [violations, incomplete ?? []]
      .flat()
      .map((why) => `DR at ${describeDistance(setRttMs, sweep)}: ${why}.`),
  );
  const far = dr.findLast((point) => point.usable && point.lostWrites !== null);
  const mirrored = curve?.points.find((point) => point.setRttMs === far?.setRttMs);
  if (
    far === undefined ||
    far.writeMs.p50 === null ||
    mirrored?.writeMs.p50 === null ||
    mirrored?.usable !== true ||
    mirrored.lostWrites === null
  )
    return problems.join(" ");
  const typical = ({ requestMs, writeMs }: Point): string =>
    `${(requestMs ?? writeMs).p50?.toFixed(1)} ms`;
  const slow = typical(mirrored);
  const fast = typical(far);
  return [
    `At ${describeDistance(far.setRttMs, sweep)} a ${bedSourceOf(sweep)} ${far.requestMs ? "request" : "write"} took ${slow} (p50) with synchronous`,
    `Level ${curve?.level} and ${fast} with DR. Acknowledged writes lost with the site:`,
    `${mirrored.lostWrites} and ${far.lag ? "up to " : ""}${far.lostWrites}.`,
    ...problems,
  ].join(" ");
}
