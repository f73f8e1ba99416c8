/**
 * Decides whether one point (the measurements at one distance) meets the user's objectives, such as
 * `write p99 < 15ms`, and the fixed requirements, such as data safety.
 *
 * A yes or a no must hold across the errors of the figure's parts. Any other result is "undecided",
 * with the error that is in the way and a remedy.
 */
import { protectionLevelOf } from "../../../../harness/record/level.ts";
import { PAYLOAD_SHARE } from "../../../../harness/record/tcp.ts";
import {
  type Answer,
  DOUBTS,
  type Doubt,
  type Interval,
  type Judgement,
} from "../../../../reports/limits/curves.ts";
import type { Objective } from "../../../../reports/limits/objective.ts";
import { type Basis, isUsable, type Measurement } from "../../../../reports/limits/sweep.ts";
import { describeBitRate, describeBudget, describeTime } from "../../../../reports/limits/units.ts";
import { TIMEOUT_MAX_MS } from "../../../plan/sites.ts";
import { partsOf, roundTripsOf } from "./batch.ts";
import { linkUseOf, payloadRateOf, resyncTimesOf, tcpRateOf } from "./capacity.ts";
import { merge } from "./cases.ts";
import { bestCaseOf, figureOf, rateOf, requestBytesOf } from "./estimate.ts";
import { exact, type Figure, intervalOf, toEstimate } from "./figure.ts";
import { deciding } from "./latency-parts.ts";
import { remedyFor } from "./remedies.ts";
import { QUARTILE } from "./round-trips.ts";

/** What every point must meet, whatever the objectives. */
export const REQUIREMENTS = {
  safety: "data safety",
  bandwidth: "enough bandwidth",
  rate: "keeping up with the rate",
  stability: "no false failover",
  service: "service and recovery",
  room: "room for a resync",
} as const;

/** The bytes that a bed counts are within this share of those of real packets. */
const BYTES_ERROR = 0.02;

/** Checks every requirement and objective, and returns the worst result. */
export function decide(
  point: Measurement,
  objectives: readonly Objective[],
  basis?: Basis,
): Judgement {
  const unmet = unmetRequirement(point, basis);
  const use = linkUseOf(point);
  if (
    unmet === undefined &&
    objectives.length === 0 &&
    point.recorded &&
    (use?.link ?? null) === null
  ) {
    const why = "the link's bandwidth is not known";
    return {
      ...ofRequirement(REQUIREMENTS.bandwidth, "undecided", why),
      remedy: "Give --bandwidth, in bed sim or local",
    };
  }
  const judgements = objectives.map((objective) => judge(point, objective, basis));
  return (
    merge(unmet ? [unmet, ...judgements] : judgements) ??
    ofRequirement(REQUIREMENTS.bandwidth, "yes", null)
  );
}

/** The worst requirement, if it is broken or undecided. */
export function unmetRequirement(point: Measurement, basis?: Basis): Judgement | undefined {
  const [violation] = point.violations;
  if (violation !== undefined) return ofRequirement(REQUIREMENTS.safety, "no", violation);
  const all = [
    ...judgeBandwidth(point, basis),
    ...judgeRate(point, basis),
    ...judgeMirroring(point, basis),
    ...judgeDisk(basis),
    ...(point.model === undefined ? [] : judgeService(point.model, basis)),
    ...judgeService(point, basis),
    ...judgeRoom(point, basis),
  ];
  return merge(all.filter(({ answer }) => answer !== "yes"));
}

export function ofRequirement(name: string, answer: Answer, why: string | null): Judgement {
  return { objective: name, answer, estimate: null, margin: null, why };
}

export function undecided(
  name: string,
  doubt: Doubt,
  point: Measurement,
  basis?: Basis,
): Judgement {
  return {
    ...ofRequirement(name, "undecided", DOUBTS[doubt]),
    doubt,
    remedy: remedyFor(doubt, point, basis),
  };
}

/** A broken requirement is a no, unless a busy machine or an emulator may have broken it. */
function broken(point: Measurement, name: string, why: string, basis?: Basis): Judgement {
  return isUsable(point) && basis?.isEmulated !== true
    ? ofRequirement(name, "no", why)
    : undecided(name, "busy", point, basis);
}

