/**
 * Gives the parts of any latency. A batch is a request that is too long to repeat, such as 100,000
 * commits. Its parts are the sums of the means of its operations.
 */
import { sum, variance } from "simple-statistics";
import { type LatencyMetric, meanOf, type Timed } from "../../../../reports/limits/objective.ts";
import type { Basis, Measurement } from "../../../../reports/limits/sweep.ts";
import { payloadRateOf } from "./capacity.ts";
import { added, exact, type Figure, intervalOf, mapped } from "./figure.ts";
import { countedTrips, deciding, type Parts, sampledParts, withSoftware } from "./latency-parts.ts";
import { latenciesOf } from "./samples.ts";
import { normalScore } from "./two-tails.ts";

type Batch = NonNullable<Basis["batch"]>;

/** Null if an operation of the batch has no figure. */
function sumOver(
  batch: Batch,
  figureOf: (kind: "write" | "read") => Figure | null | undefined,
): Figure | null {
  const each = (["write", "read"] as const).map((kind) => {
    const count = batch[`${kind}s`];
    const figure = count === 0 ? exact(0) : figureOf(kind);
    return figure ? mapped(figure, (value) => count * value) : null;
  });
  return each.every((figure) => figure !== null) ? added(...each) : null;
}

export function roundTripsOf(kind: Timed, point: Measurement, basis: Basis): Figure | null {
  if (kind !== "request" || basis.batch === undefined) return countedTrips(kind, point, basis);
  return sumOver(basis.batch, (operation) => countedTrips(operation, point, basis));
}

/** Null without a count of round trips, or with too few samples. */
export function partsOf(
  metric: LatencyMetric,
  point: Measurement,
  basis: Basis,
  bound = Infinity,
): Parts | null {
  const parts =
    metric.kind === "request" && basis.batch !== undefined
      ? partsOfBatch(metric, point, basis, basis.batch)
      : sampledParts(metric, point, basis, bound);
  const whole = (time: Figure): Figure => withSoftware(time, metric.kind, point, basis);
  return parts && { ...parts, base: whole(parts.base), total: whole(parts.total) };
}

function partsOfBatch(
  metric: LatencyMetric,
  point: Measurement,
  basis: Basis,
  batch: Batch,
): Parts | null {
  const { stated, valueBytes = 0 } = basis;
  const isStated = stated?.kind === "request";
  // A stated time covers the whole batch, and leaves each operation only the cost of the distance.
  const partsOfOne = (kind: Timed): Parts | null =>
    sampledParts(meanOf(kind), point, isStated ? { ...basis, stated: { kind, ms: 0 } } : basis);
  const each = { write: partsOfOne("write"), read: partsOfOne("read") };
  const [base, tail, total] = (["base", "tail", "total"] as const).map((part) =>
    sumOver(batch, (kind) => each[kind]?.[part]),
  );
  const trips = roundTripsOf("request", point, basis);
  if (!base || !tail || !total || trips === null) return null;
  const statedMs = metric.percentile > 50 ? stated?.ms : (stated?.medianMs ?? stated?.ms);
  const own = exact(isStated ? (statedMs ?? 0) : batch.ownMs);
  // Each sampled write carried one row.
  const furtherRowsMs = (1_000 * (batch.rows - batch.writes) * valueBytes) / payloadRateOf(point);
  const more = exact(
    furtherRowsMs +
      Math.max(0, normalScore(metric.percentile)) * deviationOf(batch, deciding(point)),
  );
  const least = own.value + intervalOf(trips).low * point.setRttMs;
  return {
    base: added(base, own),
    tail: added(tail, more),
    total: { ...added(total, own, more), least },
  };
}

/** The standard deviation of the batch's time. A sum of so many operations is nearly normal. */
function deviationOf(batch: Batch, point: Measurement): number {
  const variances = (["write", "read"] as const).map((kind) => {
    const { ms } = latenciesOf(kind, point);
    return ms.length === 0 ? 0 : batch[`${kind}s`] * variance([...ms]);
  });
  return Math.sqrt(sum(variances));
}
