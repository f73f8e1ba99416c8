/**
 * Decides whether one point (the measurements at one distance) meets the user's objectives, such as
 * `write p99 < 15ms`, and the fixed requirements, such as data safety.
 *
 * A yes or a no must hold across the confidence interval and the known error of the test bed (the
 * simulator, local processes or containers). Any other result is "undecided", with a `Doubt` that
 * gives the reason.
 */

import { median, min } from "simple-statistics";
import { usesRealSites } from "../../../harness/record/beds.ts";
import { type BedError, errorOfBed, isServerWithLoss } from "../../../reports/limits/bed-error.ts";
import { resyncTimesOf, utilisationOf } from "../../../reports/limits/capacity.ts";
import { type Answer, DOUBTS, type Doubt, type Judgement } from "../../../reports/limits/curves.ts";
import { REQUIREMENTS } from "../../../reports/limits/limit.ts";
import { estimateOf, latenciesOf, type Objective } from "../../../reports/limits/objective.ts";
import { isUsable, type Measurement, measuredRtt } from "../../../reports/limits/sweep.ts";
import { describeBitRate } from "../../../reports/limits/units.ts";

/** Downtime is measured once, and mostly consists of timeouts, which every bed keeps exactly. */
const DOWNTIME_ERROR: BedError = { tooLow: 0.1, tooHigh: 0.1 };
/**
 * Linux's minimum TCP retransmission timeout, and the segments of a mirrored write and its reply.
 */
const TIMER = { ms: 200, segments: 4 } as const;
/**
 * On real packets a server waits for that timer more often than in the model. This bounds the
 * ratio in docs/internals/network-model.md with its sampling error.
 */
const MORE_TIMER_WAITS = 2;
/**
 * On a long link, a lost packet can turn one round trip into three. A packet that a firewall drops
 * behind the delaying proxy is resent as on a LAN, and so costs less.
 */
const TRIPS_OF_A_LOSS = 3;
const WORST_FIRST: readonly Answer[] = ["no", "undecided", "yes"];

/** Checks every requirement and objective, and returns the worst result. */
export function decide(
  point: Measurement,
  objectives: readonly Objective[],
  bed: string,
): Judgement {
  const [violation] = point.violations;
  if (violation !== undefined) return ofRequirement(REQUIREMENTS.safety, "no", violation);
  const worst = worstOf([
    ...judgeBandwidth(point, bed),
    ...judgeService(point),
    ...judgeRoom(point),
    ...objectives.map((objective) => judge(point, objective, bed)),
  ]);
  return worst ?? ofRequirement("", "yes", null);
}

/** The worst answer. Among equal ones a requirement comes first, then the smallest margin. */
export function worstOf(judgements: readonly Judgement[]): Judgement | undefined {
  const rank = ({ answer }: Judgement): number => WORST_FIRST.indexOf(answer);
  // Requirements have no margin. One that is met sorts last. One that is not sorts first, because
  // it is the likely cause of any missed objective.
  const marginOf = ({ answer, margin }: Judgement): number =>
    margin ?? (answer === "yes" ? Number.MAX_VALUE : -Number.MAX_VALUE);
  return judgements.toSorted(
    (left, right) => rank(left) - rank(right) || Math.sign(marginOf(left) - marginOf(right)),
  )[0];
}

export function ofRequirement(name: string, answer: Answer, why: string | null): Judgement {
  return { objective: name, answer, estimate: null, margin: null, why };
}

/** A broken requirement is a no, unless the machine was busy, which can break one by itself. */
function broken(point: Measurement, name: string, why: string): Judgement {
  if (isUsable(point)) return ofRequirement(name, "no", why);
  return { ...ofRequirement(name, "undecided", DOUBTS.busy), doubt: "busy" };
}

function judgeService(point: Measurement): readonly Judgement[] {
  const { falseFailovers, incomplete, isUnchecked } = point;
  if (falseFailovers > 0) {
    const why = incomplete ?? "the cluster lost protection without a fault";
    return [broken(point, REQUIREMENTS.stability, why)];
  }
  if (incomplete === null) return [];
  if (isUnchecked === true) return [ofRequirement(REQUIREMENTS.service, "undecided", incomplete)];
  return [broken(point, REQUIREMENTS.service, incomplete)];
}

/** Whether the load fits into the link. Empty unless both `--rate` and `--bandwidth` are given. */
export function judgeBandwidth(point: Measurement, bed: string): readonly Judgement[] {
  const used = utilisationOf(point);
  if (used === null || point.bandwidth === undefined) return [];
  const { needed, link } = point.bandwidth;
  const why = `the load needs ${describeBitRate(needed)}, and the link has ${describeBitRate(link ?? 0)}`;
  if (used >= 1) return [ofRequirement(REQUIREMENTS.bandwidth, "no", why)];
  if (used < 1 - errorOfBed(bed, [point]).tooLow)
    return [ofRequirement(REQUIREMENTS.bandwidth, "yes", null)];
  const close = ofRequirement(REQUIREMENTS.bandwidth, "undecided", `${why}; ${DOUBTS.error}`);
  return [{ ...close, doubt: "error" }];
}

/** Whether the load leaves enough bandwidth for a resync. Empty unless a resync was measured. */
export function judgeRoom(point: Measurement): readonly Judgement[] {
  const times = resyncTimesOf(point);
  if (times === null) return [];
  if (times.bytesPerSecond > 0) return [ofRequirement(REQUIREMENTS.room, "yes", null)];
  return [broken(point, REQUIREMENTS.room, "a small resync did not end beside the load")];
}

