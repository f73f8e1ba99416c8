/**
 * The columns of the result tables of `faultline limits`, shared by the terminal and the HTML
 * report. Each row is a point: the measurements at one distance.
 */
import { distanceOfRtt } from "./answer.ts";
import { isOnMeasuredAxis } from "./axis.ts";
import type { Point } from "./curves.ts";
import type { Sweep } from "./sweep.ts";
import { floored } from "./units.ts";

export interface ColumnGroup {
  readonly title: string;
  readonly columns: readonly { readonly head: string; readonly cell: (point: Point) => string }[];
}

export const LEGEND =
  "The tables show what the clients saw in this bed. Clients are at the active site. " +
  "Resync after a site loss: from its restart to redundancy, with the test's data only. A dash: not measured.";

export const whole = (value: number | null): string => value?.toFixed(0) ?? "-";
const ms = (value: number | null): string => value?.toFixed(value < 99.95 ? 1 : 0) ?? "-";

export function group(title: string, cells: Record<string, (point: Point) => string>): ColumnGroup {
  return { title, columns: Object.entries(cells).map(([head, cell]) => ({ head, cell })) };
}

export const BUSY = group("", { "": (point) => (point.usable ? "" : "busy") });

function placeOf(sweep: Sweep): ColumnGroup {
  return group("", { [sweep.unit]: (point) => whole(distanceOfRtt(point.setRttMs, sweep)) });
}

/** Rounded down, since a time just under its objective would otherwise look like a miss. */
function latency(kind: "write" | "read" | "request"): ColumnGroup {
  const cell = (rank: "p50" | "p99") => (point: Point) => {
    const value = point[`${kind}Ms`]?.[rank] ?? null;
    return value === null || value >= 100 ? whole(value) : floored(value, 2).toFixed(2);
  };
  return group(`${kind} ms`, { p50: cell("p50"), p99: cell("p99") });
}

/** The columns for normal operation: latency and throughput. */
export function columnsOf(sweep: Sweep): readonly ColumnGroup[] {
  const rates = group("writes/s", {
    "1 client": (point) => whole(point.writesPerSecond.at1),
    "32 clients": (point) => whole(point.writesPerSecond.at32),
  });
  const places = group(sweep.unit, {
    set: (point) => whole(distanceOfRtt(point.setRttMs, sweep)),
    measured: (point) => whole(distanceOfRtt(point.rttMs, sweep)),
  });
  return [
    isOnMeasuredAxis(sweep) ? places : placeOf(sweep),
    group("round trip ms", {
      set: (point) => ms(point.setRttMs),
      measured: (point) => ms(point.rttMs),
    }),
    ...(sweep.request === undefined
      ? [latency("write"), latency("read"), rates]
      : [latency("request"), latency("write"), latency("read")]),
    BUSY,
  ];
}

/** The columns for the loss of the active site. */
export function lossColumnsOf(sweep: Sweep): readonly ColumnGroup[] {
  return [
    placeOf(sweep),
    group("downtime", { ms: (point) => whole(point.downtimeMs) }),
    group("resync", { ms: (point) => whole(point.resyncMs) }),
    group("lost", { writes: (point) => whole(point.lostWrites) }),
    group("divergent", {
      peak: (point) => whole(point.peakBlocks ?? null),
      end: (point) => whole(point.divergentBlocks),
    }),
    group("false", { failovers: (point) => whole(point.falseFailovers) }),
  ];
}

export function nearestFirst(points: readonly Point[]): readonly Point[] {
  return points.toSorted((left, right) => left.setRttMs - right.setRttMs);
}
