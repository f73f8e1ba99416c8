/** Computes what checkpoints cost a VM image at Level 3, from its hosts' `checkpoints` events. */
import { eventsNamed } from "../../record/events.ts";
import type { RunEvent } from "../../record/types.ts";

/** Each figure is null if the run ended before it was reported. */
export interface CheckpointCost {
  /** Means over the checkpoints before the first fault or operator command. */
  readonly checkpointPauseMs: number | null;
  readonly checkpointBytes: number | null;
  /** The most that the guest's clock was behind in any boot, counted from when it began to serve. */
  readonly guestClockLagMs: number | null;
}

export function checkpointCost(events: readonly RunEvent[]): CheckpointCost {
  const firstStep = events.find(({ what }) => what === "fault" || what === "operator");
  const until = firstStep?.at ?? Number.POSITIVE_INFINITY;
  const total = { count: 0, pauseUs: 0, bytes: 0 };
  let guestClockLagMs: number | null = null;
  for (const event of eventsNamed(events, "checkpoints")) {
    guestClockLagMs = Math.max(guestClockLagMs ?? 0, Number(event.clockBehindMs));
    if (event.at > until) continue;
    total.count += Number(event.count);
    total.pauseUs += Number(event.pauseUs);
    total.bytes += Number(event.bytes);
  }
  const { count, pauseUs, bytes } = total;
  return {
    checkpointPauseMs: count === 0 ? null : Math.round(pauseUs / count) / 1_000,
    checkpointBytes: count === 0 ? null : Math.round(bytes / count),
    guestClockLagMs,
  };
}