/** Checks one objective, allowing for the sampling error and the test bed's error. */
export function judge(point: Measurement, objective: Objective, bed: string): Judgement {
  const { metric, bound, text, isInclusive } = objective;
  const estimate = estimateOf(metric, point, bound);
  if (estimate === null) {
    const doubt = point.isOutOfTime === true ? "time" : "missing";
    return { ...ofRequirement(text, "undecided", DOUBTS[doubt]), doubt };
  }
  const sign = metric.kind === "throughput" ? -1 : 1;
  const marginOf = (value: number): number => (sign * (bound - value)) / bound;
  const isMet = (value: number): boolean => marginOf(value) > 0 || (isInclusive && value === bound);
  const judged = { objective: text, estimate, margin: marginOf(estimate.value) };
  const undecided = (doubt: Doubt): Judgement => {
    return { ...judged, answer: "undecided", why: DOUBTS[doubt], doubt };
  };
  // The bed's error applies to the time that it measured, and not to the application's own.
  const ownMs = "percentile" in metric ? latenciesOf(metric.kind, point).ownMs : 0;
  const slowed = (value: number, factor: number): number =>
    ownMs + (value - ownMs) * factor ** sign;
  const { tooLow, tooHigh } =
    metric.kind === "downtime" ? DOWNTIME_ERROR : errorOfBed(bed, [point]);
  const atBest = (value: number): number =>
    slowed(value, 1 / Math.max(1 + tooHigh, relayFactorOf(point, bed)));
  const atWorst = (value: number): number => slowed(value, 1 / (1 - tooLow));
  if (!isMet(atBest(estimate.low))) {
    const doubt = doubtOfNo(point, objective);
    return doubt === null ? { ...judged, answer: "no", why: null } : undecided(doubt);
  }
  if (estimate.isQueueing === true) return undecided("queue");
  const worst = atWorst(estimate.high);
  if (!isMet(worst)) {
    if (!isUsable(point)) return undecided("busy");
    // More samples narrow the interval around the value, which cannot help if that is too close.
    const isInsideError = isMet(atBest(estimate.value)) && !isMet(atWorst(estimate.value));
    if (!isInsideError) return undecided("close");
    return undecided(metric.kind === "downtime" ? "single" : "error");
  }
  if (!estimate.isBounded) return undecided("few");
  const isMetAt = (factor: number, moreMs = 0): boolean =>
    isMet(slowed(estimate.high, factor) + moreMs);
  const doubt = metric.kind === "downtime" ? null : doubtOfYes(point, objective, isMetAt);
  return doubt === null ? { ...judged, answer: "yes", why: null } : undecided(doubt);
}

/**
 * How much longer the relay makes a round trip between real sites. On a short link that exceeds the
 * bed's usual error, and must not cause a no.
 */
function relayFactorOf(point: Measurement, bed: string): number {
  return usesRealSites(bed) && point.setRttMs > 0 ? measuredRtt(point) / point.setRttMs : 1;
}

/**
 * The reason to distrust a missed objective. Null if the miss is larger than a busy machine, or
 * Toxiproxy's long stalls, could explain.
 */
function doubtOfNo(point: Measurement, { metric, bound }: Objective): Doubt | null {
  if (isUsable(point) && point.inexactLoss?.by !== "stalls") return null;
  const doubt = isUsable(point) ? "stalls" : "busy";
  if (metric.kind === "resync") return isLinkTooSlow(point, bound) ? null : doubt;
  if (!("percentile" in metric)) return doubt;
  // A busy machine and Toxiproxy's stalls barely affect the fastest samples.
  const { ms } = latenciesOf(metric.kind, point);
  const fastest = min([...ms]);
  const noise = isUsable(point) ? 0 : 2 * (median([...ms]) - fastest);
  return fastest - noise > bound ? null : doubt;
}

/** Whether even the whole link could not carry the data in this time. */
function isLinkTooSlow({ resync, bandwidth }: Measurement, boundMs: number): boolean {
  return (1_000 * (resync?.dataBytes ?? 0)) / (bandwidth?.link ?? Infinity) > boundMs;
}

/**
 * The reason to distrust a met objective, or null. The test bed's known error does not cover a link
 * that was shorter than requested or the effects of packet loss. A yes must therefore hold in the
 * worst case of each.
 */
function doubtOfYes(
  point: Measurement,
  { metric, bound }: Objective,
  isMetAt: (factor: number, moreMs?: number) => boolean,
): Doubt | null {
  const { setRttMs, inexactLoss, modelledLoss = 0 } = point;
  if (setRttMs === 0) return null;
  // A proxy delays in whole milliseconds. At worst, all of the measured time is distance.
  if (!isMetAt(setRttMs / Math.max(measuredRtt(point), 0.001))) return "short";
  if (inexactLoss?.by === "firewall" && !isMetAt(TRIPS_OF_A_LOSS)) return "firewall";
  if (!("percentile" in metric)) return null;
  // Real TCP also waits for its timer when a retransmission is lost. The model rarely does.
  const { ms, ownMs } = latenciesOf(metric.kind, point);
  const trips = (median([...ms]) - ownMs) / setRttMs;
  const lostTwice = trips * TIMER.segments * (modelledLoss / 100) ** 2;
  const slow = isServerWithLoss(point) ? ms.filter((time) => time > bound).length / ms.length : 0;
  const isLikely = Math.max(lostTwice, MORE_TIMER_WAITS * slow) > 1 - metric.percentile / 100;
  return isLikely && !isMetAt(1, TIMER.ms) ? "tail" : null;
}
