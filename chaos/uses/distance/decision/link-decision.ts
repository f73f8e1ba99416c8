/**
 * Decides whether the events in a `--ping` file change the answer. These are the link's outages
 * (consecutive lost pings), its stalls (very late replies) and its worst stretch (the sustained
 * period with the most delay and loss).
 */
import type { Judgement } from "../../../../reports/limits/curves.ts";
import {
  describeCost,
  describeInterruption,
  replayOf,
} from "../../../../reports/limits/link-history.ts";
import type { Objective } from "../../../../reports/limits/objective.ts";
import type { Basis, LinkHistory, Measurement, Sweep } from "../../../../reports/limits/sweep.ts";
import { describeTime } from "../../../../reports/limits/units.ts";
import { decide, ofRequirement, REQUIREMENTS, undecided } from "./decision.ts";
import { figureOf } from "./estimate.ts";
import { adviceForOutage } from "./outage-advice.ts";

/**
 * The objectives that apply during the worst stretch. A stretch lasts minutes, so it changes
 * neither the downtime after a site loss nor a resync that takes hours.
 */
export function objectivesOfStretch(objectives: readonly Objective[]): readonly Objective[] {
  return objectives.filter(({ metric }) => metric.kind !== "downtime" && metric.kind !== "resync");
}

/** Checks the measurement that reproduced the worst stretch. Empty if the link has none. */
export function judgeStretch(
  sweep: Sweep,
  asked: Measurement,
  objectives: readonly Objective[],
): readonly Judgement[] {
  const stretch = sweep.link?.stretch;
  if (stretch === undefined) return [];
  const point = sweep.stretchMeasurements?.find((measured) => measured.level === asked.level);
  if (point === undefined)
    return [undecided("the link's worst stretch", "time", asked, sweep.basis)];
  return [{ ...decide(point, objectivesOfStretch(objectives), sweep.basis), during: stretch.when }];
}

/**
 * Whether an outage or stall would cause a false failover. Empty if none comes near the failure
 * timeout.
 */
export function judgeInterruptions(
  { interruptions, timeoutMs }: LinkHistory,
  point: Measurement,
): readonly Judgement[] {
  const longestMs = Math.max(0, ...interruptions.map(({ atMostMs }) => atMostMs));
  const advice = adviceForOutage(longestMs);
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
    const why = `${event}, which may outlast the failure timeout of ${describeTime(timeoutMs)}`;
    return { ...ofRequirement(REQUIREMENTS.stability, "undecided", why), remedy: advice };
  });
}

/**
 * Requests wait while the link is down. A latency objective fails if that affects a larger share of
 * the pinged time than its percentile allows.
 */
export function judgeWaits(
  { interruptions, spanMs }: LinkHistory,
  point: Measurement,
  objectives: readonly Objective[],
  basis: Basis | undefined,
): readonly Judgement[] {
  return objectives.flatMap(({ metric, bound, text }) => {
    // At Level 2 a read does not cross the link.
    if (!("percentile" in metric) || (metric.kind === "read" && point.level === 2)) return [];
    const usualMs = figureOf({ ...metric, percentile: 50 }, point, basis)?.value ?? bound;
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
