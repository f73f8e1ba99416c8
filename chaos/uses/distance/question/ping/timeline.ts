/**
 * Finds the events in a sequence of pings that averages hide. An outage is a run of lost pings too
 * long to be chance. A stall is a run of very late replies. The worst stretch is the sustained
 * period with the most delay and loss.
 */
import { mean, quantileSorted, sum } from "simple-statistics";
import { RTO_MIN_MS } from "../../../../../harness/rig/rig.ts";
import type { Interruption } from "../../../../../reports/limits/sweep.ts";
import type { PingRun } from "./run.ts";

/** The round trip of each ping in milliseconds. Null for a lost one. */
type Pings = readonly (number | null)[];

/** Indices of pings. `to` is the first that is not part of it. */
interface Span {
  readonly from: number;
  readonly to: number;
}

export interface Timeline {
  readonly spanMs: number;
  /** Longest first. */
  readonly interruptions: readonly Interruption[];
  /** The pings that were lost in outages, which are no part of the link's usual loss. */
  readonly lostInOutages: number;
  readonly stretch?: { readonly when: string; readonly pings: Pings } | undefined;
}

/** The significance level: a cluster of bad pings counts if chance would cause it less often. */
const CHANCE = 0.01;
/** A reply that is this late uses half of the shortest failure timeout. */
const STALL_MS = 100;
/** A late reply is late by more than this, because Windows prints whole milliseconds. */
export const LATE_MIN_MS = 1;
/** Pings in a window. Short windows find a severe stretch, and long ones a mild one. */
const WINDOWS = [8, 32, 128, 512, 2_048];
/** A stretch has this many bad pings, and lasts this long or this share of the run. */
const SUSTAINED = { pings: 5, ms: 20_000, share: 0.01 } as const;

/** The usual round trip, and how much longer a reply must take to be late. */
export function usualOf(sorted: readonly number[]): Record<"typicalMs" | "lateMs", number> {
  const typicalMs = quantileSorted([...sorted], 0.5);
  // A delay has a floor, so the faster half shows the usual spread whatever the tail is.
  const spreadMs = 2 * (typicalMs - quantileSorted([...sorted], 0.05));
  return { typicalMs, lateMs: Math.max(LATE_MIN_MS, spreadMs) };
}

export function timelineOf(run: PingRun): Timeline {
  const { pings, intervalMs, summary, sent, times } = run;
  const spanMs = sent * intervalMs;
  if (pings === null) {
    const lateMs = summary === null ? 0 : summary.max - summary.mean;
    const interruptions = lateMs < STALL_MS ? [] : [stallOf(lateMs, "at an unknown time")];
    return { spanMs, interruptions, lostInOutages: 0 };
  }
  const { typicalMs, lateMs } = usualOf(times.toSorted((left, right) => left - right));
  const outages = outagesOf(pings);
  const lateness = pings.map((ms) => (ms === null ? 0 : ms - typicalMs));
  const stalls = runsOf(lateness.map((ms) => ms >= STALL_MS)).map(({ from, to }) => {
    const longestMs = lateness.slice(from, to).reduce((most, ms) => Math.max(most, ms));
    return stallOf(longestMs, `at ${timeOf(from, run)}`);
  });
  const interruptions = [...outages.map((span) => outageOf(span, run)), ...stalls];
  const isInOutage = new Set(outages.flatMap(indicesOf));
  // A lost packet can cost TCP's shortest timeout.
  const costs = pings.map((ms, index) => {
    if (ms === null) return isInOutage.has(index) ? 0 : RTO_MIN_MS;
    return ms - typicalMs > lateMs ? Math.min(ms - typicalMs, RTO_MIN_MS) : 0;
  });
  const worst = worstStretchOf(costs, intervalMs);
  return {
    spanMs,
    interruptions: interruptions.sort((left, right) => right.forMs - left.forMs),
    lostInOutages: isInOutage.size,
    stretch: worst && {
      when: `from ${timeOf(worst.from, run)} to ${timeOf(worst.to, run)}`,
      pings: indicesOf(worst).flatMap((at) => (isInOutage.has(at) ? [] : [pings[at] ?? null])),
    },
  };
}

const indicesOf = ({ from, to }: Span): number[] =>
  Array.from({ length: to - from }, (_, index) => from + index);

