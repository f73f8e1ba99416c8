/** Records when one site replied. harness/check/recovery/downtime.ts decides what the gaps mean. */

import { type ProbeGap, replyDueBy } from "../../../../harness/check/recovery/downtime.ts";
import { lengthOf } from "../../../../harness/check/recovery/gaps.ts";
import type { Micros } from "../../../../harness/record/types.ts";

/** The time of two observations of the cluster. */
const WITNESSED_US = 200_000;
/** Without a reply for this long, and for two periods, the VM is down. */
export const SILENT_US = 1_000_000;

export type Gap = RecordedGap & ProbeGap;

interface RecordedGap {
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

const dueAt = ({ from, periodMs }: RecordedGap): Micros => replyDueBy(from, 1_000 * periodMs);

export function isSilence(gap: Gap): boolean {
  return lengthOf(gap) > Math.max(SILENT_US, 2_000 * gap.periodMs);
}

/** Only two observations show that this process ran during a gap, so that its probe could send. */
function withPause(gap: RecordedGap): Gap {
  const isWitnessed = gap.observations > 1 && lengthOf(gap) > WITNESSED_US;
  return { ...gap, pauseUs: isWitnessed ? 1_000 * gap.periodMs : lengthOf(gap) };
}

/** One site's recent gaps. They stay open to change, because a stall is reported after its start. */
export class SiteGaps {
  #ended: RecordedGap[] = [];
  /** Since the last reply. Its `to` is infinite. */
  #waiting: RecordedGap;
  /** The gap after the last reply that came during a stall. */
  #hidden: RecordedGap | undefined;

  constructor(site: string, from: Micros, periodMs: number) {
    this.#waiting = gapFrom(site, from, periodMs);
  }

  ended(): readonly Gap[] {
    return this.#ended.map(withPause);
  }

  waiting(now: Micros): Gap {
    return withPause({ ...this.#waiting, to: Math.max(this.#waiting.from, now) });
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
    return this.#ended
      .splice(0, this.#ended.findLastIndex(({ to }) => to < time) + 1)
      .map(withPause);
  }
}

function gapFrom(site: string, from: Micros, periodMs: number): RecordedGap {
  return { site, from, to: Infinity, periodMs, lateMs: 0, observations: 0, isLowerBound: false };
}
