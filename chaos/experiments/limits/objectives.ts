/** Parses service objectives such as `write p99 < 15ms`. */
import { formatDuration, readDurationWithUnit } from "../../../harness/support/input/duration.ts";
import { type Metric, nameOf, type Objective } from "../../../reports/limits/objective.ts";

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
