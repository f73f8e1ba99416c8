/**
 * Tests `readBack`, which reads the written keys at the end of a run to check their durability. It
 * continues past its deadline for as long as the system replies. The clock is virtual.
 */
import t from "tap";
import { createClock } from "../../../harness/bed/sim/clock.ts";
import type { Clock, Ending, SystemSession } from "../../../harness/rig/connection.ts";
import { createRecorder } from "../../../harness/workload/history/recorder.ts";
import { Bulk } from "../../../harness/workload/pacing/bulk.ts";
import { readBack } from "../../../harness/workload/read-back/read-back.ts";

/** Reads 100 keys with a deadline of 5 s, at 0.1 s a read, and counts the outcomes. */
async function outcomes(reply: Ending, connectError?: string, errors = new Set<string>()) {
  const time = createClock({ below: () => 0 });
  const clock: Clock = {
    ...time,
    isReal: false,
    async until(condition, deadline) {
      while (!condition() && (time.next() ?? Infinity) <= deadline) time.step();
      if (!condition()) time.moveTo(deadline);
      return condition();
    },
  };
  const recorder = createRecorder(
    (line) => line.type === "fail" && errors.add(line.error),
    clock.now,
  );
  const session: SystemSession = {
    connectError,
    isOpen: () => connectError === undefined,
    invoke: (_method, _args, done) => clock.after(100_000, () => done(reply)),
    close: () => undefined,
  };
  const pace = { connections: 1, window: 1, retryMs: 1 };
  const bulk = new Bulk(clock, [{ recorder, dial: () => session }], pace);
  const choices = Array.from({ length: 100 }, (_, index) => {
    return { f: "read", key: `k${index}`, value: null, role: "readback" } as const;
  });
  const by = { deadline: 5_000_000, patienceUs: 5_000_000, isClosed: () => false };
  await readBack(clock, [{ bulk, choices, recorder }], by);
  return recorder.counts();
}

await t.test("the read-back continues for as long as the system replies", async (t) => {
  t.same(await outcomes({ kind: "ok", value: null }), { ok: 100, fail: 0, info: 0 });
  const silent = await outcomes({ kind: "info", error: "TIMEOUT" });
  t.same(silent, { ok: 0, fail: 99, info: 49 }, "keys that were never read count as failed");
});

await t.test("reads that found no connection record why it failed", async (t) => {
  const errors = new Set<string>();
  await outcomes({ kind: "ok", value: null }, "stream not found", errors);
  t.same([...errors], ["NOT_CONNECTED: stream not found"]);
});
