/**
 * Hardware faults, such as clock jumps and drift, take effect on a simulated pair of hosts. A
 * fault's `proof()` reports when it did not (`hasBitten` is false).
 */
import t, { type Test } from "tap";
import { type Cluster, startCluster } from "../../../chaos/index.ts";
import { tourHardwareFaults } from "../faults/hardware-tour.ts";

const out = t.testdir();

async function start(t: Test): Promise<Cluster> {
  const cluster = await startCluster({ bed: "sim", seed: 1, out });
  t.teardown(() => cluster.close());
  return cluster;
}

await t.test("the pair survives each fault", async (t) => tourHardwareFaults(t, await start(t)));

await t.test("a clock fault takes effect only once its host runs", async (t) => {
  const cluster = await start(t);
  const down = await cluster.inject({ fault: "restart-host", on: "b" });
  const jump = await cluster.inject({ fault: "jump-clock", on: "b", byMs: "5s" });
  const drift = await cluster.inject({ fault: "drift-clock", on: "b", percent: -1 });
  await cluster.run(500);
  t.same([jump.proof().hasBitten, drift.proof().hasBitten], [false, false]);
  await down.heal();
  await cluster.run(550);
  t.equal(jump.proof().why, "b read its time of day 5000 ms ahead");
  t.equal(drift.proof().why, "b read its monotonic clock 10 ms behind");
});

await t.test("a clock far outside the rate bound breaks the lease rule", async (t) => {
  const cluster = await start(t);
  await cluster.load("short");
  await cluster.inject({ fault: "drift-clock", on: "active", percent: -50 });
  await cluster.run(500);
  t.ok(cluster.events().some(({ what }) => what === "violation"));
});

await t.test("faults that cannot change anything are refused or unproven", async (t) => {
  const cluster = await start(t);
  const inject = cluster.inject.bind(cluster);
  await t.rejects(inject({ fault: "jump-clock", on: "a", byMs: 0 }), /must not be 0/);
  await t.rejects(inject({ fault: "drift-clock", on: "a", percent: -100 }), /-90 to 300/);
  await t.rejects(inject({ fault: "crash-guest", on: "standby" }), /not running the VM/);
  const restored = await inject({ fault: "restore-quorum" });
  t.match(restored.proof(), { hasBitten: false, why: /has not changed/ });
});