function judgeService(point: Measurement, basis?: Basis): readonly Judgement[] {
  const { falseFailovers, incomplete, isUnchecked, isOutOfTime, model } = point;
  // The simulator shows whether the link causes false failovers. Others are this machine's.
  if (falseFailovers > 0 && model === undefined) {
    const why = incomplete ?? "the cluster lost protection without a fault";
    return [broken(point, REQUIREMENTS.stability, why, basis)];
  }
  const isSaturated = model === undefined && point.reachedPerSecond !== undefined;
  if (incomplete === null || isSaturated) return [];
  if (isUnchecked !== true && falseFailovers === 0)
    return [broken(point, REQUIREMENTS.service, incomplete, basis)];
  const doubt = isOutOfTime === true ? "time" : "missing";
  return [{ ...undecided(REQUIREMENTS.service, doubt, point, basis), why: incomplete }];
}

/** Empty unless the requests fell ever further behind `--rate`. */
function judgeRate(point: Measurement, basis?: Basis): readonly Judgement[] {
  const own = deciding(point);
  const { reachedPerSecond, isSaturatedWithoutDistance, openLoop, requests, incomplete } = own;
  if (reachedPerSecond === undefined) return [];
  const no = { ...ofRequirement(REQUIREMENTS.rate, "no", incomplete), isSaturated: true };
  const open = (doubt: Doubt): Judgement => ({
    ...undecided(REQUIREMENTS.rate, doubt, point, basis),
    why: `${incomplete}, but ${DOUBTS[doubt]}`,
  });
  if (isSaturatedWithoutDistance === true) {
    const isOtherHardware =
      basis?.source === "calculated" ||
      (basis?.source === "measured" && basis.stated !== undefined);
    if (isOtherHardware) return [open("machine")];
    return [isUsable(own) ? { ...no, isMissedWithoutDistance: true } : open("busy")];
  }
  // The same machine kept up without distance, and requests that take turns on the link cannot.
  const trips = basis && roundTripsOf(requests === undefined ? "write" : "request", point, basis);
  const onLink = ((openLoop?.perSecond ?? 0) * (trips?.value ?? 0) * point.setRttMs) / 1_000;
  const isDistance = own.withoutDistance !== undefined && onLink >= 1;
  return [isUsable(own) || isDistance ? no : open("busy")];
}

/** A write of the pair that takes no round trip is not durable at both sites when it returns. */
function judgeMirroring(point: Measurement, basis?: Basis): readonly Judgement[] {
  const trips =
    basis && protectionLevelOf(point) !== null ? roundTripsOf("write", point, basis) : null;
  if (trips === null || intervalOf(trips).high > 0) return [];
  const why = "the guest's writes did not wait for the other site";
  return [
    {
      ...ofRequirement(REQUIREMENTS.safety, "undecided", why),
      remedy: "Make the guest flush each write before it replies",
    },
  ];
}

/** A flush that is too rare for a short test still ends protection if the hosts give up on it. */
function judgeDisk(basis?: Basis): readonly Judgement[] {
  const disk = basis?.disk;
  if (disk === undefined || disk.slowestMs < disk.timeoutMs) return [];
  const seconds = Math.ceil(disk.slowestMs / 1_000);
  const advice =
    1_000 * seconds <= TIMEOUT_MAX_MS
      ? `Try --failure-timeout ${seconds}s, which waits it out`
      : "No failure timeout waits it out";
  const why = `a flush took ${describeTime(disk.slowestMs)}, and the hosts drop a disk after ${describeTime(disk.timeoutMs)}. ${advice}`;
  return [ofRequirement(REQUIREMENTS.stability, "no", why)];
}

