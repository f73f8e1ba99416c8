/** Service objectives such as `write p99 < 15ms`, and the names of their metrics. */

export type Timed = "write" | "read" | "request";

export type Metric =
  | { readonly kind: Timed; readonly percentile: number }
  | { readonly kind: "throughput"; readonly inFlight: 1 | 32 }
  | { readonly kind: "downtime" }
  /** The first copy of `--data-size`. */
  | { readonly kind: "resync" };

export type LatencyMetric = Extract<Metric, { percentile: number }>;

export interface Objective {
  /** The canonical spelling, which `parseObjective` reads back. */
  readonly text: string;
  readonly metric: Metric;
  /** Milliseconds at most, or writes per second at least. */
  readonly bound: number;
  readonly isInclusive: boolean;
}

export function nameOf(metric: Metric): string {
  if (metric.kind === "downtime" || metric.kind === "resync") return metric.kind;
  if (metric.kind === "throughput") return `throughput@${metric.inFlight}`;
  return `${metric.kind} p${metric.percentile}`;
}
