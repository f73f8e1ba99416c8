/**
 * Measures how long individual writes of the probe waited. The probe is the client that writes at a
 * fixed rate to measure downtime. Gaps between acknowledgements alone would miss one stalled
 * connection while the others are served.
 */
import type { HistoryLine, Micros } from "../../record/types.ts";
import type { Operation } from "../operations.ts";
import { percentile } from "../stats.ts";
import type { FaultWindow, Gap } from "./gaps.ts";
import { leastAround } from "./least-around.ts";

export interface Waits {
  /** Each runs from when a reply was due until the client got it or gave up. */
  readonly spans: readonly Gap[];
  /** The waits of acknowledged writes. */
  readonly answered: readonly (Gap & { readonly tookUs: Micros })[];
  /** The longest wait of the baseline, in microseconds. */
  readonly baselineLongest: number;
}

/** When each indeterminate operation ended, by operation number. */
export function givenUpAt(lines: readonly HistoryLine[]): ReadonlyMap<number, Micros> {
  return new Map(lines.flatMap((line) => (line.type === "info" ? [[line.op, line.at]] : [])));
}

/** Longer than the client timeout, so the span includes writes that no outage delayed. */
const AROUND: Micros = 2_500_000;
/** Latency above this is never attributed to distance. */
const DISTANT_MAX: Micros = 1_000_000;

/**
 * A reply is due after the baseline's median latency or the latency floor at that time, so distance
 * does not count as downtime. Overlapping unanswered writes form one wait, because a client gives
 * up each after two seconds however long the stall is.
 */
export function waitsOf(
  sent: readonly Operation[],
  { baseline, givenUp }: { readonly baseline: Gap; readonly givenUp: ReadonlyMap<number, Micros> },
): Waits {
  const isInBaseline = (at: Micros): boolean => at >= baseline.from && at < baseline.to;
  const acked = sent.flatMap(({ invokedAt, end }) =>
    end.kind === "ok" ? { at: invokedAt, took: end.at - invokedAt } : [],
  );
  const latencies = acked.flatMap(({ at, took }) => (isInBaseline(at) ? took : []));
  const usual = percentile(latencies, 0.5) ?? 0;
  const least = leastAround(acked, AROUND);
  const dueAt = (invokedAt: Micros): Micros =>
    invokedAt + Math.max(usual, Math.min(least(invokedAt), DISTANT_MAX));
  const answered = acked.map(({ at, took }) => ({ from: dueAt(at), to: at + took, tookUs: took }));
  const unanswered = sent.flatMap(({ op, invokedAt }): readonly Gap[] => {
    const to = givenUp.get(op);
    return to === undefined ? [] : [{ from: dueAt(invokedAt), to }];
  });
  const spans = [...answered, ...joined(unanswered)].filter(({ from, to }) => to > from);
  const baselineLongest = spans.reduce(
    (longest, { from, to }) =>
      isInBaseline(from) && to < baseline.to ? Math.max(longest, to - from) : longest,
    0,
  );
  return { spans, answered, baselineLongest };
}

/**
 * How long a write had been overdue when the window ended. Behind a saturated link some write
 * always is: a wait does not count if writes that waited about as long were still being answered,
 * within a second or at a steady pace.
 */
export function openWait(
  { spans, answered }: Waits,
  { before, until }: FaultWindow,
  toleranceUs: Micros,
  isInPace: boolean,
): Micros {
  const longest = spans.reduce(
    (most, { from, to }) =>
      to > until && from < Math.min(before, until) ? Math.max(most, until - from) : most,
    0,
  );
  const isQueueMoving = answered.some(
    ({ from, to, tookUs }) =>
      (isInPace || tookUs <= DISTANT_MAX) &&
      to <= until &&
      until - to <= toleranceUs &&
      to - from >= longest - toleranceUs,
  );
  return isQueueMoving ? 0 : longest;
}

/** @param spans in the order of their starts */
function joined(spans: readonly Gap[]): readonly Gap[] {
  const found: Gap[] = [];
  for (const span of spans) {
    const last = found.at(-1);
    if (last === undefined || span.from > last.to) found.push(span);
    else found[found.length - 1] = { from: last.from, to: Math.max(last.to, span.to) };
  }
  return found;
}