/** Whether the load fits into the link. Empty without `--rate`, or if nothing limits the link. */
export function judgeBandwidth(point: Measurement, basis?: Basis): readonly Judgement[] {
  const use = linkUseOf(point);
  if (use === null || (deciding(point).openLoop ?? point.recorded) === undefined) return [];
  // A short test can end before rare losses have shrunk TCP's window.
  if (
    protectionLevelOf(point) !== null &&
    (use.share ?? 0) < 1 &&
    use.needed * PAYLOAD_SHARE > tcpRateOf(point).best
  )
    return [undecided(REQUIREMENTS.bandwidth, "tail", point, basis)];
  if (use.share === null) return [];
  const why = `the load needs ${describeBitRate(use.needed)}, and the link has ${describeBitRate(use.link ?? 0)}`;
  const { reachedPerSecond, incomplete, openLoop } = deciding(point);
  // A pair that has dropped its standby keeps up, so its own rate says nothing about the link.
  const carried =
    openLoop === undefined
      ? ""
      : `, enough for an estimated ${Number((openLoop.perSecond / use.share).toPrecision(2))} a second`;
  if (use.share >= 1)
    return [
      ofRequirement(
        REQUIREMENTS.bandwidth,
        "no",
        reachedPerSecond === undefined ? why + carried : `${why}; ${incomplete}`,
      ),
    ];
  // A size that was only assumed shows nothing about the link.
  if (use.share < 1 - BYTES_ERROR)
    return basis?.load?.isSizeAssumed === true
      ? []
      : [ofRequirement(REQUIREMENTS.bandwidth, "yes", null)];
  return [undecided(REQUIREMENTS.bandwidth, "error", point, basis)];
}

/** Whether the load leaves enough bandwidth for a resync. Empty unless a resync was measured. */
export function judgeRoom(point: Measurement, basis?: Basis): readonly Judgement[] {
  const times = resyncTimesOf(point);
  if (times === null) return [];
  if (times.bytesPerSecond > 0) return [ofRequirement(REQUIREMENTS.room, "yes", null)];
  return [
    broken(deciding(point), REQUIREMENTS.room, "a small resync did not end beside the load", basis),
  ];
}

/** By how much a value misses. Throughput counts as time per write, which is linear in distance. */
export function excessOf(value: number, { metric, bound }: Objective): number {
  return metric.kind === "throughput" ? 1 / value - 1 / bound : value - bound;
}

export function leastExcessOf({ low, high }: Interval, objective: Objective): number {
  return Math.min(excessOf(low, objective), excessOf(high, objective));
}

function mostExcessOf({ low, high }: Interval, objective: Objective): number {
  return Math.max(excessOf(low, objective), excessOf(high, objective));
}

export function isMet(value: number, objective: Objective): boolean {
  return excessOf(value, objective) < 0 || (objective.isInclusive && value === objective.bound);
}

export function answerFor({ low, high }: Interval, objective: Objective): Answer {
  if (isMet(low, objective) !== isMet(high, objective)) return "undecided";
  return isMet(low, objective) ? "yes" : "no";
}

/**
 * How far from the first estimate towards the second the objective stays met, as a share of the way.
 * Infinity if the second meets it too, and NaN if one is missing.
 */
export function shareThatMeets(first: Judgement, second: Judgement, objective: Objective): number {
  const excessAt = ({ estimate }: Judgement): number =>
    estimate === null ? NaN : mostExcessOf(estimate, objective);
  return excessAt(second) < 0 ? Infinity : excessAt(first) / (excessAt(first) - excessAt(second));
}

export function judge(point: Measurement, objective: Objective, basis?: Basis): Judgement {
  const slow = judgeEstimate(point, objective, basis);
  if (basis?.isSoftwareAssumed !== true) return slow;
  const { slowSoftwareMs = 0, ...diskAlone } = basis;
  const usual = slowSoftwareMs === 0 ? slow : judgeEstimate(point, objective, diskAlone);
  const { answer, estimate } = usual;
  // Unknown disks are first tried at their fastest, in flush-condition.ts.
  const hasFastestDisks = (basis.fastFlushMs ?? Infinity) >= Math.min(...basis.flushMs);
  const isMissed = answer === "no" && estimate !== null && hasFastestDisks;
  const mostSaved = isMissed ? softwareExcessOf(objective, point, basis) : 0;
  const canMeet = isMissed && leastExcessOf(estimate, objective) < mostSaved;
  const open = (): Partial<Judgement> => {
    const doubt = undecided(objective.text, "software", point, basis);
    const opened = { ...doubt, estimate: slow.estimate, margin: slow.margin };
    if (!isMissed) {
      const addedMs = slowSoftwareMs * shareThatMeets(usual, slow, objective);
      const condition = `yes if your software adds under ${describeBudget(addedMs)} to a commit`;
      return { ...opened, condition };
    }
    // A yes needs the whole interval to meet the objective.
    const eachMs = (1 - mostExcessOf(estimate, objective) / mostSaved) * basis.processingMs;
    const condition = `no, unless your software takes under ${describeBudget(eachMs)} an operation`;
    const isEnough = estimate.isBounded && eachMs > 0;
    return { ...opened, isMissedAsAssumed: true, ...(isEnough && { condition }) };
  };
  const fastest = { ...usual, estimate: slow.estimate, answer: canMeet ? "yes" : answer };
  return merge<Judgement>([{ ends: [fastest, slow], open }]);
}

