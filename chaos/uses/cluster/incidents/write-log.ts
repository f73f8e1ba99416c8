/**
 * The application's recent writes, from which probe-waits.ts computes the waits as it does for a run.
 * Of an incident's older writes, only two waits stay: the longest, and the last timeout.
 */

import { longestOf } from "../../../../harness/check/recovery/gaps.ts";
import {
  AROUND,
  spansOf,
  type TimedWrite,
  type Wait,
  waitOfEach,
  waitsOf,
} from "../../../../harness/check/recovery/probe-waits.ts";
import type { Micros } from "../../../../harness/record/types.ts";
import type { Ending } from "../../../../harness/rig/connection.ts";

/** The baseline of an incident is at least this long, unless another incident was open then. */
const BASELINE_US = 10_000_000;
/** A latency floor reads the nearest answered write, and the writes around that one. */
const REACH_US = 2 * AROUND;

interface Write {
  sentAt: Micros;
  /** The harness held it up until then, so only a write that was sent later can overtake it. */
  heldUntil: Micros;
  end: { readonly at: Micros; readonly kind: Ending["kind"] } | null;
}

export class WriteLog {
  /** In the order in which they were sent. */
  #writes: Write[] = [];
  #baseline = { usualUs: 0, warmBelowUs: 0, until: 0, baselineLongest: 0 };
  /** The first acknowledgement. Earlier writes waited for the application to start. */
  #startedAt: Micros = Infinity;
  #healthySince: Micros = -Infinity;
  #incidentFrom: Micros = Infinity;
  /** They stand for the writes that were sent before `#settledUntil`. */
  #settled: readonly Wait[] = [];
  #settledUntil: Micros = -Infinity;

  /** How many writes and waits it holds. */
  get size(): number {
    return this.#writes.length + this.#settled.length;
  }

  /** Returns the function that records how the write ended. */
  sent(sentAt: Micros): (at: Micros, kind: Ending["kind"]) => void {
    const write: Write = { sentAt, heldUntil: -Infinity, end: null };
    this.#settle(sentAt);
    this.#writes.push(write);
    return (at, kind) => {
      write.end = { at, kind };
      if (kind === "ok") this.#startedAt = Math.min(this.#startedAt, at);
    };
  }

  /** The harness held the writes for this time. */
  excuse(from: Micros, to: Micros): void {
    const hung = this.#hungWrites();
    for (const write of this.#writes.filter(({ end }) => end === null)) {
      write.sentAt += to - from;
      if (!hung.includes(write)) write.heldUntil = to;
    }
  }

  /** An incident that directly follows another keeps that one's baseline. */
  beginIncident(from: Micros): void {
    const baseline = { from: this.#healthySince, to: from };
    const writes = this.#timed(Infinity).filter(
      ({ sentAt, endedAt }) => sentAt >= baseline.from && endedAt < baseline.to,
    );
    if (writes.some(({ isAnswered }) => isAnswered)) this.#baseline = waitsOf(writes, baseline);
    this.#incidentFrom = from;
  }

  endIncident(troubledAt: Micros): void {
    this.#healthySince = troubledAt;
    this.#incidentFrom = Infinity;
    this.#settled = [];
  }

  baselineWaitUs(): Micros {
    return this.#baseline.baselineLongest;
  }

  haveEnded(sentBy: Micros): boolean {
    return this.#writes.every(({ sentAt, end }) => end !== null || sentAt > sentBy);
  }

  /** A write still waits, although a later one was acknowledged. */
  hasHungWrite(): boolean {
    return this.#hungWrites().length > 0;
  }

  /** Those of the open incident. A hung write has waited until `now`. */
  waits(now: Micros, sentBefore: Micros = Infinity): readonly Wait[] {
    const recent = waitOfEach(this.#timed(now), this.#baseline).filter(
      ({ sentAt }) => sentAt >= this.#settledUntil && sentAt < sentBefore,
    );
    return spansOf([...this.#settled, ...recent]).filter(({ to }) => to > this.#incidentFrom);
  }

  #hungWrites(): readonly Write[] {
    const index = this.#writes.findLastIndex(({ end }) => end?.kind === "ok");
    const answered = this.#writes[index];
    if (answered === undefined) return [];
    return this.#writes
      .slice(0, index)
      .filter(({ sentAt, end }) => end === null && sentAt >= this.#startedAt)
      .filter(({ heldUntil }) => heldUntil < answered.sentAt);
  }

  #timed(now: Micros): readonly TimedWrite[] {
    const lastAnswered = this.#writes.findLastIndex(({ end }) => end?.kind === "ok");
    return this.#writes.flatMap(({ sentAt, end }, index) => {
      const hasWait = end === null ? index < lastAnswered : end.kind !== "fail";
      return hasWait ? { sentAt, endedAt: end?.at ?? now, isAnswered: end?.kind === "ok" } : [];
    });
  }

  /** A wait is final once the writes around it have ended. Each ends by its timeout. */
  #settle(now: Micros): void {
    const oldest = this.#writes.find(({ end }) => end === null || end.at > now - BASELINE_US);
    const until = (oldest?.sentAt ?? now) - REACH_US;
    if (until < this.#settledUntil + AROUND) return;
    const waits = this.waits(now, until);
    const longest = longestOf(waits);
    this.#settled = waits.filter((wait) => wait === longest || wait === waits.at(-1));
    this.#settledUntil = until;
    this.#writes = this.#writes.filter(({ sentAt }) => sentAt >= until - REACH_US);
  }
}
