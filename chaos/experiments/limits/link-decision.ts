/** Judges what a ping file's order shows: its worst stretch, and its outages and stalls. */
import type { Judgement } from "../../../reports/limits/curves.ts";
import { REQUIREMENTS } from "../../../reports/limits/limit.ts";
import {
  describeCost,
  describeInterruption,
  replayOf,
} from "../../../reports/limits/link-history.ts";
import { estimateOf, type Objective } from "../../../reports/limits/objective.ts";
import type { LinkHistory, Measurement, Sweep } from "../../../reports/limits/sweep.ts";
import { describeTime } from "../../../reports/limits/units.ts";
import { decide, ofRequirement } from "./decision.ts";

/** A stretch lasts minutes, so it changes neither a site loss nor a resync of hours. */
export function objectivesOfStretch(objectives: readonly Objective[]): readonly Objective[] {
  return objectives.filter(({ metric }) => metric.kind !== "downtime" && metric.kind !== "resync");
}

/** Empty if the link has no such stretch. */
export function judgeStretch(
  sweep: Sweep,
  level: number,
  objectives: readonly Objective[],
): readonly Judgement[] {
  const stretch = sweep.link?.stretch;
  if (stretch === undefined) return [];
  const point = sweep.stretchMeasurements?.find((measured) => measured.level === level);
  if (point === undefined)
    return [ofRequirement("the link's worst stretch", "undecided", "it was not measured")];
  return [{ ...decide(point, objectivesOfStretch(objectives), sweep.bed), during: stretch.when }];
}

/** Empty if no outage or stall comes near the failure timeout. */
export function judgeInterruptions(
  { interruptions, timeoutMs }: LinkHistory,
  point: Measurement,
): readonly Judgement[] {
  const longestMs = Math.max(0, ...interruptions.map(({ atMostMs }) => atMostMs));
  const advice = `Try --failure-timeout ${Math.ceil(longestMs / 1_000) + 1}s, which waits it out`;
  return interruptions.flatMap((interruption) => {
    const replay = replayOf(interruption, point);
    const event = `the link had ${describeInterruption(interruption)}`;
    const isLonger = interruption.forMs > timeoutMs;
    // On a busy machine a replay can lose protection for another reason.
    if (replay !== undefined && replay.unprotectedMs > 0 && (isLonger || !replay.isDisturbed))
      return ofRequirement(
        REQUIREMENTS.stability,
        "no",
        `${event}; ${describeCost(replay)}. ${advice}`,
      );
    if (interruption.atMostMs < timeoutMs) return [];
    const why = `${event}, which may outlast the failure timeout of ${describeTime(timeoutMs)}. ${advice}`;
    return ofRequirement(REQUIREMENTS.stability, "undecided", why);
  });
}

/** Requests also wait while the link is down, which a percentile allows only so often. */
export function judgeWaits(
  { interruptions, spanMs }: LinkHistory,
  point: Measurement,
  objectives: readonly Objective[],
): readonly Judgement[] {
  return objectives.flatMap(({ metric, bound, text }) => {
    // At Level 2 a read does not cross the link.
    if (!("percentile" in metric) || (metric.kind === "read" && point.level === 2)) return [];
    const usualMs = estimateOf({ ...metric, percentile: 50 }, point)?.value ?? bound;
    if (usualMs >= bound) return [];
    const missedMs = interruptions.reduce((sum, interruption) => {
      const stalledMs = replayOf(interruption, point)?.stalledMs ?? interruption.forMs;
      return sum + Math.max(0, stalledMs - (bound - usualMs));
    }, 0);
    const percent = (100 * missedMs) / spanMs;
    if (percent <= 100 - metric.percentile) return [];
    const why = `outages and stalls of the link hold up ${percent.toFixed(1)} % of the requests for longer`;
    return ofRequirement(text, "no", why);
  });
}
