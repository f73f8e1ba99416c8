/**
 * At the end of a run the harness reads every key back. A replica may lag, so missing keys are read
 * again before they count as lost. The clock is simulated.
 */
import t from "tap";
import type { Clock } from "../../../../../harness/rig/connection.ts";
import { readFromReplicas } from "../../../../../harness/workload/read-back/read-back.ts";

/** The reads, as `milliseconds:keys`, of a replica on which each key appears at its time. */
async function readsOf(appearsAtMs: Readonly<Record<string, number>>, redundantAtMs = 0) {
  let ms = 0;
  const clock: Clock = {
    isReal: false,
    now: () => ms * 1_000,
    after: () => undefined,
    async until(condition, deadline) {
      while (!condition() && ms * 1_000 < deadline) ms += 1;
      return condition();
    },
  };
  const reads: string[] = [];
  const missing = new Set(Object.keys(appearsAtMs));
  const replicas = {
    lagMs: 100,
    isRedundant: () => ms >= redundantAtMs,
    missingKeys: async () => new Set(missing),
  };
  await readFromReplicas(clock, replicas, {
    isClosed: () => false,
    async read(keys = new Set(missing)) {
      reads.push(`${ms}:${[...keys].join("")}`);
      for (const key of keys) if ((appearsAtMs[key] ?? 0) <= ms) missing.delete(key);
    },
  });
  return reads;
}

await t.test("the read-back waits for redundancy, but not for ever", async (t) => {
  t.same(await readsOf({ a: 0, b: 40 }, 40), ["40:ab"]);
  t.same(await readsOf({ a: 0 }, Infinity), ["100:a"]);
});

await t.test("missing keys are read again while some of them appear", async (t) => {
  t.same(await readsOf({ a: 0, b: 50, c: 150 }), ["0:abc", "100:bc", "200:c"]);
  t.same(await readsOf({ a: 0, b: Infinity }), ["0:ab", "100:b"]);
});
