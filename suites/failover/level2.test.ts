/**
 * Level 2: the disk is mirrored, and the standby boots the VM after a failure. `assertGates` also
 * requires every check to pass: linearizable history, no lost write, no undetected divergence.
 */
import t from "tap";
import { assertGates } from "../../chaos/index.ts";
import { boots, serving, startLoaded } from "./cluster.ts";

for (const fault of ["restart-host", "pause-host", "isolate-host"] as const) {
  await t.test(`after ${fault} of the active host, the standby boots the VM`, async (t) => {
    const cluster = await startLoaded(t, { name: `level2/${fault}` });
    const failure = await cluster.inject({ fault, on: "active" });
    await cluster.waitFor(() => serving(cluster).includes("b"));
    t.equal(boots(cluster), 2);

    await failure.heal();
    const result = await cluster.finish();
    t.equal(result.lost.acknowledged, 0);
    assertGates(result, { maxDowntimeMs: 3_000, maxRedundancyMs: 10_000 });
  });
}

await t.test("a resynced host has the writes that it missed", async (t) => {
  const cluster = await startLoaded(t, { name: "level2/resync" });
  const outage = await cluster.inject({ fault: "restart-host", on: "standby" });
  await cluster.run("1s");
  t.same(serving(cluster), ["a"]);
  await outage.heal();
  await cluster.waitFor("redundant");
  t.equal((await cluster.audit()).verdict, "pass");

  await cluster.inject({ fault: "kill-host", on: "a" });
  const result = await cluster.finish("served");
  t.equal(result.lost.acknowledged, 0);
  assertGates(result, { maxDowntimeMs: 2_000 });
});