/** The part of an excess that the assumed time of the operations can explain. */
export function softwareExcessOf(objective: Objective, point: Measurement, basis: Basis): number {
  const { metric, bound } = objective;
  const best = bestCaseOf(metric, point, basis);
  if (best === null || !isMet(best, objective)) return 0;
  const { batch, operations, processingMs } = basis;
  const inRequest = batch === undefined ? (operations?.length ?? 1) : batch.writes + batch.reads;
  if (metric.kind !== "throughput")
    return (metric.kind === "request" ? inRequest : 1) * processingMs;
  const bytes = bound * (metric.isInMegabytes ? 1e6 : requestBytesOf(basis));
  return bytes < payloadRateOf(point) ? 1 / rateOf(metric, inRequest * processingMs, basis) : 0;
}

function judgeEstimate(point: Measurement, objective: Objective, basis?: Basis): Judgement {
  const { metric, bound, text } = objective;
  const open = (doubt: Doubt): Judgement => ({
    ...undecided(text, doubt, point, basis),
    remedy: remedyFor(doubt, point, basis, objective),
  });
  if (basis?.isEmulated === true && basis.stated === undefined) return open("emulated");
  const [saturated] = "percentile" in metric ? judgeRate(point, basis) : [];
  if (saturated !== undefined) return { ...saturated, objective: text };
  const figure = figureOf(metric, point, basis, bound) ?? missedByDistance(point, objective, basis);
  if (figure === null)
    return open((point.isOutOfTime ?? point.model?.isOutOfTime) === true ? "time" : "missing");
  const estimate = toEstimate(figure);
  const sign = metric.kind === "throughput" ? -1 : 1;
  const figures = { estimate, margin: (sign * (bound - estimate.value)) / bound };
  const answer = answerFor(estimate, objective);
  if (answer === "no") {
    const isAlways = isMissedWithoutDistance(point, objective, basis);
    return {
      ...ofRequirement(text, "no", null),
      ...figures,
      ...(isAlways && { isMissedWithoutDistance: true }),
    };
  }
  if (estimate.isQueueing === true) return { ...open("queue"), ...figures };
  if (answer === "undecided") return { ...open(doubtOf(figure, objective)), ...figures };
  return { ...(estimate.isBounded ? ofRequirement(text, "yes", null) : open("few")), ...figures };
}

/** A slow request may have more round trips than the quick ones that were counted. */
function isMissedWithoutDistance(point: Measurement, objective: Objective, basis?: Basis): boolean {
  const { metric } = objective;
  if (basis === undefined || !("percentile" in metric)) return point.setRttMs === 0;
  const known = deciding(point).withoutDistance ?? basis.stated ?? basis.operations ?? basis.batch;
  const isMixed = metric.kind === "request" && known === undefined && point.setRttMs > 0;
  const counted = { kind: metric.kind, percentile: Math.min(100 * QUARTILE, metric.percentile) };
  const base = partsOf(isMixed ? counted : metric, point, basis)?.base;
  return base === undefined ? point.setRttMs === 0 : !isMet(base.value, objective);
}

/** Without samples the round trips are still known. Null unless they alone miss the objective. */
function missedByDistance(point: Measurement, objective: Objective, basis?: Basis): Figure | null {
  const best = basis === undefined ? null : bestCaseOf(objective.metric, point, basis);
  return best === null || isMet(best, objective) ? null : { ...exact(best), isBounded: false };
}

/** Sampling, if enough samples would decide. Otherwise the largest error towards the bound. */
function doubtOf(figure: Figure, objective: Objective): Doubt {
  const { value, errors } = figure;
  const lasting = errors.filter(({ doubt }) => doubt !== "close");
  if (answerFor(intervalOf({ ...figure, errors: lasting }), objective) !== "undecided")
    return "close";
  const side = value < objective.bound ? "above" : "below";
  return lasting.reduce((largest, next) => (next[side] > largest[side] ? next : largest)).doubt;
}
