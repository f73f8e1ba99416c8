/**
 * Judges what a recording leaves open: its unit, and for a mirror its gaps and long samples. A mirror
 * makes writes wait, so its link must carry the busiest second.
 */

import { PAYLOAD_SHARE } from "../../../../harness/record/tcp.ts";
import {
  type Answer,
  type Curve,
  DOUBTS,
  type Judgement,
} from "../../../../reports/limits/curves.ts";
import { describeGaps, type Recording } from "../../../../reports/limits/load.ts";
import type { Objective } from "../../../../reports/limits/objective.ts";
import type { Measurement, Sweep } from "../../../../reports/limits/sweep.ts";
import { describeBytesAtMost, describeTime } from "../../../../reports/limits/units.ts";
import { longestSampleMs, peakOf } from "../load/series.ts";
import { linkUseOf } from "./capacity.ts";
import { merge } from "./cases.ts";
import { isMet, ofRequirement, REQUIREMENTS } from "./decision.ts";
import { bestCaseOf } from "./estimate.ts";
import { LOAD_REMEDIES } from "./remedies.ts";

export function loadDoubt(
  doubt: keyof typeof LOAD_REMEDIES,
): Pick<Judgement, "doubt" | "why" | "remedy"> {
  return { doubt, why: DOUBTS[doubt], remedy: LOAD_REMEDIES[doubt] };
}

/**
 * The least share of its reading that a column without a unit may stand for. It may hold bits, the
 * sum of each sample, or a counter if it only rises.
 */
function smallestUnitOf(recording: Recording): number {
  const rates = recording.bytesPerSecond;
  const isRising =
    rates[0] !== rates.at(-1) && rates.every((rate, at) => rate >= (rates[at - 1] ?? 0));
  return isRising ? 0 : Math.min(1 / 8, 1_000 / longestSampleMs(recording));
}

/** A unit may be of any size, so only a no can hold without one. */
export function acrossUnits(
  asRead: Judgement,
  recording: Recording | undefined,
  isMissedAt: (unit: number) => boolean,
): Judgement {
  if (recording?.unitless === undefined) return asRead;
  const { answer, condition } = asRead;
  const column = JSON.stringify(recording.unitless);
  const ofUnit = answer === "yes" ? `yes if ${column} is in bytes a second` : undefined;
  const whole = condition === undefined ? ofUnit : `${condition}, with ${column} in bytes a second`;
  const open = () => ({ ...loadDoubt("unit"), ...(whole !== undefined && { condition: whole }) });
  const isMissed = answer === "no" && isMissedAt(smallestUnitOf(recording));
  const smallest: Judgement = { ...asRead, answer: isMissed ? "no" : "yes" };
  return merge([{ ends: [smallest, { ...asRead, answer: "no" }], open }]);
}

/** The most that a gap can hide, in bytes a second. */
export function gapRateOf(recording: Recording): number {
  return Math.max(recording.ranges?.gapBytesPerSecond ?? Infinity, peakOf(recording));
}

/** One case for each way in which a second above the link could be hidden. */
export function judgeSamples({ recording }: Sweep, point: Measurement): readonly Judgement[] {
  const link = linkUseOf(point)?.link ?? null;
  if (recording?.gaps === undefined || link === null) return [];
  const { bytesPerSecond, lengthsMs, gaps, ranges, overlapMs = 0, leftOutPeak = 0 } = recording;
  const capacity = link * PAYLOAD_SHARE;
  const open = (doubt: "burst" | "gap", where: string): Judgement => ({
    ...ofRequirement(REQUIREMENTS.bandwidth, "undecided", null),
    ...loadDoubt(doubt),
    why: `${where} can hide a burst that fills the link`,
    condition: `yes if ${where} hides no second with over ${describeBytesAtMost(capacity)}`,
  });
  const longestMs = longestSampleMs(recording);
  // A timestamp's milliseconds do not make a sample longer than a second.
  const secondsAt = (at: number): number => Math.round(((lengthsMs[at] ?? 0) + overlapMs) / 1_000);
  const isCoarse =
    ranges?.evenBelowMs === undefined
      ? bytesPerSecond.some((rate, at) => rate * secondsAt(at) > capacity)
      : longestMs >= ranges.evenBelowMs;
  return [
    ...(isCoarse ? [open("burst", `a mean over ${describeTime(longestMs)}`)] : []),
    ...(gaps.length > 0 && gapRateOf(recording) > capacity
      ? [open("gap", describeGaps(recording))]
      : []),
    ...(leftOutPeak >= capacity ? [open("gap", "the first report, which is left out,")] : []),
  ];
}

/** These cases are the same on any disks. A range gets them through its rows. */
export function acrossRecording(
  curve: Curve,
  sweep: Sweep,
  objectives: readonly Objective[],
): Curve {
  const { recording, basis } = sweep;
  const { decision, answers } = curve;
  const point = sweep.measurements.find(({ level }) => level === curve.level);
  if (recording === undefined || point === undefined || decision === null) return curve;
  const hidden = judgeSamples(sweep, point);
  if (hidden.length === 0 && recording.unitless === undefined) return curve;
  const isMissedAt = ({ objective: name }: Judgement, unit: number): boolean => {
    if (name === REQUIREMENTS.safety || unit * (linkUseOf(point)?.share ?? 0) >= 1) return true;
    return objectives.some((objective) => {
      const best = basis === undefined ? null : bestCaseOf(objective.metric, point, basis);
      return best !== null && !isMet(best, objective);
    });
  };
  const judged = (own: Judgement): Judgement =>
    acrossUnits(merge([own, ...hidden]), recording, (unit) => isMissedAt(own, unit));
  const ofLink = (answer: Answer): Judgement =>
    judged(ofRequirement(REQUIREMENTS.bandwidth, answer, null));
  return {
    ...curve,
    decision: { ...judged(decision), holdsUpToRttMs: null },
    ...(answers?.bandwidth && {
      answers: { ...answers, bandwidth: ofLink(answers.bandwidth).answer },
    }),
  };
}
