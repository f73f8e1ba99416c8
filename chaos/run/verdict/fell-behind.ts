/** Finds the signs in a history that a run lacked CPU time. `wasStarved` then asks who took it. */
import { eventsNamed } from "../../../harness/record/events.ts";
import type { HistoryLine, Micros, RunEvent } from "../../../harness/record/types.ts";
import type { Evidence } from "./evidence.ts";

/**
 * Whether the system or its clients could not keep up with the load, as happens without enough CPU
 * time. A system that stays down or replies with errors shows neither sign.
 */
export function fellBehind(evidence: Pick<Evidence, "lines" | "events" | "watchedTo">): boolean {
  const { lines, events, watchedTo } = evidence;
  return timedOutAgain(lines, events) || wereClientsStalled(lines, events, watchedTo ?? 0);
}

/** The clients' own timers were late for most of the time from the first fault until `to`. */
function wereClientsStalled(
  lines: readonly HistoryLine[],
  events: readonly RunEvent[],
  to: Micros,
): boolean {
  const from = eventsNamed(events, "fault")[0]?.at ?? to;
  let lateUs = 0;
  for (const line of lines)
    if (line.type === "lag" && line.at > from && line.at <= to) lateUs += line.lagUs;
  return to > from && lateUs > (to - from) / 2;
}

/** The system served the probe again after the last fault, and a later probe then timed out. */
function timedOutAgain(lines: readonly HistoryLine[], events: readonly RunEvent[]): boolean {
  const lastFaultAt = eventsNamed(events, "fault").at(-1)?.at ?? 0;
  const sentAt = new Map<number, number>();
  let servedAt = Number.POSITIVE_INFINITY;
  for (const line of lines) {
    if (line.type === "invoke") {
      if (line.role === "probe" && line.at > lastFaultAt) sentAt.set(line.op, line.at);
    } else if (line.type === "ok") {
      if (sentAt.has(line.op)) servedAt = Math.min(servedAt, line.at);
    } else if (
      line.type === "info" &&
      line.error === "TIMEOUT" &&
      (sentAt.get(line.op) ?? 0) > servedAt
    )
      return true;
  }
  return false;
}
