/** The gaps between one site's replies, and their sum during an incident. */

import { lengthOf, longestOf } from "../../../harness/check/recovery/gaps.ts";
import type { Micros } from "../../../harness/record/types.ts";

/** A longer gap is an outage. It spans two observations of the cluster. */
const OUTAGE_MIN_MS = 200;
/** Without a reply for this long, and for two periods, the VM is down. */
export const SILENT_US = 1_000_000;

export interface Gap {
  readonly site: string;
  readonly from: Micros;
  readonly to: Micros;
  /** The probe's period as the gap began. The failure began within that time. */
  readonly periodMs: number;
  /** The failure ended within this time before the gap did. */
  readonly lateMs: number;
  /** How often the cluster was observed during the gap. */
  readonly observations: number;
  /** A write failed in it, so it is an outage whatever its length. */
  readonly hasFailure?: true;
  /** The reply before it does not prove that clients were served. */
  readonly isLowerBound: boolean;
}

/** A time in which the guest waited for its disk. */
export interface Stall {
  readonly from: Micros;
  readonly to: Micros;
  /** The disk replied at `to`. */
  readonly isCompleted: boolean;
  /** If set, it is a stall only if a ping was answered between this time and `to`. */
  readonly ifAnsweredAfter?: Micros;
}

export interface GapTally {
  readonly longest: Gap;
  readonly outages: number;
  readonly outagesUs: Micros;
  readonly isLowerBound: boolean;
}

/** The time by which the next reply comes if all is well. */
const dueAt = ({ from, periodMs }: Gap): Micros => from + 1_500 * periodMs;

export function isSilence(gap: Gap): boolean {
  return lengthOf(gap) > Math.max(SILENT_US, 2_000 * gap.periodMs);
}

/** A gap that a stall of the harness itself has caused is observed at most once, at its end. */
export function isOutage(gap: Gap): boolean {
  if (gap.hasFailure) return true;
  return gap.observations > 1 && lengthOf(gap) > 1_000 * OUTAGE_MIN_MS && gap.to > dueAt(gap);
}

/** An outage counts in full. The pause of a slow probe must not hide a shorter outage. */
function idleOf(gap: Gap): Micros {
  if (isOutage(gap)) return 0;
  return gap.observations > 1 ? 1_000 * gap.periodMs : lengthOf(gap);
}

export function withGap(tally: GapTally | undefined, gap: Gap): GapTally {
  const { longest = gap, outages = 0, outagesUs = 0, isLowerBound = false } = tally ?? {};
  // Without an outage, the longest pause is the bound on any that went unseen.
  const hasOutage = outages > 0 || isOutage(gap);
  return {
    longest: longestOf([longest, gap], hasOutage ? idleOf : undefined) ?? gap,
    outages: outages + (isOutage(gap) ? 1 : 0),
    outagesUs: outagesUs + (isOutage(gap) ? lengthOf(gap) : 0),
    isLowerBound: isLowerBound || gap.isLowerBound,
  };
}

/** One site's recent gaps. They stay open to change, because a stall is reported after its start. */
export class SiteGaps {
  #ended: Gap[] = [];
  /** Since the last reply. Its `to` is infinite. */
  #waiting: Gap;
  /** The gap after the last reply that came during a stall. */
  #hidden: Gap | undefined;

  constructor(site: string, from: Micros, periodMs: number) {
    this.#waiting = gapFrom(site, from, periodMs);
  }

  ended(): readonly Gap[] {
    return this.#ended;
  }

  waiting(now: Micros): Gap {
    return { ...this.#waiting, to: Math.max(this.#waiting.from, now) };
  }

  replied(at: Micros, periodMs: number, lateMs: number): void {
    this.#ended.push({ ...this.#waiting, to: at, lateMs });
    this.#waiting = gapFrom(this.#waiting.site, at, periodMs);
  }

  failed(): void {
    this.#waiting = { ...this.#waiting, hasFailure: true };
  }

  doubtLastReply(): void {
    this.#waiting = { ...this.#waiting, isLowerBound: true };
  }

  observed(): void {
    this.#waiting = { ...this.#waiting, observations: this.#waiting.observations + 1 };
  }

  excuse(from: Micros, to: Micros): void {
    if (this.#waiting.hasFailure || isSilence(this.waiting(from))) return;
    this.#waiting = { ...this.#waiting, from: this.#waiting.from + to - from };
  }

  /**
   * Joins the gaps on both sides of each reply during the stall. Where the pings were on time, the
   * stall's own start and end are the more exact ones.
   */
  stalled({ from, to, isCompleted, ifAnsweredAfter = -Infinity }: Stall): void {
    const gaps = [...this.#ended, this.#waiting];
    const touched = gaps.filter((gap) => gap.to > from && gap.from <= to);
    const [first] = touched;
    const last = touched.at(-1);
    if (first === undefined || last === undefined || last.from < ifAnsweredAfter) return;
    if (last !== first) this.#hidden = last;
    const hidden = this.#hidden;
    if (hidden === undefined || hidden.from <= from) return;
    const joined = {
      ...first,
      from: first.to <= dueAt(first) ? Math.max(first.from, from) : first.from,
      to: last.to,
      lateMs: last.lateMs,
      observations: touched.reduce((sum, { observations }) => sum + observations, 0),
    };
    const after = {
      ...gapFrom(last.site, Math.max(to, hidden.from), hidden.periodMs),
      to: last.to,
    };
    const parts = isCompleted && to <= dueAt(hidden) ? [{ ...joined, to }, after] : [joined];
    gaps.splice(gaps.indexOf(first), touched.length, ...parts);
    this.#waiting = gaps.pop() ?? this.#waiting;
    this.#ended = gaps;
  }

  /** Returns the gaps that it forgets. */
  forgetBefore(time: Micros): readonly Gap[] {
    return this.#ended.splice(0, this.#ended.findLastIndex(({ to }) => to < time) + 1);
  }
}

function gapFrom(site: string, from: Micros, periodMs: number): Gap {
  return { site, from, to: Infinity, periodMs, lateMs: 0, observations: 0, isLowerBound: false };
}
