/** The table of a curve, shared by the terminal and the page. */
import { distanceOfRtt } from "./answer.ts";
import type { Point } from "./curves.ts";
import { askedRtt, type Sweep } from "./sweep.ts";

export interface ColumnGroup {
  readonly title: string;
  readonly columns: readonly { readonly head: string; readonly cell: (point: Point) => string }[];
}

export const LEGEND =
  "Limits use the measured round trip. Clients are at the active site. " +
  "Resync: from the lost site's restart to redundancy. A dash: not measured.";

export const whole = (value: number | null): string => value?.toFixed(0) ?? "-";
const ms = (value: number | null): string => value?.toFixed(value < 99.95 ? 1 : 0) ?? "-";

export function group(title: string, cells: Record<string, (point: Point) => string>): ColumnGroup {
  return { title, columns: Object.entries(cells).map(([head, cell]) => ({ head, cell })) };
}

function resultOf({ usable, answer }: Point): string {
  return !usable && answer === "undecided" ? "busy" : (answer ?? "-");
}

function placeOf(sweep: Sweep): ColumnGroup {
  return group("", { [sweep.unit]: (it) => whole(distanceOfRtt(it.setRttMs, sweep)) });
}

function latency(kind: "write" | "read" | "request"): ColumnGroup {
  const cell = (rank: "p50" | "p99") => (it: Point) => ms(it[`${kind}Ms`]?.[rank] ?? null);
  return group(`${kind} ms`, { p50: cell("p50"), p99: cell("p99") });
}

/** Normal operation. */
export function columnsOf(sweep: Sweep): readonly ColumnGroup[] {
  const rates = group("writes/s", {
    "1 client": (it) => whole(it.writesPerSecond.at1),
    "32 clients": (it) => whole(it.writesPerSecond.at32),
  });
  // A range's limit and chart are in measured distances.
  const places = group(sweep.unit, {
    set: (it) => whole(distanceOfRtt(it.setRttMs, sweep)),
    measured: (it) => whole(distanceOfRtt(it.rttMs, sweep)),
  });
  return [
    askedRtt(sweep) === null ? places : placeOf(sweep),
    group("round trip ms", { set: (it) => ms(it.setRttMs), measured: (it) => ms(it.rttMs) }),
    ...(sweep.request === undefined
      ? [latency("write"), latency("read"), rates]
      : [latency("request"), latency("write"), latency("read")]),
    group("", { meets: resultOf }),
  ];
}

/** The loss of the active site. */
export function lossColumnsOf(sweep: Sweep): readonly ColumnGroup[] {
  return [
    placeOf(sweep),
    group("downtime", { ms: (it) => whole(it.downtimeMs) }),
    group("resync", { ms: (it) => whole(it.resyncMs) }),
    group("lost", { writes: (it) => whole(it.lostWrites) }),
    group("divergent", { blocks: (it) => whole(it.divergentBlocks) }),
    group("false", { failovers: (it) => whole(it.falseFailovers) }),
  ];
}

export function nearestFirst(points: readonly Point[]): readonly Point[] {
  return points.toSorted((left, right) => left.setRttMs - right.setRttMs);
}
