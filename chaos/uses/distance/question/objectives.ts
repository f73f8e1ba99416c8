/** Parses service objectives such as `write p99 < 15ms`. */

import {
  formatDuration,
  readDurationWithUnit,
} from "../../../../harness/support/input/duration.ts";
import { readPerSecond } from "../../../../harness/support/input/per-second.ts";
import {
  type Metric,
  meanOf,
  nameOf,
  type Objective,
} from "../../../../reports/limits/objective.ts";
import { readByteRate } from "./flags.ts";

const NUMBER = String.raw`\d+(?:\.\d+)?`;
const TIME = new RegExp(
  `^(?:(write|read|request)s? ?(?:latency )?(?:p(${NUMBER})|avg|average|mean)|(downtime|resync|rpo)) ?(<=?) ?(.+)$`,
);
const THROUGHPUT = /^throughput(?: ?@ ?(\d+))? ?(>=?) ?(.+)$/i;

export const CLIENTS_MAX = 10_000;
const PERCENTILE_MAX = 99.9;
const YEAR_MS = 365 * 24 * 3_600_000;

/** Null where the text is no objective. */
export function parseObjective(typed: string): Objective | null {
  const text = typed.trim().replace("≤", "<=").replace("≥", ">=").split(/\s+/).join(" ");
  const rate = THROUGHPUT.exec(text);
  if (rate !== null) return throughputOf(rate);
  const time = TIME.exec(text.toLowerCase());
  if (time === null) return null;
  const [, kind, rank, span, sign = "", limit = ""] = time;
  const days = new RegExp(`^(${NUMBER}) ?(?:d|days?)$`).exec(limit);
  const bound = readDurationWithUnit(days === null ? limit : `${24 * Number(days[1])}h`);
  if (bound === null) return null;
  if (kind !== "write" && kind !== "read" && kind !== "request")
    return objectiveOf(
      { kind: span === "resync" || span === "rpo" ? span : "downtime" },
      sign,
      bound,
    );
  if (rank === undefined) return objectiveOf(meanOf(kind), sign, bound);
  if (Number(rank) < 1 || Number(rank) > PERCENTILE_MAX) return null;
  return objectiveOf({ kind, percentile: Number(rank) }, sign, bound);
}

function throughputOf([
  ,
  clients = "32",
  sign = "",
  amount = "",
]: RegExpExecArray): Objective | null {
  const metric = { kind: "throughput", inFlight: Number(clients) } as const;
  if (metric.inFlight < 1 || metric.inFlight > CLIENTS_MAX) return null;
  const writes = readPerSecond(amount);
  if (writes !== null) return objectiveOf(metric, sign, Number(writes.toFixed(6)));
  const objective = objectiveOf(
    metric,
    sign,
    Number(((readByteRate(amount) ?? 0) / 1e6).toFixed(6)),
  );
  return (
    objective && {
      ...objective,
      text: `${nameOf(metric)} ${sign} ${objective.bound}MB/s`,
      metric: { ...metric, isInMegabytes: true },
    }
  );
}

function objectiveOf(metric: Metric, sign: string, bound: number): Objective | null {
  if (bound < 0.001 || bound > (metric.kind === "resync" ? YEAR_MS : 1e9)) return null;
  const unit = metric.kind === "throughput" ? "/s" : "ms";
  const limit =
    metric.kind === "resync" || metric.kind === "rpo" ? formatDuration(bound) : `${bound}${unit}`;
  const text = `${nameOf(metric)} ${sign} ${limit}`;
  return { text, metric, bound, isInclusive: sign.endsWith("=") };
}
