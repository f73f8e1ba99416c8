/**
 * Turns reports into samples with a length, and notes the gaps that the file does not cover.
 *
 * A report of iostat or sar is the mean since the one before, however late it comes. A row of a CSV
 * covers one interval, so a longer step means that rows are missing.
 */
import { sum } from "simple-statistics";
import {
  DAY_MS,
  describeGaps,
  describeMoment,
  type Recording,
} from "../../../../../reports/limits/load.ts";
import { describeTime } from "../../../../../reports/limits/units.ts";
import { HOUR_MS } from "../series.ts";
import { maySummerTimeStart } from "./dates.ts";
import type { Table, Tool } from "./table.ts";

interface Choice {
  readonly devices: readonly string[];
  readonly tool: Tool;
  /** `--load-interval`, the time that each report covers. */
  readonly intervalMs: number | undefined;
}

/** The reports from the oldest on, and their times. NaN for a report without one. */
interface Clock {
  readonly reports: readonly number[];
  readonly timeOf: (report: number | undefined) => number;
  readonly clockStepsMs: readonly number[];
}

interface Timing {
  /** The time since the report before. NaN if it is unknown. */
  readonly stepsMs: readonly number[];
  /** The part of that time that the report covers. */
  readonly lengthsMs: readonly number[];
}

/** A report that is this many times as long as a neighbour gets a warning. */
const LATE_FACTOR = 3;
/** Timestamps are often whole seconds. */
const ROUNDING_MS = 1_000;
const ASK_INTERVAL = "Give the time between reports, as in --load-interval 5s";

export function seriesOf(table: Table, { devices, tool, intervalMs }: Choice): Recording {
  const columns = devices.map((device) => table.ratesOf(device));
  const knownRatesOf = (report: number): number[] =>
    columns.map((rates) => rates[report] ?? Number.NaN).filter((rate) => !Number.isNaN(rate));
  const windows = devices.flatMap((device) => table.windows.get(device) ?? []);
  const clock = clockOf(table, tool);
  const { reports } = clock;
  const { stepsMs, lengthsMs } =
    intervalMs === undefined
      ? timingOf(table, clock, tool, Math.min(...windows.map(({ ms }) => ms)))
      : evenTimingOf(table, clock, intervalMs);
  const { clocksMs, dates } = table.stamps;
  let lastDate = "";
  const dateOf = clocksMs.map((_, report) => {
    lastDate = dates.get(report) ?? lastDate;
    return lastDate;
  });
  const gaps: NonNullable<Recording["gaps"]> = [];
  const series: Recording = { bytesPerSecond: [], lengthsMs: [], anchors: [], gaps };
  let atMs = 0;
  let missingMs = 0;
  for (const [position, report] of reports.entries()) {
    const rates = knownRatesOf(report);
    missingMs += stepsMs[position] ?? 0;
    if (table.unmeasured.has(report) || rates.length === 0) continue;
    const lengthMs = lengthsMs[position] ?? 0;
    const partialMs = rates.length < devices.length ? lengthMs : 0;
    const unknownMs = partialMs + (atMs > 0 ? missingMs - lengthMs : 0);
    const forMs = Number.isNaN(unknownMs) ? null : unknownMs;
    if (forMs === null || forMs > 0)
      gaps.push({ sample: series.lengthsMs.length, forMs, ...(partialMs > 0 && { partialMs }) });
    missingMs = 0;
    atMs += lengthMs;
    series.bytesPerSecond.push(Math.round(sum(rates)));
    series.lengthsMs.push(lengthMs);
    const date = dateOf[report] ?? "";
    const clockMs = clocksMs[report] ?? 0;
    const anchor = series.anchors.at(-1);
    const isOnClock =
      anchor?.date === date && (anchor.clockMs + atMs - anchor.atMs) % DAY_MS === clockMs;
    if (!Number.isNaN(clockMs) && clock.clockStepsMs[position] !== 0 && !isOnClock)
      series.anchors.push({ atMs, date, clockMs });
  }
  // The first row of perfmon is always blank.
  const ends = [reports[tool === "perfmon" ? 1 : 0], reports.at(-1)];
  if (ends.some((report) => report !== undefined && knownRatesOf(report).length === 0))
    table.cautions.add("starts or ends with rows that have no value, which are left out.");
  if (gaps.length > 0) table.cautions.add(`does not show the load in ${describeGaps(series)}.`);
  if (windows.some(({ isMean }) => !isMean))
    table.cautions.add("has irate(), which misses bursts unless it has a row for every scrape.");
  for (const caution of describeLateReport(series)) table.cautions.add(caution);
  const meansMs = windows.flatMap(({ ms, isMean }) => (isMean ? ms : []));
  const overlapMs = meansMs.length === 0 ? 0 : Math.max(...meansMs) - intervalOf(series.lengthsMs);
  return overlapMs > 0 ? { ...series, overlapMs } : series;
}

