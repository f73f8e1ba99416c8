/** Service objectives such as `write p99 < 15ms`, and their values at a point of a sweep. */
import { mean } from "simple-statistics";
import { percentile } from "../../harness/check/stats.ts";
import type { Measurement } from "./sweep.ts";

export type Metric =
  | { readonly kind: "write" | "read"; readonly percentile: number }
  | { readonly kind: "throughput"; readonly inFlight: 1 | 32 }
  | { readonly kind: "downtime" };

export interface Objective {
  /** The canonical spelling, which `parseObjective` reads back. */
  readonly text: string;
  readonly metric: Metric;
  /** Milliseconds at most, or writes per second at least. */
  readonly bound: number;
  readonly isInclusive: boolean;
}

/** A measured value with its 95 % sampling interval. */
export interface Estimate {
  readonly value: number;
  readonly low: number;
  readonly high: number;
}

const NUMBER = String.raw`\d+(?:\.\d+)?`;
const TIME = new RegExp(
  `^(?:(write|read)s? ?(?:latency )?p(${NUMBER})|downtime) ?(<=?) ?(${NUMBER}) ?(us|µs|ms|s)$`,
);
const RATE = new RegExp(
  `^throughput(?: ?@ ?(1|32))? ?(>=?) ?(${NUMBER}) ?(?:(?:ops|writes)?/s|ops)?$`,
);
const PERCENTILE_MAX = 99.9;
const Z_95 = 1.96;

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
  const [, kind, rank, sign = "", amount, unit] = time;
  const bound = Number(`${amount}e${unit === "s" ? 3 : unit === "ms" ? 0 : -3}`);
  if (kind !== "write" && kind !== "read") return objectiveOf({ kind: "downtime" }, sign, bound);
  if (Number(rank) < 1 || Number(rank) > PERCENTILE_MAX) return null;
  return objectiveOf({ kind, percentile: Number(rank) }, sign, bound);
}

function objectiveOf(metric: Metric, sign: string, bound: number): Objective | null {
  if (bound < 0.001 || bound > 1e9) return null;
  const text = `${nameOf(metric)} ${sign} ${bound}${metric.kind === "throughput" ? "/s" : "ms"}`;
  return { text, metric, bound, isInclusive: sign.endsWith("=") };
}

export function nameOf(metric: Metric): string {
  if (metric.kind === "downtime") return "downtime";
  if (metric.kind === "throughput") return `throughput@${metric.inFlight}`;
  return `${metric.kind} p${metric.percentile}`;
}

/** With fewer samples none lies above the percentile, so it says nothing about the tail. */
export function samplesNeeded(metric: Metric): number {
  return "percentile" in metric ? Math.round(100 / (100 - metric.percentile)) : 1;
}

/** Null where the point has too few samples. */
export function estimateOf(metric: Metric, point: Measurement): Estimate | null {
  if (metric.kind === "downtime") return single(point.downtimeMs);
  if (metric.kind === "throughput") {
    if (metric.inFlight === 32) return single(point.writesPerSecondAt32);
    return single(point.writesMs.length === 0 ? null : 1_000 / mean(point.writesMs));
  }
  const samples = metric.kind === "write" ? point.writesMs : point.readsMs;
  if (samples.length < samplesNeeded(metric)) return null;
  // The rank of a true percentile is binomial, whatever the distribution of the latencies.
  const share = metric.percentile / 100;
  const spread = Z_95 * Math.sqrt((share * (1 - share)) / samples.length);
  const at = (rank: number): number =>
    percentile(samples, Math.min(1, Math.max(1 / samples.length, rank))) ?? Number.NaN;
  return { value: at(share), low: at(share - spread), high: at(share + spread) };
}

function single(value: number | null): Estimate | null {
  return value === null ? null : { value, low: value, high: value };
}
