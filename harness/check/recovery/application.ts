/** The figures of a fault that exist only where requests went through a user's application. */
import { eventsNamed } from "../../record/events.ts";
import type { FailedReplies, HistoryLine, Micros, Recovery, RunEvent } from "../../record/types.ts";
import { failuresIn } from "../clients/failures.ts";
import { phaseStart } from "../shared/operations.ts";
import { commonestFirst } from "../shared/stats.ts";
import { byTime } from "./gaps.ts";

type Figures = Pick<Recovery, "applicationWaitMs" | "replies">;

/** Its result gives the figures of one fault, which last until the next. */
export function applicationMeter(
  lines: readonly HistoryLine[],
  events: readonly RunEvent[],
): (entry: Recovery, from: Micros, to: Micros) => Figures {
  if (!eventsNamed(events, "application").some(({ site }) => site != null)) return () => ({});
  const failures = failuresIn(lines);
  const healthyUntil = phaseStart(lines, "fault") ?? 0;
  // An ended login has a warning of its own.
  const explained = failures.filter(({ at, isLoggedOut }) => at < healthyUntil || isLoggedOut);
  const usual = new Set(explained.map(({ label }) => label));
  const during = byTime(failures, ({ at }) => at);
  return ({ stages }, from, to) => {
    const labels = during(from, to).flatMap(({ at, label }) => (at < to ? label : []));
    const replies = commonestFirst(labels).map(([status, count]): FailedReplies => {
      const isMisleading = /^4\d\d$/.test(status) && !usual.has(status);
      return { status, count, ...(isMisleading && { isMisleading }) };
    });
    return { applicationWaitMs: stages.serveMs, replies };
  };
}
