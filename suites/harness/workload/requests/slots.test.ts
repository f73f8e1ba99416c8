/** An application that serves fewer requests at once than a fresh copy has lost capacity. */
import t from "tap";
import { compareSlots } from "../../../../harness/workload/requests/read-back/slots.ts";
import type { Reader } from "../../../../harness/workload/requests/sending/reader.ts";

/** A pool on a clock that moves only in pauses. It refuses what exceeds its size at that time. */
function pool(sizeAt: (ms: number) => number, status = 503): Reader {
  let nowMs = 0;
  let taken = 0;
  const write = async (): Promise<object> => {
    if (taken >= sizeAt(nowMs))
      return { reply: { status }, failure: { kind: "fail", error: `status ${status}` } };
    taken += 1;
    await new Promise(setImmediate);
    taken -= 1;
    return { reply: { status: 200 }, failure: null };
  };
  const pause = async (ms: number): Promise<void> => {
    nowMs += ms;
  };
  const application = { file: { reads: [] }, write, setUp: async () => null };
  return { application, now: () => nowMs, pause, isClosed: () => false } as unknown as Reader;
}

/** @param copies the size of each fresh copy. Default 10 */
function compare(tested: Reader, ...copies: number[]) {
  return compareSlots(tested, {
    clients: 100,
    drainMs: 70_000,
    readyMs: 0,
    withCopy: (use) => {
      const size = copies.shift() ?? 10;
      return use(pool(() => size));
    },
    onProgress: () => undefined,
  });
}

await t.test("one slot that is gone for good is found", async (t) => {
  t.same(await compare(pool(() => 9)), { slots: 9, fresh: 10, waitedMs: 70_000 });
  t.match(
    await compare(
      pool(() => 9),
      1_000,
      1_000,
    ),
    { slots: 9, fresh: 32 },
  );
});

await t.test(
  "a correct pool has lost nothing, even if a timeout must free its slots",
  async (t) => {
    t.same(await compare(pool(() => 10)), { slots: 10, fresh: 10, waitedMs: 0 });
    t.match(
      await compare(
        pool(() => 10),
        14,
      ),
      { slots: 10, fresh: 10 },
      "one copy had luck",
    );
    t.match(await compare(pool((ms) => (ms < 60_000 ? 7 : 10))), { slots: 10, fresh: 10 });
  },
);

await t.test("nothing is compared without a countable limit", async (t) => {
  t.equal(await compare(pool(() => 1_000)), null, "it refuses nothing");
  t.equal(await compare(pool(() => 0)), null, "it is down");
  t.equal(await compare(pool(() => 5, 429)), null, "a rate limit");
});
