/**
 * Tests `calibrate`, which finds the proxy delay that gives a link a wanted round trip. The proxy
 * adds an overhead of its own, which the fake link models as `excessMs`.
 */
import t from "tap";
import { calibrate } from "../../../harness/bed/proxy/calibrate.ts";

async function delayFor(wantedMs: number, excessMs: readonly number[]): Promise<number> {
  let delayMs = Math.round(wantedMs);
  const link = {
    async set(ms: number) {
      delayMs = ms;
    },
    measure: async () => excessMs.map((excess) => delayMs + excess),
  };
  await calibrate(link, wantedMs, delayMs);
  return delayMs;
}

await t.test("the proxy's overhead is subtracted from the delay", async (t) => {
  t.equal(await delayFor(3.549, [1.2, 1.3, 1.4]), 2);
  t.equal(await delayFor(20, [0.1, 0.2, 0.2]), 20);
  t.equal(await delayFor(0.5, [1.2, 1.3, 1.4]), 0);
});

await t.test("a busy machine hardly shortens the link", async (t) => {
  t.equal(await delayFor(10, [0.6, 9, 30]), 9);
  t.equal(await delayFor(10, [20, 30, 40]), 8);
});
