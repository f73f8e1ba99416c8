/**
 * Turns the flushes that followed a lone write into crash points, and chooses among them. A crash
 * point is the state of the disk between one of the write's flushes and the next, or its reply.
 */
import type { Micros } from "../../../../harness/record/types.ts";
import type { Random } from "../../../../harness/workload/random/forked-random.ts";
import type { FlushHold, FlushPlace } from "../../../../node/core/machine/flush-watch.ts";

export interface SeenFlush extends FlushPlace {
  readonly at: Micros;
}

export interface WatchedWrite {
  readonly flushes: readonly SeenFlush[];
  readonly repliedAt: Micros;
  /** The end of the watch. */
  readonly until: Micros;
  /** The guest also flushes without a write. */
  readonly hasIdleFlushes: boolean;
}

export interface CrashPoint {
  readonly hold: FlushHold;
  /** How many of the write's flushes are durable. */
  readonly flush: number;
  /** The client has its reply by then. */
  readonly followsReply: boolean;
  /** How long the state lasted, until the next flush or the reply. */
  readonly windowUs: Micros;
}

/** The flushes that stored the write's id. */
export function markedIn(flushes: readonly SeenFlush[]): readonly SeenFlush[] {
  return flushes.filter(({ marked }, index) => marked > (flushes[index - 1]?.marked ?? 0));
}

/** In the order of time. */
export function crashPointsOf(write: WatchedWrite): readonly CrashPoint[] {
  const { flushes, repliedAt, until } = write;
  const marked = new Set(markedIn(flushes));
  const firstLate = flushes.find(({ at }) => at > repliedAt);
  const points: CrashPoint[] = [];
  let count = 0;
  for (const [index, flush] of flushes.entries()) {
    // A reply that precedes a flush promises data which the disk may not have yet.
    if (flush === firstLate && !write.hasIdleFlushes) {
      const hold = { number: flush.number, marked: flush.marked, isBefore: true };
      points.push({ hold, flush: count, followsReply: true, windowUs: flush.at - repliedAt });
    }
    const next = flushes[index + 1];
    const hold = holdAfter(flush, next, write, marked);
    if (hold === null) continue;
    count += 1;
    const followsReply = (hold.isBefore ? (next ?? flush) : flush).at > repliedAt;
    const endsAt = Math.min(next?.at ?? until, flush.at > repliedAt ? until : repliedAt);
    points.push({ hold, flush: count, followsReply, windowUs: endsAt - flush.at });
  }
  return points;
}

/** Null for a flush that is taken for an idle one. */
function holdAfter(
  flush: SeenFlush,
  next: SeenFlush | undefined,
  { hasIdleFlushes, repliedAt }: WatchedWrite,
  marked: ReadonlySet<SeenFlush>,
): FlushHold | null {
  // A write that takes another course is not held, so the flush is the same one or none.
  if (!hasIdleFlushes) return { number: flush.number, marked: flush.marked, isBefore: false };
  // Among idle flushes, only a marked one is sure to be the write's. The one before it may be too.
  if (marked.has(flush)) return { marked: flush.marked, isBefore: false };
  if (next !== undefined && marked.has(next)) return { marked: next.marked, isBefore: true };
  // The id is not stored as text, so any flush may be the write's.
  const isCandidate = marked.size === 0 && flush.at <= repliedAt;
  return isCandidate ? { number: flush.number, isBefore: false } : null;
}

const DRAWS = 2 ** 30;

/**
 * The first point, if there is an aim for each. Otherwise a point is drawn in inverse proportion to
 * its window: random failovers hit the wide ones, and runs with other seeds hit other points.
 */
export function choosePoint(
  open: readonly CrashPoint[],
  aimsLeft: number,
  random: Random,
): CrashPoint | undefined {
  if (open.length <= aimsLeft) return open[0];
  const weightOf = ({ windowUs }: CrashPoint): number => 1 / Math.max(1, windowUs);
  const total = open.reduce((sum, point) => sum + weightOf(point), 0);
  let left = (total * random.below(DRAWS)) / DRAWS;
  for (const point of open) {
    left -= weightOf(point);
    if (left < 0) return point;
  }
  return open.at(-1);
}
