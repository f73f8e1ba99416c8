/** The figures of a suite's own calls, and the gates on them. */
import t from "tap";
import { checkOwnCalls, evaluateGates } from "../../../chaos/run/verdict/gates.ts";
import { ownCallFigures, type TimedCall } from "../../../harness/check/recovery/own-calls.ts";
import type { OwnCalls } from "../../../harness/record/own-calls.ts";
import type { Gates, RunEvent } from "../../../harness/record/types.ts";
import { entry } from "../uses/ci/entries.ts";

const FAULT = {
  at: 1e6,
  atInjectUs: 1e6,
  source: "harness",
  what: "fault",
  state: "injected",
  fault: "kill-host",
  target: "a",
} as const;

/** @param calls such as `990-1200 ok`, in milliseconds. The fault comes at 1,000. */
function figuresOf(calls: string, ...events: RunEvent[]): OwnCalls {
  const timed = calls.split(", ").map((call): TimedCall => {
    const [from, to, end] = call.split(/[- ]/);
    return { from: 1_000 * Number(from), to: 1_000 * Number(to), end: end as TimedCall["end"] };
  });
  return ownCallFigures(timed, [FAULT, ...events]);
}

function gateOn(calls: string, gates: Gates): string | undefined {
  return evaluateGates(entry(100, { ownCalls: figuresOf(calls) }).verdict, gates)[0]?.verdict;
}

for (const [name, calls, atLeast, atMost, verdict] of [
  ["one slow call", "990-2190 ok", 1_200, 1_200, "fail"],
  ["an idle client", "1000-1010 ok, 9000-9005 ok", 10, 10, "pass"],
  ["a slow call before the fault", "0-900 ok, 1000-1010 ok", 10, 10, "pass"],
  ["retries", "1000-1300 failed, 1310-1600 failed, 1610-1700 ok", 690, 700, "fail"],
  ["a pause after an error", "1000-1010 failed, 5000-5010 ok", 20, 4_010, "unknown"],
  ["overlapping calls", "1000-1400 failed, 1300-1700 ok, 1600-1710 ok", 700, 700, "fail"],
  ["one call hangs beside others", "1000-3000 unanswered, 2900-2910 ok", 2_000, null, "fail"],
  ["no success at the end", "1000-1010 failed", 10, null, "unknown"],
] as const) {
  await t.test(name, async (t) => {
    t.same(figuresOf(calls).longestGapMs, { atLeast, atMost });
    t.equal(gateOn(calls, { maxDowntimeMs: 500 }), verdict);
  });
}

await t.test("an audit's pause is no gap, and errors lower the availability", async (t) => {
  const pause = { at: 3e6, source: "harness", what: "audit-pause", fromAtUs: 2e6 } as const;
  t.same(figuresOf("1990-3010 ok", pause).longestGapMs, { atLeast: 20, atMost: 20 });
  const half = "1000-1010 failed, 1020-1030 ok";
  t.equal(gateOn(half, { minAvailability: 0.5 }), "pass");
  t.equal(gateOn(half, { minAvailability: 0.6 }), "fail");
  t.equal(gateOn(half, { maxWriteLatencyMs: 5 }), "fail");
});

const SECOND_FAULT = { ...FAULT, at: 5e6, atInjectUs: 5e6, target: "b" } as const;

for (const [name, calls, missed, ...events] of [
  ["no call after the fault", "0-10 ok", "kill-host of a"],
  ["a last call that the fault did not reach", "0-10 ok, 995-1003 ok", "kill-host of a"],
  ["no call after the second fault", "1000-1010 ok", "kill-host of b", SECOND_FAULT],
  ["a last call that waited for the failover", "0-10 ok, 995-1200 ok", null],
  ["one call after both faults", "0-10 ok, 5000-5010 ok", null, SECOND_FAULT],
] as const) {
  await t.test(name, async (t) => {
    const ownCalls = figuresOf(calls, ...events);
    const { verdict } = entry(100, { ownCalls });
    const gates = evaluateGates(verdict, { maxDowntimeMs: 500, minAvailability: 0.5 });
    const wanted = missed === null ? "pass" : "unknown";
    t.match(gates, [{ verdict: wanted }, { verdict: wanted }]);
    const checks = checkOwnCalls(verdict);
    if (missed === null) t.same(checks, []);
    else t.match(checks, [{ verdict: "unknown", why: `from ${missed} on` }]);
  });
}

await t.test("a gap that was too long fails, although the client stopped after it", async (t) => {
  const { verdict } = entry(100, { ownCalls: figuresOf("1000-2000 ok", SECOND_FAULT) });
  t.match(evaluateGates(verdict, { maxDowntimeMs: 500 }), [{ verdict: "fail" }]);
});
