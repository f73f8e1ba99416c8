/** Asks `faultline limits` about disks that flush about as slowly as the policy `slowDiskMs` allows. */
import t from "tap";
import { sampled } from "../../../../support/size.ts";
import { ask } from "./support.ts";

const FLAGS = "--points 2 --samples 100 --objective writep90<1s";
const ALIKE = [
  [3, 80, 3],
  [2, 100, 3],
  [2, 120, 0.1],
  [3, 100, 3],
  [3, 150, 3],
  [2, 150, 3],
] as const;

for (const [level, flushMs, rttMs] of sampled(ALIKE, 3)) {
  await t.test(`at Level ${level}, two disks of ${flushMs} ms cost a round trip`, async (t) => {
    const flags = `${FLAGS} --level ${level} --rtt ${rttMs}ms --flush ${flushMs}ms`;
    const { curve, point, reasons } = await ask(t.testdir({}), flags);
    t.has(curve, { level, decision: { answer: "yes" }, cost: { addedMs: rttMs } }, { reasons });
    t.has(point, { falseFailovers: 0, incomplete: null, lostWrites: 0 }, "the lost site rejoins");
  });
}

await t.test("a no names the policy that drops the much slower disk", async (t) => {
  const flags = `${FLAGS} --rtt 3ms --flush a=1ms,b=120ms`;
  const { curve, warnings } = await ask(t.testdir({}), flags);
  t.match(curve?.decision, { answer: "no", cause: /policy slowDiskMs/ });
  t.equal(curve?.cost, undefined, "unmirrored writes say nothing about the distance");
  t.notMatch(warnings.join(" "), "--failure-timeout");
});
