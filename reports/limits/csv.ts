/**
 * Writes the results of `faultline limits` as CSV, one row for each distance and protection level.
 * An empty field was not measured. The last columns, and `answer`, are those of the table.
 */
import { KM_PER_MILE } from "../../harness/record/fibre.ts";
import { csvField } from "../support/escape.ts";
import type { Findings, Point, Row } from "./curves.ts";
import { nameOf } from "./objective.ts";

const COLUMNS: Readonly<Record<string, (point: Point) => string | number | null>> = {
  miles: (point) => point.miles,
  set_rtt_ms: (point) => point.setRttMs,
  rtt_ms: (point) => point.rttMs,
  measured_miles: (point) => point.measuredMiles,
  measured_km: (point) => Math.round(point.measuredMiles * KM_PER_MILE),
  usable: (point) => String(point.usable),
  meets: (point) => String(point.meets ?? ""),
  write_p50_ms: (point) => point.writeMs.p50,
  write_p99_ms: (point) => point.writeMs.p99,
  read_p50_ms: (point) => point.readMs.p50,
  read_p99_ms: (point) => point.readMs.p99,
  writes_per_s_at_1: (point) => point.writesPerSecond.at1,
  writes_per_s_at_32: (point) => point.writesPerSecond.at32,
  downtime_ms: (point) => point.downtimeMs,
  resync_ms: (point) => point.resyncMs,
  false_failovers: (point) => point.falseFailovers,
  lost_writes: (point) => point.lostWrites,
  divergent_blocks: (point) => point.divergentBlocks,
  notes: (point) => [point.violations, point.incomplete ?? [], point.overload].flat().join("; "),
};

const DR_COLUMNS: typeof COLUMNS = {
  lag_p95_ms: (point) => point.dr?.lagP95Ms ?? null,
  rpo_ms: (point) => point.dr?.rpoMs ?? null,
};

const REQUEST_COLUMNS: typeof COLUMNS = {
  request_p50_ms: (point) => point.requestMs?.p50 ?? null,
  request_p99_ms: (point) => point.requestMs?.p99 ?? null,
};

const ROW_COLUMNS: Readonly<Record<string, (row: Row) => string | number | null>> = {
  headline: (row) => row.headline,
  deciding_objective: (row) => row.objective,
  deciding_estimate: (row) => row.estimate?.value ?? null,
  spare: (row) => row.spare,
  decided_after_failover: (row) => String(row.isAfterFailover),
  cause: (row) => row.cause ?? row.why,
};

export function renderLimitsCsv(findings: Findings): string {
  const { sweep, table, curves, dr, objectives, recovery } = findings;
  if (curves.length === 0 && recovery !== undefined) {
    const samples = recovery.timeline.map(
      ({ atMs, load, lagMs }) => `${atMs},${load},${lagMs}\r\n`,
    );
    return `at_ms,peak_bytes_per_s,lag_ms\r\n${samples.join("")}`;
  }
  const columns: typeof COLUMNS = {
    ...COLUMNS,
    ...(dr.length === 0 ? {} : DR_COLUMNS),
    ...(sweep.request === undefined ? {} : REQUEST_COLUMNS),
    answer: (point) => point.answer,
    ...Object.fromEntries(
      objectives.map(({ metric }) => [
        `estimated_${nameOf(metric).replaceAll(/\W/g, "_")}`,
        (point: Point) => point.estimates[nameOf(metric)]?.value ?? null,
      ]),
    ),
    peak_divergence_blocks: (point) => point.peakBlocks ?? null,
    ...Object.fromEntries(
      (curves[0]?.byFlush === undefined ? [] : objectives).map(({ metric }) => [
        `estimated_${nameOf(metric).replaceAll(/\W/g, "_")}_at_slow_flush`,
        (point: Point) => point.estimates[nameOf(metric)]?.atSlowFlush ?? null,
      ]),
    ),
    ...(sweep.application && {
      after_failover: (point: Point) => String(point.isAfterFailover === true),
    }),
  };
  const lineOf = (level: Row["level"], rttMs: number, point?: Point) => {
    const row = table.find((own) => own.level === level && own.rttMs === rttMs);
    const known: Record<string, string | number | undefined> = {
      answer: row?.answer,
      set_rtt_ms: rttMs,
    };
    const fields = Object.entries(columns).map(
      ([name, read]) => known[name] ?? (point && read(point)),
    );
    const decided = Object.values(ROW_COLUMNS).map((read) => row && read(row));
    return [level, ...fields, ...decided].map(csvField);
  };
  const placed = curves.flatMap((curve) => curve.byPlacement ?? curve);
  const lines = [...placed, { level: "dr", points: dr } as const].flatMap(({ level, points }) => [
    ...points.map((point) => lineOf(level, point.setRttMs, point)),
    ...table
      .filter((row) => row.level === level && points.every((own) => own.setRttMs !== row.rttMs))
      .map(({ rttMs }) => lineOf(level, rttMs)),
  ]);
  return [["level", ...Object.keys(columns), ...Object.keys(ROW_COLUMNS)], ...lines]
    .map((line) => `${line.join(",")}\r\n`)
    .join("");
}
