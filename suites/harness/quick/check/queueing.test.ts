/** Latencies at a fixed rate show whether a queue grows. */
import t from "tap";
import { hasQueueChanged, isQueueGrowing } from "../../../../harness/check/clients/queueing.ts";

const growsIn10s = (latencyOf: (index: number) => number): boolean =>
  isQueueGrowing(
    Array.from({ length: 100 }, (_, index) => latencyOf(index)),
    10_000,
  );

await t.test("many samples show a slow rise, and ignore a stall", async (t) => {
  t.ok(growsIn10s((index) => 5 + index / 5));
  t.notOk(
    growsIn10s(() => 400),
    "a distant server",
  );
  t.notOk(
    growsIn10s((index) => 400 + index / 5),
    "a rise that is small beside the latency",
  );
  t.notOk(
    growsIn10s((index) => (index > 95 ? 5_000 : 5)),
    "a stall at the end",
  );
  t.notOk(
    growsIn10s((index) => 5_000 - 40 * index),
    "a queue that drains",
  );
  t.notOk(isQueueGrowing([], 0));
});

await t.test("two samples show only a change beyond noise", async (t) => {
  t.ok(hasQueueChanged(5_000, 300_000, 1e6));
  t.ok(hasQueueChanged(300_000, 5_000, 1e6));
  t.notOk(hasQueueChanged(5_000, 60_000, 1e5));
  t.notOk(hasQueueChanged(5_000, 300_000, 1e7));
});
