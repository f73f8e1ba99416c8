/** Random applications: cold or warm, with any number of outages. Times are in milliseconds. */
import fc from "fast-check";
import { longestGap, type Write } from "./figures.ts";

export const FAULT_AT_MS = 20_000;
export const TIMEOUT_MS = 30_000;

export const APPLICATIONS = fc.record({
  /** The latency until the fault. Above the probe's period, the writes overlap. */
  coldMs: fc.constantFrom<number>(2, 300, 2_500, 12_000),
  /** It stalls for this long while it warms up. */
  stallMs: fc.constantFrom<number>(0, 4_000),
  warmMs: fc.constantFrom<number>(2, 40, 350),
  outages: fc.array(
    fc.record({
      how: fc.constantFrom("refuses", "queues", "drops"),
      downMs: fc.integer({ min: 1_600, max: 13_000 }),
      upMs: fc.integer({ min: 2_500, max: 6_000 }),
    }),
    { minLength: 1, maxLength: 3 },
  ),
  /** The writes of one second after the first outage take this much longer than those around them. */
  hangMs: fc.constantFrom<number>(0, 0, 6_000, 25_000),
  recovers: fc.constantFrom(true, true, true, false),
});

export type Application = typeof APPLICATIONS extends fc.Arbitrary<infer Value> ? Value : never;

/** By then every write has ended. One that does not recover refuses all writes in its last 3 s. */
export function endOf({ outages, hangMs, recovers }: Application): number {
  const timeoutMs = recovers && outages.some(({ how }) => how === "drops") ? TIMEOUT_MS : 0;
  const afterMs = hangMs + timeoutMs + 3_000;
  return outages.reduce((at, { downMs, upMs }) => at + downMs + upMs, FAULT_AT_MS + afterMs);
}

export function replyTo(
  sentAt: number,
  { coldMs, stallMs, warmMs, outages, hangMs, recovers }: Application,
): { readonly type: "ok" | "fail" | "info"; readonly at: number } {
  const due = sentAt + (sentAt < FAULT_AT_MS ? coldMs : warmMs);
  const at = due > 13_000 ? Math.max(due, 13_000 + stallMs) : due;
  const hangsFrom = FAULT_AT_MS + (outages[0]?.downMs ?? 0) + 900;
  if (hangMs > 0 && sentAt >= hangsFrom && sentAt < hangsFrom + 1_000)
    return { type: "ok", at: at + hangMs };
  let from = FAULT_AT_MS;
  for (const { how, downMs, upMs } of outages) {
    if (at >= from && sentAt < from + downMs) {
      if (how === "refuses") return { type: "fail", at: Math.max(from, sentAt + 1) };
      if (how === "drops") return { type: "info", at: sentAt + TIMEOUT_MS };
      return { type: "ok", at: from + downMs + warmMs };
    }
    from += downMs + upMs;
  }
  return { type: recovers || at < from + hangMs ? "ok" : "fail", at };
}

/**
 * The true downtime until `untilMs`: the longest gap, the hang, or an outage that queues or drops
 * writes. The latter lasts until the last of them times out, and timeouts that overlap are one wait.
 */
export function downtimeMsOf(
  application: Application,
  writes: readonly Write[],
  untilMs: number,
): number {
  const waits = [application.hangMs];
  let outageAt = FAULT_AT_MS;
  let waitingSince = outageAt;
  let waitingUntil = 0;
  for (const { how, downMs, upMs } of application.outages) {
    if (how === "queues") waits.push(downMs);
    if (how === "drops") {
      if (outageAt > waitingUntil) waitingSince = outageAt;
      waitingUntil = Math.min(outageAt + downMs + TIMEOUT_MS, untilMs);
      waits.push(waitingUntil - waitingSince);
    }
    outageAt += downMs + upMs;
  }
  return Math.max(longestGap(writes, 1_000 * FAULT_AT_MS, 1_000 * untilMs) / 1_000, ...waits);
}
