/**
 * Turns reports into samples with a length. Time that a file does not cover is cut out, so a backlog
 * gets no credit for it.
 */
import { DAY_MS, type Series } from "../../../../../reports/limits/load.ts";
import type { Table } from "./table.ts";

/** A step of the clock that is this many times as long as both of its neighbours is a gap. */
const GAP_FACTOR = 3;
const ASK_INTERVAL = "Give the time between reports, as in --load-interval 5s";

/** @param intervalMs of `--load-interval`, which replaces the file's timestamps */
export function seriesOf(
  table: Table,
  devices: readonly string[],
  intervalMs: number | undefined,
): Series {
  const rates = table.ratesOf(devices);
  const stepsMs = intervalMs === undefined ? stepsOf(table) : [];
  const series: Series = { bytesPerSecond: [], lengthsMs: [], anchors: [] };
  let atMs = 0;
  let date = "";
  let gaps = 0;
  let isAnchored = false;
  for (let report = 0; report < rates.length; report += 1) {
    const rate = rates[report] ?? Number.NaN;
    date = table.stamps.dates.get(report) ?? date;
    if (table.unmeasured.has(report) || Number.isNaN(rate)) {
      isAnchored = false;
      continue;
    }
    const lengthMs = intervalMs ?? lengthOf(stepsMs, report);
    const isAfterGap = !isAnchored || (stepsMs[report] ?? 0) > lengthMs;
    if (isAfterGap && atMs > 0) gaps += 1;
    atMs += lengthMs;
    series.bytesPerSecond.push(Math.round(rate));
    series.lengthsMs.push(lengthMs);
    if (
      intervalMs === undefined &&
      (isAfterGap || lengthMs !== stepsMs[report] || table.stamps.dates.has(report))
    )
      series.anchors.push({ atMs, date, clockMs: table.stamps.clocksMs[report] ?? 0 });
    isAnchored = true;
  }
  if (gaps > 0)
    table.cautions.add(
      `has ${gaps === 1 ? "a gap" : `${gaps} gaps`} in which the load is unknown. The samples on both sides are joined.`,
    );
  return series;
}

/** How far the clock moved before each report. 0 where that is no length of a sample. */
function stepsOf({
  stamps: { clocksMs, dates },
  count,
  unmeasured,
  refuse,
}: Table): readonly number[] {
  const stepsMs = Array.from({ length: count }, (_, report) => {
    if (report === 0 || unmeasured.has(report)) return 0;
    const stepMs =
      ((clocksMs[report] ?? Number.NaN) - (clocksMs[report - 1] ?? Number.NaN) + DAY_MS) % DAY_MS;
    return stepMs === 0 && dates.has(report) ? DAY_MS : stepMs;
  });
  if (stepsMs.some(Number.isNaN))
    refuse(`does not give every report a time with seconds, as iostat -t does. ${ASK_INTERVAL}`);
  if (stepsMs.some((_, report) => !unmeasured.has(report) && lengthOf(stepsMs, report) === 0))
    refuse(`has too few different timestamps. ${ASK_INTERVAL}`);
  // The end of summer time sets a clock back once.
  const backward = stepsMs.filter((stepMs, report) => stepMs > DAY_MS / 2 && !dates.has(report));
  if (backward.length > 1)
    refuse("has reports that are out of order: sort them by time, oldest first");
  return stepsMs;
}

function lengthOf(stepsMs: readonly number[], report: number): number {
  const ownMs = stepsMs[report] ?? 0;
  const besideMs = Math.max(stepsMs[report - 1] ?? 0, stepsMs[report + 1] ?? 0);
  return ownMs === 0 || (besideMs > 0 && ownMs > GAP_FACTOR * besideMs) ? besideMs : ownMs;
}
