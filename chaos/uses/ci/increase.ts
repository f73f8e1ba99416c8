/** Decides whether one figure rose beyond its noise, where the time went, and what may excuse it. */
import { median, medianAbsoluteDeviation } from "simple-statistics";
import { isSimulated } from "../../../harness/record/beds.ts";
import type { RunEntry } from "../../../reports/ci/summary.ts";
import { figuresOf } from "../../../reports/model/figures.ts";
import { formatMs } from "../../../reports/model/format.ts";
import { groupBy } from "../../../reports/model/lists.ts";
import { allowedRise, type Metric } from "../../../reports/model/regression.ts";
import { type Stage, stageLabel, stagesOf } from "../../../reports/model/stages.ts";
import { excuseInRecord } from "../../run/recheck.ts";
import { compareTime } from "../../run/verdict/gates.ts";
import type { MissedLimit } from "../../run/verdict/misses.ts";

/** A run, and its counterpart in the baseline. */
export interface Pair {
  readonly now: RunEntry;
  readonly old: RunEntry;
}

export interface Increase {
  readonly metric: Metric;
  readonly allowedMs: number;
  readonly riseMs: number;
  readonly why: string;
}

/** An increase of more than this many standard errors is not put down to noise. */
const STANDARD_ERRORS = 3;
/** Converts a median absolute deviation to a standard deviation, assuming normal noise. */
const MAD_TO_SIGMA = 1.4826;

/**
 * A guest's boot is work for the CPU and the disk, where the other stages wait for timers. It varies
 * between machines, which no repeat shows, so it has a limit of its own: the share of a resync.
 */
const BOOT_SHARE = 0.5;

type Figure = Metric["figure"];

/** A regression is excused exactly where a miss of this gate would be. */
const GATES: Readonly<Record<Figure, Pick<MissedLimit, "gate" | "isMedian">>> = {
  downtimeMs: { gate: "maxDowntimeMs" },
  ownDelayMs: { gate: "maxDowntimeMs" },
  ownGapMs: { gate: "maxDowntimeMs" },
  applicationWaitMs: { gate: "maxDowntimeMs" },
  redundancyMs: { gate: "maxRedundancyMs" },
  writeP50Ms: { gate: "maxWriteLatencyMs", isMedian: true },
  faultWriteP99Ms: { gate: "maxWriteLatencyMs" },
  ownP50Ms: { gate: "maxWriteLatencyMs", isMedian: true },
};

/** For each wait that a client adds after the service is back, the gap that it is a part of. */
const GAPS: Readonly<Partial<Record<Figure, Figure>>> = {
  ownDelayMs: "ownGapMs",
  applicationWaitMs: "downtimeMs",
};

/** Of the pairs that both measured the figure. A wait without an end is infinite. */
function valuesOf(
  figure: Figure,
  pairs: readonly Pair[],
): readonly { from: number; to: number; now: RunEntry }[] {
  return pairs.flatMap(({ now, old }) => {
    const from = figuresOf(old.verdict)[figure] ?? Infinity;
    const to = figuresOf(now.verdict)[figure];
    return Number.isFinite(from) && to !== null ? { from, to, now } : [];
  });
}

function allowedOf(metric: Metric, baseMs: number, pairs: readonly Pair[]): number {
  const { figure } = metric;
  const isOutage = GATES[figure].gate === "maxDowntimeMs";
  if (!isOutage) return allowedRise(metric, baseMs);
  // At a low rate, each end of an outage is only known to within the time between two requests.
  const spacingMs = 1_000 / Math.min(...pairs.flatMap(({ now }) => now.verdict.rate ?? []));
  const restMs = Math.max(allowedRise(metric, baseMs), 2 * spacingMs);
  return GAPS[figure] === undefined ? restMs + allowedBootRise(pairs) : restMs;
}