/** Rounds to two digits, so that stalls of about the same length are replayed only once. */
function stallOf(ms: number, when: string): Interruption {
  return { kind: "stall", when, forMs: Number(ms.toPrecision(2)), atMostMs: Math.ceil(ms) };
}

/** An outage began after the last reply and ended before the next, which bounds its length. */
function outageOf({ from, to }: Span, run: PingRun): Interruption {
  const lost = to - from;
  return {
    kind: "outage",
    when: `at ${timeOf(from, run)}`,
    forMs: Number((lost * run.intervalMs).toPrecision(3)),
    atMostMs: Math.ceil((lost + 1) * (run.intervalMs + run.lossWaitMs)),
  };
}

/** The time of day if the file has it, or else the time since its first ping. */
function timeOf(index: number, { intervalMs, startedAtMs }: PingRun): string {
  if (startedAtMs !== undefined)
    return `${new Date(startedAtMs + index * intervalMs).toISOString().slice(11, 19)} UTC`;
  const seconds = Math.round((index * intervalMs) / 1_000);
  return `${Math.floor(seconds / 60)}m${String(seconds % 60).padStart(2, "0")}s`;
}

function runsOf(flags: readonly boolean[]): Span[] {
  const runs: Span[] = [];
  let from = 0;
  for (const [index, isSet] of flags.entries()) {
    if (!isSet) from = index + 1;
    else if (flags[index + 1] !== true) runs.push({ from, to: index + 1 });
  }
  return runs;
}

/** The runs of lost pings that the rest of the loss cannot explain. */
function outagesOf(pings: Pings): Span[] {
  const lengthOf = ({ from, to }: Span): number => to - from;
  const runs = runsOf(pings.map((ms) => ms === null));
  // Without the outages' own length: each run counts as one loss.
  const share = runs.length / (pings.length - sum(runs.map(lengthOf)) + runs.length);
  const isPattern = (run: Span): boolean => pings.length * share ** lengthOf(run) < CHANCE;
  return runs.filter((run) => lengthOf(run) > 1 && isPattern(run));
}

/** @param costs by how much each ping was late, or 0 */
function worstStretchOf(costs: readonly number[], intervalMs: number): Span | undefined {
  const costOf = ({ from, to }: Span): number => mean(costs.slice(from, to));
  const isSustained = ({ from, to }: Span): boolean =>
    costs.slice(from, to).filter((cost) => cost > 0).length >= SUSTAINED.pings &&
    ((to - from) * intervalMs >= SUSTAINED.ms || to - from >= SUSTAINED.share * costs.length);
  const stretches: Span[] = [];
  for (const size of WINDOWS) {
    let coveredTo = 0;
    for (const window of unusualWindowsOf(costs, size)) {
      if (window.from < coveredTo) continue;
      const stretch = fitted(window, costs, costOf(window) / 2);
      coveredTo = stretch.to;
      if (isSustained(stretch)) stretches.push(stretch);
    }
  }
  return stretches.sort((left, right) => costOf(right) - costOf(left))[0];
}

/** The windows with more late or lost pings than an even spread would put there. */
function unusualWindowsOf(costs: readonly number[], size: number): Span[] {
  const shareOf = (part: readonly number[]): number =>
    part.filter((cost) => cost > 0).length / part.length;
  const usual = shareOf(costs);
  const windows: Span[] = [];
  for (let from = 0; from + size <= costs.length; from += size / 2)
    windows.push({ from, to: from + size });
  return windows.filter(({ from, to }) => {
    const share = shareOf(costs.slice(from, to));
    if (share <= usual) return false;
    // Chernoff's bound of the binomial tail.
    const ofGood = share === 1 ? 0 : (1 - share) * Math.log((1 - share) / (1 - usual));
    const chance = Math.exp(-size * (share * Math.log(share / usual) + ofGood));
    return chance * windows.length < CHANCE;
  });
}

/** Moves each end of a window to where the pings stop costing more than `threshold` on average. */
function fitted(window: Span, costs: readonly number[], threshold: number): Span {
  const reach = (start: number, step: number): number => {
    let best = { at: start, gain: -Infinity };
    let gain = 0;
    for (let at = start; at >= 0 && at < costs.length; at += step) {
      gain += (costs[at] ?? 0) - threshold;
      if (gain > best.gain) best = { at, gain };
    }
    return best.at;
  };
  const to = reach(window.from, 1) + 1;
  return { from: reach(to - 1, -1), to };
}
