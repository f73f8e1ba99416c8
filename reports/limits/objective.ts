/** Service objectives such as `write p99 < 15ms`, and the names of their metrics. */

export type Timed = "write" | "read" | "request";

export type Metric =
  /** A mean has no tail beyond it, so it is estimated in the same steps as a `percentile` of 50. */
  | { readonly kind: Timed; readonly percentile: number; readonly isMean?: true }
  | { readonly kind: "throughput"; readonly inFlight: number; readonly isInMegabytes?: true }
  | { readonly kind: "downtime" }
  /** The worst lag of a recovery site. */
  | { readonly kind: "rpo" }
  /** The first copy of `--data-size`. */
  | { readonly kind: "resync" };

export type LatencyMetric = Extract<Metric, { percentile: number }>;

export interface Objective {
  /** The canonical spelling, which `parseObjective` reads back. */
  readonly text: string;
  readonly metric: Metric;
  /** Milliseconds at most, or writes or megabytes per second at least. */
  readonly bound: number;
  readonly isInclusive: boolean;
}

export function nameOf(metric: Metric): string {
  if (metric.kind === "downtime" || metric.kind === "resync" || metric.kind === "rpo")
    return metric.kind;
  if (metric.kind === "throughput")
    return `throughput@${metric.inFlight}${metric.isInMegabytes ? " in MB/s" : ""}`;
  return `${metric.kind} ${metric.isMean ? "avg" : `p${metric.percentile}`}`;
}

export function meanOf(kind: Timed): LatencyMetric {
  return { kind, percentile: 50, isMean: true };
}

/** The objectives of the mirrored pair. The others are those of a recovery site. */
export function ofMirror(objectives: readonly Objective[]): readonly Objective[] {
  return objectives.filter(({ metric }) => metric.kind !== "rpo");
}

export function isOnlyRecovery(objectives: readonly Objective[]): boolean {
  return objectives.length > 0 && ofMirror(objectives).length === 0;
}
