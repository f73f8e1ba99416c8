/**
 * The types of a distance sweep's results, after checking them against the objectives. `faultline
 * limits --json` prints them, and every other format is made from them.
 *
 * A `Point` is one measured distance. A `Curve` has the points of one protection level, and its
 * `Limit` is the distance at which the first objective fails. A `Judgement` is the yes, no or
 * undecided for one objective or requirement. A `Row` is the answer for one distance and level.
 */
import type { Summary } from "../../harness/check/shared/stats.ts";
import type { LatencyMetric, Metric, Objective } from "./objective.ts";
import type { Basis, Measurement, RequestSeries, Sweep } from "./sweep.ts";

export interface Interval {
  readonly value: number;
  readonly low: number;
  readonly high: number;
  /** Set if it depends on an unknown flush time. `value` then has the fastest one. */
  readonly atSlowFlush?: number;
}

/** A figure with the errors of all its parts. */
export interface Estimate extends Interval {
  /** False if the samples cannot rule out a value above `high`. */
  readonly isBounded: boolean;
  /** A queue grew throughout, so a longer run would be slower still. */
  readonly isQueueing?: boolean;
}

/** The parts of a latency, and what they leave of the objective. Null: too few samples. */
export interface Cost {
  readonly metric: LatencyMetric;
  readonly rttMs: number;
  readonly baseMs: Interval | null;
  readonly baseSource: Basis["source"] | "stated";
  /** Whole round trips in a typical request. */
  readonly roundTrips: Interval;
  /** The same as the bed counted them, before rounding. Null if that count failed. */
  readonly countedRoundTrips: number | null;
  readonly distanceMs: Interval;
  /** From jitter, loss, queues, limited bandwidth and occasional extra round trips. */
  readonly tailMs: Interval | null;
  readonly totalMs: Interval | null;
  /** What the distance adds: `distanceMs`, and the part of `tailMs` that goes away without it. */
  readonly addedMs: number;
  /** The part of `tailMs` that the link's limited bandwidth adds even without distance. */
  readonly bandwidthMs?: number;
  /** `totalMs` at this distance on a link without that limit. */
  readonly unlimitedMs?: number;
  /**
   * The longest time without distance that gets a yes. At most 0 if the distance alone misses the
   * objective. Null without an objective, or if no time is known to meet it.
   */
  readonly budgetMs: number | null;
  /** What the clients saw in this bed. */
  readonly observedMs: number | null;
  /** Set if it is the time under the clients of a throughput objective. */
  readonly clients?: number;
  /** The queue grew without end, so the tail and the total hold only for the length of the test. */
  readonly isSaturated?: boolean;
  /** The same for a base that was sampled. */
  readonly isSaturatedWithoutDistance?: boolean;
}

/** What the load asks of a connection pool, and what a row lock allows. */
export interface Concurrency {
  /** The mean number of requests in flight. */
  readonly inFlight: number;
  readonly inFlightWithoutDistance: number;
  /** The most updates of one row. Null for a load without writes. */
  readonly hotRowPerSecond: number | null;
  /** The commits a second that were asked for, and the fewest rows that can take them. */
  readonly spread?: { readonly commitsPerSecond: number; readonly rows: number };
}

export interface Line {
  readonly slope: number;
  readonly offsetMs: number;
  /** Residual standard deviation; 0 for two points. */
  readonly scatterMs: number;
}

export interface ResyncTimes {
  /** The steady copy rate while the load runs. 0 if the load leaves no bandwidth. */
  readonly bytesPerSecond: number;
  /** The time to copy all of `--data-size`. Infinity if the load leaves no bandwidth. */
  readonly firstCopyMs: number;
  /** The time to catch up after an hour's outage. Null if the load's bytes were not counted. */
  readonly catchUpMs: number | null;
}

/** Bytes a second between the sites. */
export interface LinkUse {
  readonly needed: number;
  /** Null for a link without a limit. */
  readonly link: number | null;
  /** The share of the link that the load needs. Null unless its rate and the link are given. */
  readonly share: number | null;
}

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
  /** For an answer that only assumptions leave undecided: all that a yes takes, as "yes if ...". */
  readonly condition?: string;
  /** It would be a no, but for hardware that is faster than the assumed one. */
  readonly isMissedAsAssumed?: boolean;
  /** The requests fell ever further behind `--rate`. */
  readonly isSaturated?: boolean;
  /** What a no is due to. */
  readonly cause?: string;
  /** What would turn a no, or the input or run that would decide an undecided answer. */
  readonly remedy?: string;
  /** The objective is also missed with both sites in one place. */
  readonly isMissedWithoutDistance?: boolean;
  /** Set if this is about the worst period of the `--ping` file: when that period was. */
  readonly during?: string;
}

/** The parts of the question that have an answer of their own. The disks are part of the latency. */
export type Question = "latency" | "throughput" | "bandwidth" | "resync";

