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
  /** The mean time between the flushes that come without a write. Null for a quiet guest. */
  readonly idleGapUs: Micros | null;
}

export interface CrashPoint {
  readonly hold: FlushHold;
  /** How many of the write's flushes are durable. */
  readonly flush: number;
  /** The client has its reply by then. */
  readonly followsReply: boolean;
  /** How long the state lasted, until the next flush or the reply. */
  readonly windowUs: Micros;
  /** Which durable flush is the write's latest, if idle ones may have followed it. */
  readonly ownFlush?: "marked" | "unknown";
}

/** An idle flush falls this close to a given one in about a tenth of all cases. */
const CLOSE_SHARE = 0.1;

/** It stored the write's id. */
export function isMarked({ further }: FlushPlace): boolean {
  return further === 0;
}

/** In the order of time. */
export function crashPointsOf(write: WatchedWrite): readonly CrashPoint[] {
  const { flushes, repliedAt, until, idleGapUs } = write;
  const own = ownFlushesOf(write);
  const points: CrashPoint[] = [];
  let count = 0;
  let ownFlush: NonNullable<CrashPoint["ownFlush"]> = "unknown";
  for (const [index, flush] of flushes.entries()) {
    if (!own.has(flush)) continue;
    const next = flushes[index + 1];
    const followsReply = flush.at > repliedAt;
    const isFirstLate = followsReply && points.every((point) => !point.followsReply);
    const before = holdOf(flush, write);
    // A reply that precedes a flush promises data which the disk may not have yet.
    if (isFirstLate && before !== null) {
      const hold = { ...before, isBefore: true };
      const point = { hold, flush: count, followsReply, windowUs: flush.at - repliedAt };
      points.push(idleGapUs === null ? point : { ...point, ownFlush });
    }
    count += 1;
    ownFlush = isMarked(flush) ? "marked" : "unknown";
    const hold = holdAfter(flush, next, write);
    const endsAt = Math.min(next?.at ?? until, followsReply ? until : repliedAt);
    if (hold !== null)
      points.push({ hold, flush: count, followsReply, windowUs: endsAt - flush.at });
  }
  return points;
}

/** Among idle flushes, the write's are the marked ones, and those that follow or precede closely. */
function ownFlushesOf({ flushes, idleGapUs, repliedAt }: WatchedWrite): ReadonlySet<SeenFlush> {
  if (idleGapUs === null) return new Set(flushes);
  const own = new Set(flushes.filter(isMarked));
  // The id is not stored as text, so any flush may be the write's.
  if (own.size === 0) return new Set(flushes.filter(({ at }) => at <= repliedAt));
  for (const ordered of [flushes, flushes.toReversed()]) {
    for (const [index, flush] of ordered.entries()) {
      const neighbour = ordered[index - 1];
      if (neighbour === undefined || !own.has(neighbour)) continue;
      if (Math.abs(flush.at - neighbour.at) < CLOSE_SHARE * idleGapUs) own.add(flush);
    }
  }
  return own;
}

/** Names a flush so that a later write has the same one, or none. Null if idle flushes prevent it. */
function holdOf(flush: SeenFlush, { flushes, idleGapUs }: WatchedWrite): FlushHold | null {
  const { number, marked, further } = flush;
  if (idleGapUs === null || !flushes.some(isMarked)) return { number, marked, isBefore: false };
  const anchor = flushes.find((one) => isMarked(one) && one.marked === marked);
  const isNear = anchor !== undefined && flush.at - anchor.at <= further * CLOSE_SHARE * idleGapUs;
  return isNear ? { marked, further, isBefore: false } : null;
}

/** Holding the next flush's request leaves the disk in the same state. */
function holdAfter(
  flush: SeenFlush,
  next: SeenFlush | undefined,
  write: WatchedWrite,
): FlushHold | null {
  const ofNext = next && holdOf(next, write);
  return holdOf(flush, write) ?? (ofNext ? { ...ofNext, isBefore: true } : null);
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
