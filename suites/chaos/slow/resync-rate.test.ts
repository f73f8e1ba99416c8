/**
 * A resync must use the link's bandwidth without stalling the VM's own writes or causing a
 * failover. The tests run in the simulator, on a virtual clock.
 */
import t, { type Test } from "tap";
import { eventsNamed } from "../../../harness/record/events.ts";
import type { PairRig } from "../../../harness/rig/rig.ts";
import { startSim } from "../../../harness/systems/pair/sim/start-sim.ts";
import { limitLinks, timeFullResync, twoSiteSpec } from "../../support/full-resync.ts";

async function startPair(t: Test, rttMs: number): Promise<PairRig> {
  const rig = await startSim(twoSiteSpec(rttMs, 1), { runDir: null, scenario: "resync-rate" });
  t.teardown(() => rig.teardown());
  return rig;
}

const UNDISTURBED = { failedWrites: 0, starts: 1 };

await t.test("a resync fills 200 Mbit/s at 20 ms; write latency stays below 2x", async (t) => {
  const rig = await startPair(t, 20);
  const found = await timeFullResync(rig, { megabytes: 16, link: { rateKBps: 25_000 } });
  t.has(found, UNDISTURBED);
  t.ok(found.megabytesPerSecond > 0.7 * 25, `${found.megabytesPerSecond} MB/s`);
  t.ok(found.resyncP99Ms < 2 * found.calmP99Ms, `${found.resyncP99Ms} against ${found.calmP99Ms}`);
});

await t.test("on a slow link a resync leaves room for the guest's writes", async (t) => {
  const rig = await startPair(t, 5);
  const found = await timeFullResync(rig, { megabytes: 3, link: { rateKBps: 2_500 } });
  t.has(found, UNDISTURBED);
  t.ok(found.resyncP99Ms < found.calmP99Ms + 40, `${found.resyncP99Ms} against ${found.calmP99Ms}`);
});

await t.test("packet loss slows a resync down, but ends no session", async (t) => {
  const rig = await startPair(t, 11);
  t.has(await timeFullResync(rig, { megabytes: 3, link: { lossPercent: 0.5 } }), UNDISTURBED);
});

await t.test("a slow disk at the target delays writes by a few flushes", async (t) => {
  const flushMs = 50;
  const rig = await startPair(t, 2);
  const onTargetStarted = async (): Promise<void> => {
    await rig.brokenDisks.set("b", { kind: "slow", ms: flushMs });
  };
  const found = await timeFullResync(rig, { megabytes: 6, onTargetStarted });
  t.has(found, UNDISTURBED);
  t.ok(found.resyncP99Ms < 5 * flushMs, `${found.resyncP99Ms} ms`);
});

await t.test("a link that shrinks under an open window causes no failover", async (t) => {
  const rig = await startPair(t, 11);
  const onTargetStarted = async (): Promise<void> => {
    const isCopying = (): boolean =>
      eventsNamed(rig.events(), "resync").some(({ state }) => state === "started");
    await rig.waitFor(isCopying, rig.now() + 10_000_000);
    await rig.until(rig.now() + 150_000);
    t.notOk(rig.isRedundant(), "the copy is under way");
    await limitLinks(rig, { rateKBps: 2_500 });
  };
  const link = { rateKBps: 125_000 };
  t.has(await timeFullResync(rig, { megabytes: 16, link, onTargetStarted }), UNDISTURBED);
  const boots = eventsNamed(rig.events(), "vm").filter(({ state }) => state === "ready");
  t.equal(boots.length, 1, "the VM booted once");
});