/** The usual reasons for an undecided answer, by their code. */
export const DOUBTS = {
  few: "too few independent samples",
  close: "the bound lies inside the confidence interval",
  error: "the load is within the counting error of the link's capacity",
  queue: "the requests' queue kept growing",
  time: "the test reached its time limit",
  single: "it was measured once, and varies by more than its margin",
  trips: "the number of round trips is uncertain",
  base: "it depends on the time without distance",
  emulated: "the VM was emulated, so only its round trips carry over",
  flush: "it depends on your disks' flush time",
  software: "it depends on your software's time, which is only assumed",
  boot: "it depends on how long your VM takes to boot",
  placement: "it depends on where the requests come from after a failover",
  spread: "it depends on how much the time without distance varies",
  shape: "it depends on the rarest delays of your hardware",
  machine: "this machine does not reach that rate without distance either",
  ramp: "the timed copy had no steady rate",
  busy: "the machine was busy",
  stalls: "Toxiproxy makes a lost packet cost more than TCP does",
  firewall: "lost packets cost more across the distance than this bed can show",
  tail: "it depends on how often real TCP waits for a lost packet",
  size: "the size of a write is only assumed",
  unit: "the recording names no unit",
  rewrites: "every byte was counted, but a log rewrites its last block, which the copy sends once",
  burst: "a sample is long enough to hide a burst that misses it",
  gap: "the time that the recording does not cover can hide a burst that misses it",
  link: "it depends on when the link's outages and slow stretches meet the load",
  missing: "not measured",
} as const;
export type Doubt = keyof typeof DOUBTS;

export type Latency = Pick<Summary, "n" | "p50" | "p99">;

type RawSamples =
  | "writesMs"
  | "readsMs"
  | "requests"
  | "counts"
  | "countFromOtherSite"
  | "withoutDistance"
  | "withoutDistanceOnLink"
  | "withoutLimit"
  | "model";

export interface Point extends Omit<Measurement, "level" | "writesPerSecondAt32" | RawSamples> {
  /** The measured round trip. */
  readonly rttMs: number;
  /** The requested distance. */
  readonly miles: number;
  readonly measuredMiles: number;
  readonly usable: boolean;
  /** Whether the limit rests on this point. */
  readonly isOnCurve: boolean;
  /** Of each objective's metric and its median, by `nameOf`. The other figures are the bed's own. */
  readonly estimates: Readonly<Record<string, Estimate>>;
  readonly writeMs: Latency;
  readonly readMs: Latency;
  readonly requestMs?: Latency & { readonly failed: number };
  readonly writesPerSecond: { readonly at1: number | null; readonly at32: number | null };
  /** Whether all objectives and requirements are met; null where one was not measured. */
  readonly meets: boolean | null;
  /** Unlike `meets`, it allows for sampling error. In a level's curve it is that of its row. */
  readonly answer: Answer | null;
  /** On the DR curve under a stated load. Its lag and loss then come from this estimate. */
  readonly lag?: Lag | null;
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
  /** For a yes, the round trip up to which it holds. Null if that is not known. */
  readonly holdsUpToRttMs: number | null;
  /** For the doubt `flush`: it is a yes if the disks flush within this time. */
  readonly yesWithinFlushMs?: number;
}

/** The answer for one distance and level, with the figures of the worse placement. */
export interface Row extends Judgement {
  readonly level: number | "dr";
  readonly rttMs: number;
  /** False for a distance that the search for a limit has added. */
  readonly isAsked: boolean;
  /** The answer as every output words it: its condition, or a yes with what it rests on. */
  readonly headline: string;
  /** The `margin` in the objective's unit. */
  readonly spare: number | null;
  readonly isAfterFailover: boolean;
  /** A yes that a route of twice the assumed length may turn. */
  readonly restsOnRoute: boolean;
}

/** What a request costs with the database at one of the two sites. */
export interface Placement {
  readonly rttMs: number;
  /** Null if their count failed. */
  readonly roundTrips: Interval | null;
  /** Those of a request file's read. `roundTrips` then has those of its write. */
  readonly readRoundTrips?: Interval | null;
  /** The same as an application's were counted, before rounding. */
  readonly counted?: Readonly<Partial<Record<"write" | "read", number | null>>>;
  /** The deciding objective, and the time of a request that it refers to. */
  readonly objective: string;
  readonly metric: LatencyMetric;
  readonly estimate: Estimate | null;
  readonly answer: Answer;
  /** The longest round trip that meets the objectives. 0 if none does. Null if it is not known. */
  readonly limitRttMs: number | null;
  /** That is only the longest round trip that was tried and met them. */
  readonly isLimitFarther?: boolean;
  /** Where it is calculated: the same at each measured distance, with the slowest disks. */
  readonly points?: readonly Pick<Placement, "rttMs" | "metric" | "estimate" | "answer">[];
}

