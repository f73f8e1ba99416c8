/** The clock that clients use in real runs. The simulator supplies a virtual one instead. */
import type { Micros } from "../record/types.ts";
import type { Clock } from "../rig/connection.ts";

const POLL_MS = 2;

/** Its timers do not keep the process alive, but a pending `until` does. */
export function realClock(now: () => Micros): Clock {
  return {
    isReal: true,
    now,
    // Rounded up: a timer that fires too early would only have to be set again.
    after: (span, act) => void setTimeout(act, Math.ceil(span / 1_000)).unref(),
    async until(condition, deadline) {
      while (!condition()) {
        if (now() >= deadline) return false;
        await new Promise((resolve) => setTimeout(resolve, POLL_MS));
      }
      return true;
    },
  };
}
