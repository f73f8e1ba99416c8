/** Measures the client process's own event-loop lag, which could be mistaken for downtime. */

import type { Micros } from "../../record/types.ts";

export interface LagMeter {
  /** Records that an event ran `lateUs` microseconds behind schedule. */
  observe(lateUs: number): void;
  /** Sends a final report and stops. */
  stop(): void;
}

const PERIOD_MS = 10;
const REPORT_EVERY_US = 100_000;

/**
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
