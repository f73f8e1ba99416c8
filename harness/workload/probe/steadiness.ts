/**
 * Decides whether the system under test gives steady service. Every run requires that before its
 * first fault, and again after its last one.
 *
 * The input is the probe, a client that sends requests ("probes") at a fixed rate. The baseline is
 * the period of load before the first fault. Taking probes in the order in which they were sent,
 * service is steady when:
 * - the latest probes succeeded, apart from as many failures as the baseline had;
 * - their latency is flat, so no queue is building up or draining. If one probe takes longer than
 *   they span, it is enough that the latency is flat from one batch of replies to the next;
 * - no later probe has waited longer than they did, or was served much faster than all of them;
 * - after a relapse (service came back and failed again), enough succeeded to rule out luck.
 *
 * The client calls `sent` for each probe, and the returned function when that probe ends.
 */

import { hasQueueChanged } from "../../check/clients/queueing.ts";
import type { Micros } from "../../record/types.ts";
import type { ProbeStatus } from "../../rig/client.ts";

/**
 * The window of latest probes covers half a second, within a range of counts. At a low rate, `min`
 * rules out a lucky reply. At a high rate, more than `max` probes add no information.
 */
const WINDOW = { us: 500_000, min: 5, max: 20 } as const;
/**
 * After a relapse, this many probes must succeed, whatever the probe rate. If half of all requests
 * fail, as with one broken replica of two, five in a row soon succeed by luck.
 */
export const PROBES_AFTER_RELAPSE = WINDOW.max;
/** With a larger share of failed probes, a baseline is not healthy. */
export const FAILED_SHARE_MAX = 0.1;

interface Sample {
  readonly sentAt: Micros;
  /** Null while it is in flight. */
  endedAt: Micros | null;
  isServed: boolean;
}

const latencyOf = ({ sentAt, endedAt }: Sample): Micros => (endedAt ?? sentAt) - sentAt;

/** How many probes show that service is steady. */
export function windowSize(periodUs: number): number {
  return Math.min(WINDOW.max, Math.max(WINDOW.min, Math.ceil(WINDOW.us / periodUs)));
}

export class SteadinessMeter {
  /** Time between two probes. */
  periodUs: number;
  /** From the oldest probe that is in flight to the newest. */
  readonly #open: Sample[] = [];
  /** The latest probes before those. */
  readonly #window: Sample[] = [];
  /** The same probes and earlier ones, back to twice the latest one's latency. */
  readonly #recent: Sample[] = [];
  #replies = 0;
  #failures = 0;
  #atBaseline = { replies: 0, failures: 0 };
  /** The failures in a window that are normal for this system. */
  #tolerated = 0;
  #servedSince: Micros | null = null;
  /** The number of probes that have ended since `#servedSince`. */
  #probesSince = 0;
  /** How often a failure followed a success since the baseline. Null until the baseline ends. */
  #outages: number | null = null;

  constructor(periodUs: number) {
    this.periodUs = periodUs;
  }

  sent(sentAt: Micros): (isServed: boolean, endedAt: Micros) => void {
    const sample: Sample = { sentAt, endedAt: null, isServed: false };
    this.#open.push(sample);
    return (isServed, endedAt) => {
      sample.endedAt = endedAt;
      sample.isServed = isServed;
      if (isServed) this.#replies += 1;
      else this.#failures += 1;
      this.#settle();
    };
  }

  beginBaseline(): void {
    this.#outages = null;
    this.#atBaseline = { replies: this.#replies, failures: this.#failures };
    this.#tolerated = this.#failuresAt(FAILED_SHARE_MAX);
  }

  endBaseline(): void {
    this.#outages ??= 0;
    const failures = this.#failures - this.#atBaseline.failures;
    const all = failures + this.#replies - this.#atBaseline.replies;
    this.#tolerated = this.#failuresAt(Math.min(FAILED_SHARE_MAX, failures / Math.max(1, all)));
  }

  /** The outage of a further fault is no relapse. */
  expectOutage(): void {
    if (this.#outages !== null) this.#outages = 0;
  }

  status(now: Micros): Omit<ProbeStatus, "backlogUs" | "rateLimited" | "timedOut"> {
    const latencies = this.#window.filter(({ isServed }) => isServed).map(latencyOf);
    return {
      periodUs: this.periodUs,
      replies: this.#replies,
      failures: this.#failures,
      isSteady: this.#isSteady(now, latencies),
      servedSince: this.#servedSince,
      settledTo: this.#window.at(-1)?.sentAt ?? 0,
      fastestUs: latencies.length === 0 ? null : Math.min(...latencies),
    };
  }

  #failuresAt(share: number): number {
    return Math.ceil(share * windowSize(this.periodUs));
  }