/** A level's curve for one flush time. */
export interface FlushEnd extends Curve {
  readonly flushMs: number;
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
  /** The bytes a second that the link must have to spare for the objective of a resync. */
  readonly resyncNeeds?: number;
  /** At the distance that was asked about, if its bytes were counted. */
  readonly linkUse?: LinkUse;
  /**
   * At the distance that was asked about, or the point of a range that is nearest to its limit. With
   * unknown disks, a range has that of the slowest.
   */
  readonly cost?: Cost;
  readonly concurrency?: Concurrency;
  /** In the unit of the first objective of throughput. */
  readonly throughput?: {
    readonly metric: Metric;
    readonly value: number;
    readonly withoutDistance: number;
    /** The mean time of a request under these clients. */
    readonly requestMs: number;
  };
  /** For a range: why it has no limit, or why its nearest point fails or another is undecided. */
  readonly obstacle?: Judgement;
  /** For a range: the condition of its nearest point. */
  readonly condition?: string;
  /** If the flush time is unknown: the curves of the fastest and the slowest, which this combines. */
  readonly byFlush?: readonly [fast: FlushEnd, slow: FlushEnd];
  /** For a whole application: the curves of its two placements, of which this is the worse. */
  readonly byPlacement?: readonly [beside: Curve, afterFailover: Curve];
  /** For a whole application: the requests whose curve this is. */
  readonly series?: Pick<RequestSeries, "request" | "isAfterFailover">;
  /** For a whole application: its requests with the database at its own site. */
  readonly besideDatabase?: Placement;
  /** The application has stayed at its site, and the database runs at the other. */
  readonly afterFailover?: Placement;
  /** Set if the answer covers a calculated `afterFailover`: a lower bound on the limit without it. */
  readonly limitBeforeFailoverRttMs?: number | null;
  /** The round trip to plan with: the low end of the limit's interval, after a failover too. */
  readonly planRttMs?: number;
  /** That round trip, or the reach of a yes, is only a lower bound. */
  readonly isLimitFarther?: boolean;
  /** Where the limit lies, relative to `range`. */
  readonly outcome: "within" | "beyond" | "below" | "unknown";
  /** Round trips of the nearest and the farthest point that counts. */
  readonly range: { readonly from: number; readonly to: number } | null;
  readonly limit: Limit | null;
  /** The objective that sets the limit. */
  readonly breaksFirst: string | null;
  /** The interval crosses an end of the range, so a repeat may have another outcome. */
  readonly marginal: boolean;
}

/** How far a recovery site falls behind under the load. Rates are bytes a second on the wire. */
export interface Lag {
  readonly rttMs: number;
  /** Null if the lag keeps growing. */
  readonly worstMs: number | null;
  readonly p95Ms: number | null;
  /** A backlog meets an end of the recording, so the lag may be longer. */
  readonly isOpenEnded?: boolean;
  /** For a recording: when the lag is worst, and since when the copy is behind by then. */
  readonly worstAt?: string;
  readonly behindSince?: string;
  /** The most bytes that wait for the link. */
  readonly backlogBytes: number | null;
  /** The load's mean. */
  readonly needed: number;
  /** What the copy can send, and what sets that. */
  readonly capacity: number;
  readonly limitedBy: "bandwidth" | "loss" | "window";
}

/** The highest load and lag in a part of the time. */
export interface LagSample {
  readonly atMs: number;
  readonly load: number;
  readonly lagMs: number;
}

/** The bytes a second on the wire for a copy that applies writes in order, and has no window. */
export interface LinkAlone {
  readonly needed: number;
  /** Wherever in its sample each byte was written. Null if it depends on time that was not recorded. */
  readonly withBursts: number | null;
}

/** The recovery site at the farthest distance that was asked about. */
export interface Recovery {
  /** Null if the load's bytes are not known. */
  readonly lag: Lag | null;
  /** Null without an objective for `rpo`. */
  readonly decision: Decision | null;
  readonly boundMs?: number;
  /** The objective is met if no gap of the recording hides more. */
  readonly gapBytes?: number;
  /** The slowest link that gets a yes, in bytes a second. Null if none does. */
  readonly leastBandwidth: number | null;
  /** A slower link gets a no. Null if every link does. */
  readonly missedBelow?: number | null;
  /** Null if the link's delay alone misses the objective. */
  readonly linkAlone?: LinkAlone | null;
  readonly timeline: readonly LagSample[];
}

export interface Findings {
  readonly recovery?: Recovery;
  readonly sweep: Sweep;
  /** Those of the mirrored pair. */
  readonly objectives: readonly Objective[];
  /** Nearest first. Every output shows these answers, and makes none of its own. */
  readonly table: readonly Row[];
  /** False if a row that was asked about, or the limit of a range, is undecided. */
  readonly isAnswered: boolean;
  readonly curves: readonly Curve[];
  /** Empty without `--with-dr`. Objectives do not apply to these points. */
  readonly dr: readonly Point[];
}
