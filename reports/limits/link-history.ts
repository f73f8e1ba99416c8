/**
 * Describes the outages and stalls that a `--ping` file shows, and what each cost when it was
 * replayed on the test cluster.
 */
import type { Findings } from "./curves.ts";
import { type Interruption, type Measurement, type Replay, subjectOf } from "./sweep.ts";
import { describeTime } from "./units.ts";

/** More would bury the answer. `limits.json` has all of them. */
const LISTED_MAX = 3;

export function describeInterruption({ kind, forMs, when }: Interruption): string {
  return `${kind === "outage" ? "an outage" : "a stall"} of ${describeTime(forMs)} ${when}`;
}

/** A replay whose cut did not act counts as none. */
export function replayOf({ forMs }: Interruption, point: Measurement): Replay | undefined {
  return point.replays?.find((replay) => replay.forMs === forMs && replay.didNotAct !== true);
}

export function describeCost({ stalledMs, unprotectedMs }: Replay): string {
  const protection =
    unprotectedMs === 0 ? "protection held" : `protection ended for ${describeTime(unprotectedMs)}`;
  return `writes stalled for ${describeTime(stalledMs)}, and ${protection}`;
}

/** One sentence for each of the longest interruptions. */
export function describeInterruptions({ sweep }: Findings): readonly string[] {
  if (sweep.link === undefined) return [];
  const { interruptions, timeoutMs } = sweep.link;
  const replayed = sweep.measurements.filter(({ replays }) => replays !== undefined);
  const sentences = interruptions.slice(0, LISTED_MAX).map((interruption) => {
    const costs = replayed.flatMap((point) => {
      const replay = replayOf(interruption, point);
      return replay === undefined
        ? []
        : ` Replayed at ${subjectOf(point.level, sweep)}, ${describeCost(replay)}.`;
    });
    const relation = interruption.forMs >= timeoutMs ? "over" : "under";
    const timeout = `${relation} the failure timeout of ${describeTime(timeoutMs)}`;
    return `The link had ${describeInterruption(interruption)}, ${timeout}.${costs.join("") || " It was not replayed."}`;
  });
  const rest = interruptions.slice(LISTED_MAX);
  if (rest.length === 0) return sentences;
  const over = rest.filter(({ forMs }) => forMs >= timeoutMs).length;
  return [
    ...sentences,
    `It had ${rest.length} more, no longer than these; ${over} over the timeout.`,
  ];
}
