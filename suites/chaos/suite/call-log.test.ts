/** Which results of `measure` count as a success, and how they appear on the timeline. */
import t from "tap";
import { CallLog } from "../../../chaos/run/suite/call-log.ts";
import { callPeriods } from "../../../harness/check/recovery/own-calls.ts";

await t.test("a 5xx response fails and is returned, unless the caller decides", async (t) => {
  const log = new CallLog();
  const unavailable = new Response(null, { status: 503 });
  t.equal(await log.measure(() => unavailable), unavailable);
  t.equal(await log.measure(() => 0, { isSuccess: async (rows) => rows > 0 }), 0);
  await log.measure(() => unavailable, { isSuccess: () => true });
  await log.measure(() => new Response(null, { status: 404 }));
  await log.measure(() => ({ status: 500 }));
  const recordCalls = t.captureFn(async (..._figures: unknown[]) => undefined);
  await log.end({ now: () => 1e9, events: () => [], recordCalls });
  t.match(recordCalls.args()[0]?.[0], {
    ok: 3,
    failed: 2,
    errors: [{ message: "HTTP 503" }, { message: "isSuccess" }],
  });
});

await t.test("a failure shows among successes, and a pause is no wait", async (t) => {
  const periods = callPeriods([
    { from: 0, to: 5, end: "failed" },
    { from: 0, to: 6, end: "ok" },
    { from: 1_000, to: 1_999, end: "ok" },
  ]);
  t.same(periods, [
    { from: 0, to: 10, state: "failed" },
    { from: 1_000, to: 1_990, state: "waiting" },
    { from: 1_990, to: 2_000, state: "ok" },
  ]);
});
