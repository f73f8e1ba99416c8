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

export interface LagMeter {
  /** Records that an event ran `lateUs` microseconds behind schedule. */
  observe(lateUs: number): void;
  /** Sends a final report and stops. */
  stop(): void;
}

const PERIOD_MS = 10;
const REPORT_EVERY_US = 100_000;

/**
 * Measures this process's own lag, which could otherwise be mistaken for guest downtime.
 * @param report receives the worst lag since the last report, every 100 ms or after a longer stall
 */
export function startLagMeter(now: () => Micros, report: (lagUs: number) => void): LagMeter {
  let tickedAt = now();
  let reportedAt = tickedAt;
  let worst = 0;
  const observe = (lateUs: number): void => {
    worst = Math.max(worst, lateUs);
  };
  const flush = (): void => {
    report(worst);
    worst = 0;
  };
  const timer = setInterval(() => {
    const at = now();
    observe(at - tickedAt - PERIOD_MS * 1_000);
    tickedAt = at;
    if (at - reportedAt < REPORT_EVERY_US) return;
    reportedAt = at;
    flush();
  }, PERIOD_MS);
  return {
    observe,
    stop() {
      clearInterval(timer);
      flush();
    },
  };
}
