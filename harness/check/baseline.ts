/** A system that served no probe before the first fault says nothing about that fault. */
import { eventsNamed } from "../record/events.ts";
import type { CheckResult, RunEvent } from "../record/types.ts";

/** Empty if the run had a baseline. */
export function checkBaseline(events: readonly RunEvent[]): readonly CheckResult[] {
  return eventsNamed(events, "no-baseline").map(({ why }) => {
    return { name: "baseline", verdict: "unknown", why: String(why) };
  });
}