  #isSteady(now: Micros, latencies: readonly Micros[]): boolean {
    const [first] = this.#window;
    const last = this.#window.at(-1);
    if (first === undefined || last?.isServed !== true) return false;
    if (this.#window.length < windowSize(this.periodUs) || this.#servedSince === null) return false;
    const hasRelapsed = (this.#outages ?? 0) > 1;
    if (hasRelapsed && this.#probesSince < PROBES_AFTER_RELAPSE) return false;
    const spanUs = last.sentAt - first.sentAt;
    // A probe that hangs keeps later replies out of the window, which then shows an earlier state.
    const newest = this.#open.findLast(({ isServed }) => isServed);
    const fastestUs = Math.min(...latencies);
    const newestUs = Math.min(fastestUs, newest === undefined ? fastestUs : latencyOf(newest));
    const isLevel =
      !hasQueueChanged(latencies[0] ?? 0, latencyOf(last), spanUs) &&
      !hasQueueChanged(fastestUs, newestUs, spanUs);
    const waitedUs = now - (this.#open[0]?.sentAt ?? now);
    if (waitedUs > Math.max(...latencies) + this.periodUs) return false;
    return isLevel || (fastestUs > spanUs && this.#isLevelAcrossBatches(last.sentAt, newestUs));
  }

  /**
   * A system that commits in batches replies to many probes at once, so within a batch the latency
   * falls as if a queue drained. No batch lasts longer than the fastest probe, and so every period
   * of that length has a probe that did not wait for one.
   */
  #isLevelAcrossBatches(end: Micros, fastestUs: Micros): boolean {
    const fastestUntil = (until: Micros): Micros | null => {
      const sent = this.#recent.filter(
        ({ sentAt }) => sentAt > until - fastestUs && sentAt <= until,
      );
      const isServed = sent.length > 0 && sent.every((sample) => sample.isServed);
      return isServed ? Math.min(...sent.map(latencyOf)) : null;
    };
    const earlierUs = fastestUntil(end - fastestUs);
    const laterUs = fastestUntil(end);
    if (earlierUs === null || laterUs === null) return false;
    return [laterUs, fastestUs].every((us) => !hasQueueChanged(earlierUs, us, fastestUs));
  }

  /** Moves the probes whose predecessors have all ended into the window. */
  #settle(): void {
    for (let next = this.#open[0]; next?.endedAt != null; next = this.#open[0]) {
      this.#open.shift();
      const beginsOutage = !next.isServed && this.#window.at(-1)?.isServed === true;
      if (beginsOutage && this.#outages !== null) this.#outages += 1;
      const oldestAt = next.sentAt - 2 * latencyOf(next);
      this.#recent.push(next);
      while ((this.#recent[0]?.sentAt ?? oldestAt) < oldestAt) this.#recent.shift();
      this.#window.push(next);
      while (this.#window.length > windowSize(this.periodUs)) this.#window.shift();
      const failures = this.#window.reduce((sum, { isServed }) => sum + Number(!isServed), 0);
      if (failures > this.#tolerated) this.#servedSince = null;
      else this.#servedSince ??= this.#window.find(({ isServed }) => isServed)?.endedAt ?? null;
      this.#probesSince =
        this.#servedSince === null ? 0 : Math.max(this.#probesSince + 1, this.#window.length);
    }
  }
}

/** Combines the probe statuses of several sites or VMs into the worst. Null if there are none. */
export function worstStatus(all: readonly ProbeStatus[]): ProbeStatus | null {
  const later = (one: Micros | null, other: Micros | null): Micros | null =>
    one === null || other === null ? null : Math.max(one, other);
  if (all.length === 0) return null;
  return all.reduce((one, other) => ({
    periodUs: Math.max(one.periodUs, other.periodUs),
    replies: Math.min(one.replies, other.replies),
    failures: Math.max(one.failures, other.failures),
    rateLimited: Math.max(one.rateLimited, other.rateLimited),
    timedOut: Math.max(one.timedOut, other.timedOut),
    isSteady: one.isSteady && other.isSteady,
    servedSince: later(one.servedSince, other.servedSince),
    settledTo: Math.min(one.settledTo, other.settledTo),
    fastestUs: later(one.fastestUs, other.fastestUs),
    backlogUs: Math.max(one.backlogUs, other.backlogUs),
    ...(one.crowd && { crowd: one.crowd === other.crowd ? one.crowd : "changing" }),
    ...(one.lone &&
      other.lone && {
        lone: { ...one.lone, pausedAt: Math.min(one.lone.pausedAt, other.lone.pausedAt) },
      }),
  }));
}
