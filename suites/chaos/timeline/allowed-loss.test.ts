/** With `@allow loss`, the first fault waits, and the verdict does not depend on this machine's write-back. */
import { join } from "node:path";
import t from "tap";
import { type BaselineRun, takeBaseline } from "../../../chaos/run/steps/baseline.ts";
import { virtualClock } from "./model-application.ts";

/** The seconds at which the guest was written back, and at which the fault phase began. */
async function timesWith(folder: string, name: string) {
  const clock = virtualClock();
  const seconds = (): number => clock.now() / 1_000_000;
  const writeBacks: number[] = [];
  const run = {
    rig: { now: () => clock.now(), waitFor: clock.until.bind(clock) },
    load: { spec: { workload: join(folder, name), warmUpMs: 0, calmMs: 2_000 } },
    workload: { phase: async () => undefined, warmUpWithinMs: 1_000 },
    onProgress: () => undefined,
    writeBack: async () => void writeBacks.push(seconds()),
  };
  await takeBaseline(run as unknown as BaselineRun, 0);
  return { writeBacks, faultAt: seconds() };
}

const fileWith = (line: string): string =>
  `### write\n${line}\nPUT http://cluster/{{id}}\n### read\nGET http://cluster/{{id}}\n`;

await t.test("only what Linux persists by default is written back during the wait", async (t) => {
  const folder = t.testdir({
    "none.http": fileWith("#"),
    "short.http": fileWith("# @allow loss 35s"),
    "long.http": fileWith("# @allow loss 40s"),
  });
  t.same(await timesWith(folder, "none.http"), { writeBacks: [0], faultAt: 2 });
  t.same(await timesWith(folder, "short.http"), { writeBacks: [0], faultAt: 37 });
  t.same(await timesWith(folder, "long.http"), { writeBacks: [0, 40], faultAt: 42 });
});
