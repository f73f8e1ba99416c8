/**
 * Parses service objectives such as `write p99 < 15ms`, and estimates their metrics from the
 * samples of a point (one measured distance of a sweep).
 */
import { mean, median } from "simple-statistics";
import { formatDuration, readDurationWithUnit } from "../../harness/support/input/duration.ts";
import { resyncTimesOf } from "./capacity.ts";
import { type Estimate, estimatePercentile, isGrowing, samplesToBound } from "./confidence.ts";
import type { Measurement } from "./sweep.ts";

export type Timed = "write" | "read" | "request";

export type Metric =
  | { readonly kind: Timed; readonly percentile: number }
  | { readonly kind: "throughput"; readonly inFlight: 1 | 32 }
  | { readonly kind: "downtime" }
  /** The first copy of `--data-size`. */
  | { readonly kind: "resync" };

export interface Objective {
  /** The canonical spelling, which `parseObjective` reads back. */
  readonly text: string;
  readonly metric: Metric;
  /** Milliseconds at most, or writes per second at least. */
  readonly bound: number;
  readonly isInclusive: boolean;
}

export type { Estimate };

const NUMBER = String.raw`\d+(?:\.\d+)?`;
const TIME = new RegExp(
  `^(?:(write|read|request)s? ?(?:latency )?p(${NUMBER})|(downtime|resync)) ?(<=?) ?(.+)$`,
);
const RATE = new RegExp(
  `^throughput(?: ?@ ?(1|32))? ?(>=?) ?(${NUMBER}) ?(?:(?:ops|writes)?/s|ops)?$`,
);
const PERCENTILE_MAX = 99.9;
const YEAR_MS = 365 * 24 * 3_600_000;

/** Null where the text is no objective. */
export function parseObjective(typed: string): Objective | null {
  const text = typed.toLowerCase().replace("≤", "<=").replace("≥", ">=").split(/\s+/).join(" ");
  const rate = RATE.exec(text.trim());
  if (rate !== null) {
    const [, inFlight, sign = "", bound] = rate;
    const metric = { kind: "throughput", inFlight: inFlight === "1" ? 1 : 32 } as const;
    return objectiveOf(metric, sign, Number(bound));
  }
  const time = TIME.exec(text.trim());
  if (time === null) return null;
  const [, kind, rank, span, sign = "", limit = ""] = time;
  const days = new RegExp(`^(${NUMBER}) ?(?:d|days?)$`).exec(limit);
  const bound = readDurationWithUnit(days === null ? limit : `${24 * Number(days[1])}h`);
  if (bound === null) return null;
  if (kind !== "write" && kind !== "read" && kind !== "request")
    return objectiveOf({ kind: span === "resync" ? span : "downtime" }, sign, bound);
  if (Number(rank) < 1 || Number(rank) > PERCENTILE_MAX) return null;
  return objectiveOf({ kind, percentile: Number(rank) }, sign, bound);
}

function objectiveOf(metric: Metric, sign: string, bound: number): Objective | null {
  if (bound < 0.001 || bound > (metric.kind === "resync" ? YEAR_MS : 1e9)) return null;
  const unit = metric.kind === "throughput" ? "/s" : "ms";
  const limit = metric.kind === "resync" ? formatDuration(bound) : `${bound}${unit}`;
  const text = `${nameOf(metric)} ${sign} ${limit}`;
  return { text, metric, bound, isInclusive: sign.endsWith("=") };
}

export function nameOf(metric: Metric): string {
  if (metric.kind === "downtime" || metric.kind === "resync") return metric.kind;
  if (metric.kind === "throughput") return `throughput@${metric.inFlight}`;
  return `${metric.kind} p${metric.percentile}`;
}

/** With fewer samples none lies above the percentile, so it says nothing about the tail. */
export function samplesNeeded(metric: Metric): number {
  return "percentile" in metric ? Math.round(100 / (100 - metric.percentile)) : 1;
}

/** Null where the point has too few samples. */
export function estimateOf(metric: Metric, point: Measurement, bound = Infinity): Estimate | null {
  if (metric.kind === "downtime") return single(point.downtimeMs);
  if (metric.kind === "resync") {
    const ms = resyncTimesOf(point)?.firstCopyMs ?? Infinity;
    // A resync without an end breaks a requirement instead.
    return single(Number.isFinite(ms) ? ms : null);
  }
  if (metric.kind === "throughput") {
    if (metric.inFlight === 32) return single(point.writesPerSecondAt32);
    const { ms, openLoop } = latenciesOf("write", point);
    return single(ms.length === 0 || openLoop !== undefined ? null : 1_000 / mean([...ms]));
  }
  const { ms, ownMs, openLoop } = latenciesOf(metric.kind, point);
  if (ms.length < samplesNeeded(metric)) return null;
  const estimate = estimatePercentile(ms, metric.percentile / 100, {
    overlap: overlapOf(metric.kind, point),
    bound,
  });
  const isQueueing = openLoop !== undefined && isGrowing(ms.map((total) => total - ownMs));
  return isQueueing ? { ...estimate, isBounded: false, isQueueing } : estimate;
}

interface Latencies {
  readonly ms: readonly number[];
  /** The application's share of each. */
  readonly ownMs: number;
  readonly openLoop: Measurement["openLoop"];
}

export function latenciesOf(kind: Timed, point: Measurement): Latencies {
  const { requests, openLoop } = point;
  if (kind === "request") return { ms: requests?.ms ?? [], ownMs: requests?.ownMs ?? 0, openLoop };
  const ms = kind === "write" ? point.writesMs : point.readsMs;
  return { ms, ownMs: 0, openLoop: requests === undefined ? openLoop : undefined };
}

/**
 * How many samples one stall can delay. In an open loop (`--rate`), it delays every request in
 * flight and every one that arrives during it.
 */
function overlapOf(kind: Timed, point: Measurement): number {
  const { ms, ownMs, openLoop } = latenciesOf(kind, point);
  if (openLoop === undefined || ms.length === 0) return 1;
  return 1 + (openLoop.perSecond * (median([...ms]) - ownMs + openLoop.meanStallMs)) / 1_000;
}

/** How many samples it takes to bound every percentile objective. 0 if there is none. */
export function samplesWanted(point: Measurement, objectives: readonly Objective[]): number {
  const counts = objectives.map(({ metric }) =>
    "percentile" in metric
      ? samplesToBound(metric.percentile / 100) * overlapOf(metric.kind, point)
      : 0,
  );
  return Math.ceil(Math.max(0, ...counts));
}

function single(value: number | null): Estimate | null {
  return value === null ? null : { value, low: value, high: value, isBounded: true };
}
