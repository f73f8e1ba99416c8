/**
 * The types of a distance sweep's results, after checking them against the objectives. `faultline
 * limits --json` prints them, and every other format is made from them.
 *
 * A `Point` is one measured distance. A `Curve` has the points of one protection level, and its
 * `Limit` is the distance at which the first objective fails. A `Judgement` is the yes, no or
 * undecided for one objective or requirement.
 */
import type { ResyncTimes } from "./capacity.ts";
import type { Line } from "./limit.ts";
import type { Estimate, Objective } from "./objective.ts";
import type { Measurement, Sweep } from "./sweep.ts";

export type Answer = "yes" | "no" | "undecided";

export interface Judgement {
  /** An objective, or a requirement of every sweep. */
  readonly objective: string;
  readonly answer: Answer;
  /** In the objective's unit. Null for a requirement, or without samples. */
  readonly estimate: Estimate | null;
  /** The unused share of the objective's bound. Negative if it is missed. */
  readonly margin: number | null;
  /** Why the answer is undecided, or the requirement is broken. */
  readonly why: string | null;
  /** The code of `why`, if the answer is undecided for one of the usual reasons. */
  readonly doubt?: Doubt;
  /** Set if this is about the worst period of the `--ping` file: when that period was. */
  readonly during?: string;
}

/** The parts of the question that have an answer of their own. The disks are part of the latency. */
export type Question = "latency" | "bandwidth" | "resync";

/** The usual reasons for an undecided answer, by their code. */
export const DOUBTS = {
  few: "too few independent samples",
  close: "the bound lies inside the confidence interval",
  error: "the margin is within this bed's measured error",
  queue: "the requests' queue kept growing",
  time: "the time limit came first",
  single: "one measurement, within 10 % of the bound",
  short: "the test link was shorter than requested",
  busy: "the machine was busy",
  stalls: "Toxiproxy makes a lost packet cost more than TCP does; try --bed sim or local",
  firewall: "lost packets cost more across the distance than this bed can show",
  tail: "this percentile may wait for TCP's timer more often than the model shows",
  missing: "not measured",
} as const;
export type Doubt = keyof typeof DOUBTS;

export function canSamplesHelp({ doubt }: Judgement): boolean {
  return doubt === "few" || doubt === "close";
}

export interface Latency {
  readonly n: number;
  readonly p50: number | null;
  readonly p99: number | null;
}

export interface Point
  extends Omit<Measurement, "level" | "writesMs" | "readsMs" | "requests" | "writesPerSecondAt32"> {
  /** The measured round trip: the x axis. */
  readonly rttMs: number;
  /** The requested distance. */
  readonly miles: number;
  readonly measuredMiles: number;
  readonly usable: boolean;
  readonly writeMs: Latency;
  readonly readMs: Latency;
  readonly requestMs?: Latency & { readonly failed: number };
  readonly writesPerSecond: { readonly at1: number | null; readonly at32: number | null };
  /** Whether all objectives and requirements are met; null where one was not measured. */
  readonly meets: boolean | null;
  /** Unlike `meets`, it allows for sampling error. */
  readonly answer: Answer | null;
}

export interface Limit {
  readonly rttMs: number;
  readonly miles: number;
  /** The interval in milliseconds of round trip, cut off at the measured range. */
  readonly low: number;
  readonly high: number;
}

/** The answer of one level at the distance that was asked about. */
export interface Decision extends Judgement {
  /** For a yes, the round trip up to which it holds. Null if nothing farther was measured. */
  readonly holdsUpToRttMs: number | null;
}

export interface Curve {
  readonly level: number;
  readonly points: readonly Point[];
  /** Write p50 against measured round trip, over usable points. */
  readonly fit: Line | null;
  /** The same for request p50. Its slope is the number of round trips in a request. */
  readonly requestFit: Line | null;
  /** Null unless the sweep asks about one distance, and has measured it. */
  readonly decision: Decision | null;
  /** The decision by question. One that was not asked is absent. */
  readonly answers?: Readonly<Partial<Record<Question, Answer>>>;
  /** With `--data-size`: the resync at the distance that was asked about. */
  readonly resync?: ResyncTimes;
  /** The round trip to plan with: the limit less its noise and the test bed's known error. */
  readonly planRttMs?: number;
  /** Where the limit lies, relative to `range`. */
  readonly outcome: "within" | "beyond" | "below" | "unknown";
  /** Measured round trips of the nearest and the farthest point that counts. */
  readonly range: { readonly from: number; readonly to: number } | null;
  readonly limit: Limit | null;
  readonly breaksFirst: string | null;
  /** The interval crosses an end of the range, so a repeat may have another outcome. */
  readonly marginal: boolean;
}

export interface Findings {
  readonly sweep: Sweep;
  readonly objectives: readonly Objective[];
  readonly curves: readonly Curve[];
  /** Empty without `--with-dr`. Objectives do not apply to these points. */
  readonly dr: readonly Point[];
}

/** Whether the requests were seen to take longer with distance. */
export function crossesLink({ requestFit }: Pick<Curve, "requestFit">): boolean {
  return (requestFit?.slope ?? 0) >= 0.5;
}
