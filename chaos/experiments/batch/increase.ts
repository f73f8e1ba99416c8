/** Decides whether one figure rose beyond its noise, where the time went, and what may excuse it. */
import { median, medianAbsoluteDeviation } from "simple-statistics";
import type { GateName } from "../../../harness/record/types.ts";
import type { RunEntry } from "../../../reports/ci/summary.ts";
import { figuresOf } from "../../../reports/model/figures.ts";
import { formatMs } from "../../../reports/model/format.ts";
import { groupBy } from "../../../reports/model/lists.ts";
import { allowedRise, type Metric } from "../../../reports/model/regression.ts";
import { type Stage, stageLabel, stagesOf } from "../../../reports/model/stages.ts";
import { compareTime } from "../../run/verdict/gates.ts";
import { excuseInRecord } from "../../run/verdict/recheck.ts";

/** A run, and its counterpart in the baseline. */
export interface Pair {
  readonly now: RunEntry;
  readonly old: RunEntry;
}

export interface Increase {
  readonly metric: Metric;
  readonly allowedMs: number;
  readonly why: string;
}

/** An increase of more than this many standard errors is not put down to noise. */
const STANDARD_ERRORS = 3;
/** Converts a median absolute deviation to a standard deviation, assuming normal noise. */
const MAD_TO_SIGMA = 1.4826;

/** A regression is excused exactly where a miss of this gate would be. */
const GATES: Readonly<Record<Metric["figure"], GateName>> = {
  downtimeMs: "maxDowntimeMs",
  ownDelayMs: "maxDowntimeMs",
  ownGapMs: "maxDowntimeMs",
  redundancyMs: "maxRedundancyMs",
  writeP50Ms: "maxWriteLatencyMs",
  faultWriteP99Ms: "maxWriteLatencyMs",
  ownP50Ms: "maxWriteLatencyMs",
};

/** A figure that the baseline has and the run lacks counts as endless. */
function valuesOf(
  figure: Metric["figure"],
  pairs: readonly Pair[],
): readonly { from: number; to: number; now: RunEntry }[] {
  return pairs.flatMap(({ now, old }) => {
    const from = figuresOf(old.verdict)[figure] ?? Infinity;
    const to = figuresOf(now.verdict)[figure] ?? Infinity;
    return Number.isFinite(from) ? { from, to, now } : [];
  });
}

/** The median increase over the pairs; null if it is within the noise. */
export function increaseOf(metric: Metric, pairs: readonly Pair[]): Increase | null {
  const { name, figure } = metric;
  const values = valuesOf(figure, pairs);
  if (values.length === 0) return null;
  // A gap or a downtime without an end is reported under its own figure.
  if (figure === "ownDelayMs" && values.some(({ to }) => to === Infinity)) return null;
  const base = median(values.map(({ from }) => from));
  // At a low rate, each end of an outage is only known to within the time between two requests.
  const rates = figure === "downtimeMs" ? pairs.flatMap(({ now }) => now.verdict.rate ?? []) : [];
  const spacingMs = 1_000 / Math.min(...rates);
  const allowedMs = Math.max(allowedRise(metric, base), 2 * spacingMs);
  const rises = values.map(({ from, to }) => to - from);
  const ended = rises.filter(Number.isFinite);
  if (ended.length <= rises.length / 2)
    return { metric, allowedMs, why: `${name} was ${formatMs(base)} and now has no measured end` };
  const error = (MAD_TO_SIGMA * medianAbsoluteDeviation(ended)) / Math.sqrt(ended.length);
  // An endless run still counts as a slow one in the median.
  const rise = median(rises.map((each) => Math.min(each, Number.MAX_SAFE_INTEGER)));
  // If every run exceeds the limit, that is a regression however much the runs vary.
  const isClear = rise > STANDARD_ERRORS * error || rises.every((each) => each > allowedMs);
  if (rise <= allowedMs || !isClear) return null;
  const limit = `(limit ${formatMs(base + allowedMs)})`;
  const why = `${name} rose ${range(base, base + rise)} ${limit}${whereItGrew(figure, pairs)}`;
  return { metric, allowedMs, why };
}

/** For each run, how much longer the gap of the suite's own calls was than in the baseline. */
function gapRises(pairs: readonly Pair[]): readonly number[] {
  return valuesOf("ownGapMs", pairs).map(({ from, to }) => to - from);
}

/**
 * A client that retries on a fixed schedule waits longer beyond a shorter downtime, and is no slower
 * for it. Its gap is the same in every run, whereas that of a late client follows the downtime.
 */
export function isRetrySchedule({ metric }: Increase, pairs: readonly Pair[]): boolean {
  if (metric.figure !== "ownDelayMs") return false;
  return gapRises(pairs).every((rise) => Math.abs(rise) <= metric.floorMs);
}

/** Whether a shorter downtime made up for the longer wait of the suite's own calls. */
function isOffsetByDowntime({ metric }: Increase, pairs: readonly Pair[]): boolean {
  return metric.figure === "ownDelayMs" && gapRises(pairs).some((rise) => rise <= metric.floorMs);
}

function range(fromMs: number, toMs: number): string {
  return `from ${formatMs(fromMs)} to ${formatMs(toMs)}`;
}

function whereItGrew(figure: Metric["figure"], pairs: readonly Pair[]): string {
  if (figure === "downtimeMs") return grownStage(pairs);
  const [probe] = figure === "ownGapMs" ? valuesOf("downtimeMs", pairs) : [];
  return probe === undefined
    ? ""
    : `, while the probe's downtime went ${range(probe.from, probe.to)}`;
}

/** Empty if no failover took place. */
function grownStage(pairs: readonly Pair[]): string {
  const stagesIn = ({ verdict }: RunEntry): readonly Stage[] => {
    const { worst } = figuresOf(verdict);
    return worst === null ? [] : stagesOf(worst);
  };
  const samples = pairs.flatMap(({ now, old }) =>
    stagesIn(now).map(({ key, ms }) => {
      const from = stagesIn(old).find((stage) => stage.key === key)?.ms ?? 0;
      return { key, from, rise: (ms ?? 0) - from };
    }),
  );
  const [most] = [...groupBy(samples, ({ key }) => key)]
    .map(([key, group]) => ({
      key,
      from: median(group.map(({ from }) => from)),
      rise: median(group.map(({ rise }) => rise)),
    }))
    .sort((left, right) => right.rise - left.rise);
  if (most === undefined || most.rise <= 0) return "";
  return `, most in the stage "${stageLabel(most.key)}", ${range(most.from, most.from + most.rise)}`;
}

/** Why the increase proves nothing. Null while most runs are free of doubt, as the median then is. */
export function doubtAbout(increase: Increase, pairs: readonly Pair[]): string | null {
  if (isOffsetByDowntime(increase, pairs))
    return "the baseline's downtime was longer and may have hidden the same wait, so run the baseline again";
  const { metric, allowedMs } = increase;
  const values = valuesOf(metric.figure, pairs);
  const doubts = values.flatMap(({ from, to, now }) => {
    const limit = from + allowedMs;
    if (to <= limit) return [];
    const value = Number.isFinite(to) ? to : null;
    const isCoarse =
      metric.figure === "downtimeMs" &&
      value !== null &&
      compareTime("maxDowntimeMs", now.verdict.recovery, limit).verdict === "unknown";
    if (isCoarse) return "the excess is within the resolution of the downtime";
    return excuseInRecord(now.record, { gate: GATES[metric.figure], value, limit }) ?? [];
  });
  return doubts.length < values.length / 2 ? null : (doubts[0] ?? null);
}
