/** A sweep as CSV, one row per point. An empty figure was not measured. */
import { KM_PER_MILE } from "../../harness/record/fibre.ts";
import { csvField } from "../support/escape.ts";
import type { Findings, Point } from "./curves.ts";

const COLUMNS: Readonly<Record<string, (point: Point) => string | number | null>> = {
  miles: (it) => it.miles,
  set_rtt_ms: (it) => it.setRttMs,
  rtt_ms: (it) => it.rttMs,
  measured_miles: (it) => it.measuredMiles,
  measured_km: (it) => Math.round(it.measuredMiles * KM_PER_MILE),
  usable: (it) => String(it.usable),
  meets: (it) => String(it.meets ?? ""),
  write_p50_ms: (it) => it.writeMs.p50,
  write_p99_ms: (it) => it.writeMs.p99,
  read_p50_ms: (it) => it.readMs.p50,
  read_p99_ms: (it) => it.readMs.p99,
  writes_per_s_at_1: (it) => it.writesPerSecond.at1,
  writes_per_s_at_32: (it) => it.writesPerSecond.at32,
  downtime_ms: (it) => it.downtimeMs,
  resync_ms: (it) => it.resyncMs,
  false_failovers: (it) => it.falseFailovers,
  lost_writes: (it) => it.lostWrites,
  divergent_blocks: (it) => it.divergentBlocks,
  notes: (it) => [it.violations, it.incomplete ?? [], it.overload].flat().join("; "),
};

const DR_COLUMNS: typeof COLUMNS = {
  lag_p95_ms: (it) => it.dr?.lagP95Ms ?? null,
  rpo_ms: (it) => it.dr?.rpoMs ?? null,
};

const REQUEST_COLUMNS: typeof COLUMNS = {
  request_p50_ms: (it) => it.requestMs?.p50 ?? null,
  request_p99_ms: (it) => it.requestMs?.p99 ?? null,
};

export function renderLimitsCsv({ sweep, curves, dr }: Findings): string {
  const columns: typeof COLUMNS = {
    ...COLUMNS,
    ...(dr.length === 0 ? {} : DR_COLUMNS),
    ...(sweep.request === undefined ? {} : REQUEST_COLUMNS),
    answer: (it) => it.answer,
  };
  const rows = [...curves, { level: "dr", points: dr }].flatMap(({ level, points }) =>
    points.map((point) => [level, ...Object.values(columns).map((read) => csvField(read(point)))]),
  );
  return [["level", ...Object.keys(columns)], ...rows]
    .map((row) => `${row.join(",")}\r\n`)
    .join("");
}
