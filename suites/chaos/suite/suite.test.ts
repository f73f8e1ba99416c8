/**
 * Goal: a suite of one's own gets what a scenario gets: faults that end after their time, images of disks, a verdict.
 * Method: simulated clusters, and one of real processes, by the interface for own suites.
 */
import t from "tap";
import { startCluster } from "../../../chaos/index.ts";

for (const fault of [
  { fault: "restart-host", on: "active", forMs: 500 },
  { fault: "cut-power", first: "active", forMs: 500, secondAfterMs: 300 },
  { fault: "pause-host", on: "active", forMs: 500 },
] as const) {
  await t.test(`${fault.fault} of a suite ends after its time`, async (t) => {
    const out = t.testdir({});
    const cluster = await startCluster({ name: "suite/span", bed: "sim", seed: 7, out });
    await cluster.load("short");
    await cluster.inject(fault);
    await cluster.run(1_500);
    t.ok(
      cluster.hosts().every(({ alive }) => alive),
      "both hosts live again",
    );
    await cluster.waitFor("redundant");
    await cluster.close();
  });
}

await t.test("an old disk of a suite is the one that the cluster began with", async (t) => {
  const cluster = await startCluster({
    name: "suite/image",
    bed: "sim",
    seed: 7,
    out: t.testdir(),
  });
  await cluster.load("short");
  const fault = await cluster.inject({ fault: "old-disk", on: "standby" });
  t.match(fault.proof(), { hasBitten: true });
  await fault.heal();
  await cluster.close();
});

await t.test("a cluster without load has a verdict, too", async (t) => {
  const cluster = await startCluster({ name: "suite/idle", seed: 7, out: t.testdir() });
  const { checks, verdict, broken } = await cluster.finish();
  t.equal(broken, null);
  t.equal(verdict, "unknown", "nothing was written that could be judged");
  t.notOk(checks.some((check) => check.verdict === "fail"));
});

await t.test("a name that no record takes is refused before anything is started", async (t) => {
  const started = startCluster({ name: "My suite: host loss", bed: "sim", out: t.testdir() });
  await t.rejects(started, { code: "BAD_SCENARIO", message: /My suite: host loss/ });
});
