/**
 * Notices that an open loop has saturated its server, before the requests start to time out. Random
 * arrivals move a backlog by about the square root of their number, and a stall moves it once. Only
 * a rate above the capacity makes it grow by more in one period after another.
 */
import type { Micros } from "../../../../harness/record/types.ts";

export interface Tally {
  readonly at: Micros;
  readonly started: number;
  readonly ended: number;
  readonly served: number;
}

const TALLY_EVERY_US = 50_000;
/** A shorter rise may be a retransmission timeout. */
const SPAN_MIN_US = 3_000_000;
/** The ends of the periods, as shares of the tallies. Before the first, the pipeline fills. */
const PERIODS = [0.25, 0.5, 0.75, 1] as const;
const DEVIATIONS = 3;
/** The most requests that may queue up, and that may start before the first has ended. */
const MOST = { queued: 4_096, unanswered: 100_000 } as const;

export class BacklogWatch {
  /** From the end of the first request. */
  readonly #tallies: Tally[] = [];
  readonly #beganAt: Micros;

  constructor(beganAt: Micros) {
    this.#beganAt = beganAt;
  }

  /** Call it at each arrival. Returns the requests served a second, once they have fallen behind. */
  check(now: Tally): number | null {
    if (now.ended === 0) return now.started > MOST.unanswered ? 0 : null;
    const tallies = this.#tallies;
    if (now.at - (tallies.at(-1)?.at ?? -Infinity) < TALLY_EVERY_US) return null;
    tallies.push(now);
    const [first = now] = tallies;
    const inFlight = now.started - now.ended;
    if (inFlight > MOST.queued + 2 * first.started) return servedPerSecond(first, now);
    if (now.at - first.at < Math.max(SPAN_MIN_US, 2 * (first.at - this.#beganAt))) return null;
    const ends = PERIODS.map((share) => tallies[Math.ceil(share * tallies.length) - 1] ?? now);
    const [from = now] = ends;
    const isGrowing = ends.slice(1).every((end, index) => hasGrown(ends[index] ?? end, end, 1));
    // Requests that fail at once are unserved too, but they form no queue.
    const isQueued = inFlight > DEVIATIONS * Math.sqrt(now.started - from.started);
    return isGrowing && isQueued && hasGrown(from, now, DEVIATIONS)
      ? servedPerSecond(from, now)
      : null;
  }
}

function hasGrown(from: Tally, to: Tally, deviations: number): boolean {
  const arrived = to.started - from.started;
  const growth = arrived - (to.served - from.served);
  return to.ended > from.ended && growth > deviations * Math.sqrt(arrived);
}

function servedPerSecond(from: Tally, to: Tally): number {
  return (1e6 * (to.served - from.served)) / (to.at - from.at);
}