function clockOf({ stamps, count }: Table, tool: Tool): Clock {
  const allMs = stamps.timesMs();
  const reports = Array.from({ length: count }, (_, report) => report);
  const timeOf = (report: number | undefined): number => allMs[report ?? -1] ?? Number.NaN;
  if (tool === "CSV") reports.sort((left, right) => timeOf(left) - timeOf(right));
  const clockStepsMs = reports.map((report, at) => timeOf(report) - timeOf(reports[at - 1]));
  return { reports, timeOf, clockStepsMs };
}

/** Timestamps still show a gap, even if they are so coarse that reports share them. */
function evenTimingOf(
  { unmeasured, refuse }: Table,
  { reports, clockStepsMs }: Clock,
  intervalMs: number,
): Timing {
  const usualMs = intervalOf(clockStepsMs);
  if (usualMs + ROUNDING_MS <= intervalMs)
    refuse(`has a report every ${describeTime(usualMs)}: leave out --load-interval`);
  let stampedAt = 0;
  const stepsMs = reports.map((report, at) => {
    const stepMs = clockStepsMs[at] ?? 0;
    // The file may start late within its first timestamp.
    const coveredMs =
      stampedAt === 0 && clockStepsMs.includes(0) ? usualMs : (at - stampedAt) * intervalMs;
    if (stepMs !== 0) stampedAt = at;
    const missing = Math.round((stepMs - coveredMs) / intervalMs);
    return unmeasured.has(report) ? Number.NaN : intervalMs * (missing > 0 ? 1 + missing : 1);
  });
  return { stepsMs, lengthsMs: reports.map(() => intervalMs) };
}

/** @param windowMs the most that a row covers. Infinity if its head does not say. */
function timingOf(
  { stamps, unmeasured, refuse }: Table,
  { reports, timeOf, clockStepsMs }: Clock,
  tool: Tool,
  windowMs: number,
): Timing {
  const ownMs = reports.map((report, at) =>
    at === 0 || unmeasured.has(report) ? 0 : (clockStepsMs[at] ?? 0),
  );
  if (ownMs.some(Number.isNaN))
    refuse(`does not give every report a time with seconds, as iostat -t does. ${ASK_INTERVAL}`);
  // The end of summer time sets a clock back once.
  if (ownMs.filter((ms) => ms < 0).length > 1)
    refuse("has reports that are out of order: sort them by time, oldest first");
  const twice = tool === "CSV" ? clockStepsMs.indexOf(0) : -1;
  if (twice >= 0)
    refuse(
      `has two rows for ${new Date(stamps.clocksMs[reports[twice] ?? 0] ?? 0).toISOString().slice(11, 19)}. Export one column for each disk, with times in UTC and with seconds`,
    );
  const isLateKept = tool === "iostat" || tool === "sar";
  const usualMs = isLateKept ? Infinity : Math.min(windowMs, intervalOf(ownMs));
  const stepsMs: number[] = [];
  const lengthsMs = reports.map((report, at) => {
    const stepMs = clockStepsMs[at] ?? 0;
    const besideMs = besideOf(ownMs, at);
    if (unmeasured.has(report)) {
      stepsMs.push(stepMs < 0 ? Number.NaN : stepMs);
      return 0;
    }
    const isClockSet =
      (stepMs <= 0 && stepMs >= -HOUR_MS) ||
      (Math.abs(stepMs - HOUR_MS - besideMs) <= ROUNDING_MS &&
        maySummerTimeStart(timeOf(reports[at - 1])));
    if (isClockSet || !(stepMs > 0)) {
      stepsMs.push(isClockSet ? Math.min(besideMs, usualMs) : Number.NaN);
      return Math.min(besideMs, usualMs);
    }
    stepsMs.push(stepMs);
    return Math.round(stepMs / usualMs) > 1 ? usualMs : Math.min(stepMs, windowMs);
  });
  if (lengthsMs.includes(Infinity)) refuse(`has too few different timestamps. ${ASK_INTERVAL}`);
  return { stepsMs, lengthsMs };
}

/** The shorter of the steps beside a report. Infinity if the clock moved in neither. */
function besideOf(stepsMs: readonly number[], at: number): number {
  const positive = (ms = 0): number => (ms > 0 ? ms : Infinity);
  return Math.min(positive(stepsMs[at - 1]), positive(stepsMs[at + 1]));
}

/** The interval of a CSV: its lowest decile of steps, which holds even if most rows are missing. */
function intervalOf(stepsMs: readonly number[]): number {
  const sorted = Float64Array.from(stepsMs.filter((ms) => ms > 0)).sort();
  return sorted[Math.floor(sorted.length / 10)] ?? Infinity;
}

/** Such a report looks the same as one before which reports were deleted. */
function describeLateReport(series: Recording): readonly string[] {
  const { lengthsMs } = series;
  const longestMs = lengthsMs.reduce((most, ms) => Math.max(most, ms), 0);
  const at = lengthsMs.indexOf(longestMs);
  if (longestMs <= LATE_FACTOR * besideOf(lengthsMs, at)) return [];
  const endMs = lengthsMs.slice(0, at + 1).reduce((sum, ms) => sum + ms);
  return [
    `has a late report at ${describeMoment(endMs, series)}, which counts as the mean of the ${describeTime(longestMs)} before it. That is wrong if reports were deleted there.`,
  ];
}
