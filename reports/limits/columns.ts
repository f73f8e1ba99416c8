/** The table of a curve, shared by the terminal and the page. */
import { distanceOfRtt } from "./answer.ts";
import type { Point } from "./curves.ts";
import type { Sweep } from "./sweep.ts";

export interface ColumnGroup {
  readonly title: string;
  readonly columns: readonly { readonly head: string; readonly cell: (point: Point) => string }[];
}

export const LEGEND =
  "Set: requested. Real: from the measured round trip (RTT), which the limit uses. " +
  "Latency: one client at the active site. " +
  "@1, @32: writes in flight. Down: downtime after a silent loss of the active site. " +
  "Sync: from its restart to redundancy. F/L/D: false failovers, lost writes, divergent blocks.";

export const whole = (value: number | null): string => value?.toFixed(0) ?? "-";
const ms = (value: number | null): string => value?.toFixed(value < 99.95 ? 1 : 0) ?? "-";

export function group(title: string, cells: Record<string, (point: Point) => string>): ColumnGroup {
  return { title, columns: Object.entries(cells).map(([head, cell]) => ({ head, cell })) };
}

function resultOf({ usable, meets, violations }: Point): string {
  if (!usable && violations.length === 0) return "busy";
  if (meets === null) return "-";
  return meets ? "yes" : "no";
}

export function columnsOf(sweep: Sweep): readonly ColumnGroup[] {
  return [
    group(sweep.unit, {
      set: (it) => whole(distanceOfRtt(it.setRttMs, sweep)),
      real: (it) => whole(distanceOfRtt(it.rttMs, sweep)),
    }),
    group("RTT ms", { set: (it) => ms(it.setRttMs), real: (it) => ms(it.rttMs) }),
    group("write ms", { p50: (it) => ms(it.writeMs.p50), p99: (it) => ms(it.writeMs.p99) }),
    group("read ms", { p50: (it) => ms(it.readMs.p50), p99: (it) => ms(it.readMs.p99) }),
    group("writes/s", {
      "@1": (it) => whole(it.writesPerSecond.at1),
      "@32": (it) => whole(it.writesPerSecond.at32),
    }),
    group("time ms", { down: (it) => whole(it.downtimeMs), sync: (it) => whole(it.resyncMs) }),
    group("", {
      "F/L/D": (it) => [it.falseFailovers, it.lostWrites, it.divergentBlocks].map(whole).join("/"),
    }),
    group("", { meets: resultOf }),
  ];
}
