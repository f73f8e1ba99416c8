/**
 * How long single clients were kept waiting. A session that stands still leaves no gap between the acks of a site where others are served
 * meanwhile: only the writes sent over it show that.
 */
import type { HistoryLine, Micros } from "../../record/types.ts";
import type { AcknowledgedWrite } from "../durability/read-back.ts";
import type { Operation } from "../operations.ts";
import { percentile } from "../stats.ts";
import { leastAround } from "./least-around.ts";
import type { Gap } from "./stages.ts";

export interface Waits {
  /** Each from the instant at which an answer was due to the one at which the client had it or gave up. */
  readonly spans: readonly Gap[];
  /** The waits of writes that were acknowledged within a second. */
  readonly timely: readonly Gap[];
  /** The longest one that began in the calm phase. Unit: microseconds. */
  readonly calmLongest: number;
}

/** When each operation ended of which nobody knows what became, by its number. */
export function givenUpAt(lines: readonly HistoryLine[]): ReadonlyMap<number, Micros> {
  return new Map(lines.flatMap((line) => (line.type === "info" ? [[line.op, line.at]] : [])));
}

/** Longer than a client waits for an answer: among the writes of such a span there are some that no interruption delayed. Unit: microseconds. */
const AROUND: Micros = 2_500_000;
/** No distance between hosts makes an answer take longer: a service that is slower keeps its clients waiting. Unit: microseconds. */
const DISTANT_MAX: Micros = 1_000_000;

/**
 * An answer is due after the time that one takes in the calm phase (median), or took at least around then: how far apart hosts are, also once the VM has
 * moved, is no interruption. Unanswered writes that overlap are one wait, since a client gives each of them up after two seconds, however long its session
 * stands still.
 */
export function waitsOf(
  probe: { readonly kept: readonly AcknowledgedWrite[]; readonly sent: readonly Operation[] },
  { calm, givenUp }: { readonly calm: Gap; readonly givenUp: ReadonlyMap<number, Micros> },
): Waits {
  const isCalm = (at: Micros): boolean => at >= calm.from && at < calm.to;
  const latencies = probe.kept.flatMap(({ operation, ackedAt }) =>
    isCalm(operation.invokedAt) ? [ackedAt - operation.invokedAt] : [],
  );
  const usual = percentile(latencies, 0.5) ?? 0;
  const least = leastAround(
    probe.kept.map(({ operation, ackedAt }) => {
      return { at: operation.invokedAt, took: ackedAt - operation.invokedAt };
    }),
    AROUND,
  );
  const dueAt = (invokedAt: Micros): Micros =>
    invokedAt + Math.max(usual, Math.min(least(invokedAt), DISTANT_MAX));
  const answered = probe.kept.map(({ operation, ackedAt }) => {
    return { from: dueAt(operation.invokedAt), to: ackedAt, tookUs: ackedAt - operation.invokedAt };
  });
  const unanswered = probe.sent.flatMap(({ op, invokedAt }): readonly Gap[] => {
    const to = givenUp.get(op);
    return to === undefined ? [] : [{ from: dueAt(invokedAt), to }];
  });
  const spans = [...answered, ...joined(unanswered)].filter(({ from, to }) => to > from);
  const calmLongest = spans.reduce(
    (longest, { from, to }) =>
      isCalm(from) && to < calm.to ? Math.max(longest, to - from) : longest,
    0,
  );
  const timely = answered.filter(({ tookUs }) => tookUs <= DISTANT_MAX);
  return { spans, timely, calmLongest };
}

/**
 * How long a write had been overdue when the window ended. Behind a saturated link some write
 * always is: a wait does not count if writes that waited about as long were still being answered.
 */
export function openWait(
  { spans, timely }: Waits,
  { before, until }: { readonly before: Micros; readonly until: Micros },
  toleranceUs: Micros,
): Micros {
  const longest = spans.reduce(
    (most, { from, to }) =>
      to > until && from < Math.min(before, until) ? Math.max(most, until - from) : most,
    0,
  );
  const isQueueMoving = timely.some(
    ({ from, to }) =>
      to <= until && until - to <= toleranceUs && to - from >= longest - toleranceUs,
  );
  return isQueueMoving ? 0 : longest;
}

/** @param spans in the order of their begins */
function joined(spans: readonly Gap[]): readonly Gap[] {
  const found: Gap[] = [];
  for (const span of spans) {
    const last = found.at(-1);
    if (last === undefined || span.from > last.to) found.push(span);
    else found[found.length - 1] = { from: last.from, to: Math.max(last.to, span.to) };
  }
  return found;
}
