/** Late timers give a warning only where they could change a figure. */
import t from "tap";
import { overloadIn } from "../../../../harness/check/recovery/overload.ts";
import type { HistoryLine, Recovery } from "../../../../harness/record/types.ts";

function warningOf(lagsMs: readonly number[], downtimeMs: number, latencyMs: number) {
  const lines = lagsMs.map((ms, at): HistoryLine => ({ type: "lag", at, lagUs: 1_000 * ms }));
  const before = {
    n: 9,
    p50: latencyMs,
    p95: null,
    p99: null,
    max: null,
    unanswered: 0,
    failed: 0,
  };
  const recovery: Recovery = {
    ...{
      fault: "kill-host",
      target: "a",
      redundantMs: null,
      redundancyLosses: null,
      otherGaps: [],
    },
    ...{ interruptionMs: downtimeMs, measuredMs: downtimeMs, resolutionMs: Math.max(...lagsMs) },
    stages: { detectMs: null, arbitrateMs: null, startMs: null, serveMs: null },
    writeLatencyMs: { before, during: before, after: before },
  };
  return overloadIn(lines, [recovery], null);
}

await t.test("one late timer counts against the downtime that it fell into", async (t) => {
  const lags = [...Array<number>(20).fill(1), 28];
  t.equal(warningOf(lags, 1_950, 2), null);
  t.match(warningOf(lags, 200, 2), "up to 28 ms late");
});

await t.test("timers that are often late count against the latency", async (t) => {
  t.equal(warningOf([12, 12, 12], 1_950, 300), null);
  t.match(warningOf([12, 12, 12], 1_950, 20), "p90 12 ms");
});