/** The boot's own rise, which does not count while it is within its limit. */
function allowedBootRise(pairs: readonly Pair[]): number {
  const bootOf = ({ verdict }: RunEntry): number =>
    isSimulated(verdict.bed) ? 0 : (figuresOf(verdict).worst?.stages.startMs ?? 0);
  const limitMs = BOOT_SHARE * median(pairs.map(({ old }) => bootOf(old)));
  const riseMs = median(pairs.map(({ now, old }) => bootOf(now) - bootOf(old)));
  return riseMs > 0 && riseMs <= limitMs ? riseMs : 0;
}

/** The median increase over the pairs; null if it is within the noise. */
export function increaseOf(metric: Metric, pairs: readonly Pair[]): Increase | null {
  const { name, figure } = metric;
  const values = valuesOf(figure, pairs);
  if (values.length === 0) return null;
  const base = median(values.map(({ from }) => from));
  const allowedMs = allowedOf(metric, base, pairs);
  const rises = values.map(({ from, to }) => to - from);
  const ended = rises.filter(Number.isFinite);
  if (ended.length <= rises.length / 2) {
    const why = `${name} was ${formatMs(base)} and now has no measured end`;
    return { metric, allowedMs, riseMs: Infinity, why };
  }
  const error = (MAD_TO_SIGMA * medianAbsoluteDeviation(ended)) / Math.sqrt(ended.length);
  // An endless run still counts as a slow one in the median.
  const rise = median(rises.map((each) => Math.min(each, Number.MAX_SAFE_INTEGER)));
  // If every run exceeds the limit, that is a regression however much the runs vary.
  const isClear = rise > STANDARD_ERRORS * error || rises.every((each) => each > allowedMs);
  if (rise <= allowedMs || !isClear) return null;
  const limit = `(limit ${formatMs(base + allowedMs)})`;
  const why = `${name} rose ${range(base, base + rise)} ${limit}${whereItGrew(figure, pairs)}`;
  return { metric, allowedMs, riseMs: rise, why };
}

function risesOf(figure: Figure, pairs: readonly Pair[]): readonly number[] {
  return valuesOf(figure, pairs).map(({ from, to }) => to - from);
}

/**
 * Whether a part of the client's gap rose in every round, and the client is no slower for it.
 *
 * A late client adds the same wait to any downtime. A wait that varies by more than it rose shows
 * no such shift: a client may retry on a schedule, or its first statements may meet a cold cache.
 * The gap that contains that wait is a figure of its own, and decides.
 */
export function isHarmless({ metric }: Increase, rounds: readonly (readonly Pair[])[]): boolean {
  const { figure, floorMs } = metric;
  const gap = GAPS[figure];
  if (gap === undefined) {
    const ofClient = figure === "downtimeMs" ? risesOf("ownGapMs", rounds.flat()) : [];
    return ofClient.length > 0 && ofClient.every((rise) => rise < -floorMs);
  }
  if (risesOf(gap, rounds.flat()).every((rise) => rise <= floorMs)) return true;
  const rises = rounds.flatMap((pairs) => increaseOf(metric, pairs)?.riseMs ?? []);
  const least = Math.min(...rises);
  return least <= Math.max(...rises) - least;
}

/** Whether a shorter downtime made up for the client's longer wait in some runs. */
function isOffsetByDowntime({ metric }: Increase, pairs: readonly Pair[]): boolean {
  const gap = GAPS[metric.figure];
  return gap !== undefined && risesOf(gap, pairs).some((rise) => rise <= metric.floorMs);
}

function range(fromMs: number, toMs: number): string {
  return `from ${formatMs(fromMs)} to ${formatMs(toMs)}`;
}

function whereItGrew(figure: Figure, pairs: readonly Pair[]): string {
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
    // A wait is placed in time by the gap that it ends.
    const gap = GAPS[metric.figure];
    const beforeMs = gap === undefined ? 0 : (figuresOf(now.verdict)[gap] ?? to) - to;
    const missed = { value: value && value + beforeMs, limit: limit + beforeMs };
    return excuseInRecord(now.record, { ...GATES[metric.figure], ...missed }) ?? [];
  });
  return doubts.length < values.length / 2 ? null : (doubts[0] ?? null);
}
