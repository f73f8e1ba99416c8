/**
 * Write latency around a fault. A slow service has no gaps, so downtime alone would miss it.
 *
 * The samples come from the probe. The baseline is the load before the first fault.
 */
import type { FaultLatency, Latency, Micros } from "../../record/types.ts";
import type { Operation } from "../shared/operations.ts";
import { partitionPoint, summarize } from "../shared/stats.ts";
import { byTime } from "./gaps.ts";

/** The probe's usual timeout. Availability counts only replies within it. */
export const PROBE_DEADLINE_US = 2_000_000;
/** Real timers may fire slightly early. */
const TIMED_OUT_SHARE = 0.99;

export interface LatencyRecord {
  /** The writes of one site's probe, in the order sent. */
  readonly sent: readonly Operation[];
  /** When each indeterminate operation ended, by operation number. */
  readonly givenUp: ReadonlyMap<number, Micros>;
  /** Of the probe. Default `PROBE_DEADLINE_US`. */
  readonly timeoutUs?: Micros;
  readonly baselineAt: Micros;
  /** Injection times of all faults, ascending. */
  readonly faultsAt: readonly Micros[];
  /** End of the measurement. The audit pauses the hosts after it. */
  readonly until: Micros;
}

/**
 * Returns the latency around a fault. `during` lasts until it is healed and a new write succeeds.
 */
export function latencyMeter(
  record: LatencyRecord,
): (fault: { readonly at: Micros; readonly healedAt: Micros }) => FaultLatency {
  const { sent, baselineAt, faultsAt, until } = record;
  const endedAt = (write: Operation): Micros => Math.min(endOf(write, record), until);
  const openDuring = byTime(sent, ({ invokedAt }) => invokedAt, endedAt);
  const served = sent.filter(({ end }) => end.kind === "ok");
  const baseline = sent.filter(
    (write) => write.invokedAt >= baselineAt && endedAt(write) < (faultsAt[0] ?? until),
  );
  const before = latencyOf(baseline, record);
  return ({ at, healedAt }) => {
    const resumed = served[partitionPoint(served, ({ invokedAt }) => invokedAt < healedAt)];
    const over = Math.min(resumed?.invokedAt ?? until, until);
    const next = faultsAt.find((other) => other > healedAt) ?? until;
    const later = openDuring(over, next).filter(
      (write) => write.invokedAt > over && write.invokedAt < next && endedAt(write) <= next,
    );
    const during = latencyOf(openDuring(at, over), record);
    return { before, during, after: latencyOf(later, record) };
  };
}

function endOf({ op, end }: Operation, { givenUp }: LatencyRecord): Micros {
  return end.kind === "info" ? (givenUp.get(op) ?? Number.POSITIVE_INFINITY) : end.at;
}

function latencyOf(writes: readonly Operation[], record: LatencyRecord): Latency {
  const answered: number[] = [];
  const timedOut: number[] = [];
  const pending: number[] = [];
  let failed = 0;
  const timeoutUs = Math.min(record.timeoutUs ?? PROBE_DEADLINE_US, PROBE_DEADLINE_US);
  for (const write of writes) {
    const endedAt = endOf(write, record);
    const waited = Math.min(endedAt, record.until) - write.invokedAt;
    if (endedAt > record.until) pending.push(waited);
    else if (write.end.kind === "ok") answered.push(waited - (write.details?.readUs ?? 0));
    else if (waited >= TIMED_OUT_SHARE * timeoutUs) timedOut.push(waited);
    else failed += 1;
  }
  // Some writes are always in flight at the end. Only those that are clearly overdue count.
  const slowest = answered.reduce((most, us) => Math.max(most, us), 0);
  const unanswered = [...timedOut, ...pending.filter((us) => us > 2 * slowest)];
  const waits = [...answered, ...unanswered].map((us) => us / 1_000);
  return Object.assign(summarize(waits), { unanswered: unanswered.length, failed });
}
