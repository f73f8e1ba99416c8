/**
 * Finds an application's limit by trying it. The limit is the longest link on which every request
 * was sampled and got a yes. An estimate only chooses the link to try next, because a count of round
 * trips can miss the slow requests that set a percentile.
 *
 * A try counts for its proxy's delay, not for the round trip that it aimed at. The proxy has whole
 * milliseconds, and is set short by what this machine adds to a ping. Each statement multiplies that.
 */
import { invariant } from "../../../../node/core/invariant.ts";
import type { Objective } from "../../../../reports/limits/objective.ts";
import {
  type Basis,
  FAILED_REQUEST_MS,
  type Measurement,
} from "../../../../reports/limits/sweep.ts";
import { floored } from "../../../../reports/limits/units.ts";
import { decide, judge, unmetRequirement } from "./decision.ts";
import { tripsAt, wholeTrips } from "./round-trips.ts";

/** Shares of the estimated limit. A try at the limit itself would never get a yes. */
const AIM = { least: 0.9, most: 0.96 } as const;
/** Another try must promise a link that is this many times as long. */
const GAIN_MIN = 1.1;
/** A request that is slower by less than this share of a round trip has not waited for another. */
const TRIP_NOISE = 0.25;
/** A yes at less than this share of the estimated limit is reported as a lower bound. */
const LOCATED_SHARE = 0.75;

export interface LimitQuestion {
  readonly objectives: readonly Objective[];
  readonly basis: Basis | undefined;
  /** The longest link to try. */
  readonly rttMaxMs: number;
}

export interface TriedLimit {
  /** 0 if the objectives are missed without distance. Null if no longer link has got a yes. */
  readonly rttMs: number | null;
  /** False if the objectives may hold much farther. */
  readonly isLocated: boolean;
  /** The request to try next, by its index, and its link. Null if no try would help. */
  readonly next: { readonly request: number; readonly rttMs: number } | null;
}

/** What the points of one request show. A round trip is -Infinity where there is none. */
interface Reach {
  readonly heldMs: number;
  /** The least length that the link of `heldMs` had. */
  readonly provenMs: number;
  /** The link to try, or `heldMs` if none is worth it. */
  readonly aimMs: number;
  /** Where the objectives are expected to fail. */
  readonly failsMs: number;
}

/** @param requests the points of each kind of request, in one placement */
export function triedLimitOf(
  requests: readonly (readonly Measurement[])[],
  question: LimitQuestion,
): TriedLimit {
  const reaches = requests.map((points) => reachOf(points, question));
  const least = (key: keyof Reach): number => Math.min(...reaches.map((reach) => reach[key]));
  const heldMs = least("heldMs");
  const aimMs = least("aimMs");
  invariant(heldMs <= question.rttMaxMs, "a limit lies within what the timeouts allow");
  // The slowest request finds the link, which the others only have to pass.
  const [untried] = reaches
    .filter((reach) => reach.heldMs < aimMs)
    .sort((left, right) => left.aimMs - right.aimMs);
  if (least("failsMs") === 0) return { rttMs: 0, isLocated: true, next: null };
  return {
    rttMs: least("provenMs") > 0 ? least("provenMs") : null,
    isLocated: heldMs >= LOCATED_SHARE * least("failsMs"),
    next: untried === undefined ? null : { request: reaches.indexOf(untried), rttMs: aimMs },
  };
}

function reachOf(points: readonly Measurement[], question: LimitQuestion): Reach {
  const { objectives, basis, rttMaxMs } = question;
  const sorted = points.toSorted((left, right) => left.setRttMs - right.setRttMs);
  const answered = (answer: string) =>
    sorted.filter((point) => decide(point, objectives, basis).answer === answer);
  const noMs = answered("no")[0]?.setRttMs ?? Infinity;
  const passed = answered("yes").filter(({ setRttMs }) => setRttMs < noMs);
  const held = passed.at(-1);
  if (held === undefined) {
    const canShorten = sorted[0] !== undefined && sorted[0].setRttMs > 0;
    return {
      heldMs: -Infinity,
      provenMs: -Infinity,
      aimMs: canShorten ? 0 : -Infinity,
      failsMs: noMs,
    };
  }
  const heldMs = held.setRttMs;
  const beyond = sorted.find(({ setRttMs }) => setRttMs > heldMs);
  const crossing = (other: Measurement | undefined, key: "value" | "high"): number =>
    Math.min(...objectives.map((objective) => crossingOf(held, other, objective, basis)[key]));
  const other = beyond ?? passed[0];
  const estimateMs = crossing(other, "value");
  const safeMs = Math.max(AIM.least * estimateMs, AIM.most * crossing(other, "high"));
  const isDoubted = beyond !== undefined && beyond.setRttMs < estimateMs;
  const aimMs = floored(
    Math.min(
      rttMaxMs,
      isDoubted ? AIM.most * clearOf(passed[0] ?? held, beyond, question) : safeMs,
    ),
    2,
  );
  return {
    heldMs,
    provenMs: Math.max(
      ...passed.map(({ setRttMs, proxyDelayMs = setRttMs }) => Math.min(setRttMs, proxyDelayMs)),
    ),
    aimMs: aimMs > GAIN_MIN * heldMs ? aimMs : heldMs,
    failsMs: Math.min(noMs, beyond?.setRttMs === noMs ? estimateMs : crossing(passed[0], "value")),
  };
}

/** Where even the slow requests of an undecided point, in whole round trips, meet the objectives. */
function clearOf(
  near: Measurement,
  doubted: Measurement,
  { objectives, basis }: LimitQuestion,
): number {
  const each = objectives.map((objective) => {
    const [from, to] = [near, doubted].map((point) => judge(point, objective, basis).estimate);
    if (!from || !to || to.high < objective.bound) return doubted.setRttMs;
    const trips = Math.ceil(
      (to.high - from.value) / (doubted.setRttMs - near.setRttMs) - TRIP_NOISE,
    );
    return near.setRttMs + (objective.bound - from.value) / Math.max(1, trips);
  });
  return Math.min(doubted.setRttMs, ...each);
}

/** Where a line from the point with the yes reaches the bound: from its estimate, and from its top. */
function crossingOf(
  held: Measurement,
  other: Measurement | undefined,
  objective: Objective,
  basis: Basis | undefined,
): Readonly<Record<"value" | "high", number>> {
  const { metric, bound } = objective;
  const { estimate } = judge(held, objective, basis);
  invariant(estimate !== null && "percentile" in metric, "a yes for requests has a latency");
  const count = held.counts?.request;
  // Without a count, all of the time may be round trips.
  let trips = count ? tripsAt(metric, count).value : estimate.value / Math.max(1, held.setRttMs);
  if (other !== undefined && other !== held) {
    const otherMs = judge(other, objective, basis).estimate?.value ?? Infinity;
    const middleMs = (held.setRttMs + other.setRttMs) / 2;
    if (otherMs > FAILED_REQUEST_MS / 2 || unmetRequirement(other, basis) !== undefined)
      return { value: middleMs, high: middleMs };
    const slope = (otherMs - estimate.value) / (other.setRttMs - held.setRttMs);
    trips = Math.max(slope, count ? wholeTrips([count]).value : 0);
  }
  const from = (ms: number): number =>
    trips > 0 ? held.setRttMs + (bound - ms) / trips : Infinity;
  return { value: from(estimate.value), high: from(estimate.high) };
}
