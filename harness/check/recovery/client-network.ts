/** Finds the periods in which a host of the pair could have taken over, but not reached a client. */
import { eventsNamed } from "../../record/events.ts";
import type { Micros, RunEvent } from "../../record/types.ts";
import type { Gap } from "./gaps.ts";

/**
 * The host's alert shows that a cut took its last link to a switch. The alert is late, so the times
 * are the cut's.
 *
 * @param until the end of the measurement; a later heal is the harness's cleanup
 */
export function withoutClientNetwork(
  events: readonly RunEvent[],
  cuts: readonly Gap[],
  until: Micros,
): readonly Gap[] {
  const alerts = eventsNamed(events, "alert").filter(({ code }) => code === "nic-down");
  return alerts.flatMap(({ at }) => {
    const cut = cuts.findLast(({ from, to }) => from <= at && at <= to);
    if (cut === undefined) return [];
    return { from: cut.from, to: cut.to < until ? cut.to : Infinity };
  });
}
