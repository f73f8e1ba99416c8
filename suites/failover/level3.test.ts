/** Level 3: both hosts execute the VM in lockstep, so it survives a failure without a reboot. */
import t from "tap";
import { assertGates } from "../../chaos/index.ts";
import { boots, serving, startLoaded } from "./cluster.ts";

for (const [on, survivor] of [
  ["active", "b"],
  ["standby", "a"],
] as const) {
  await t.test(`clients stay connected when the ${on} host crashes`, async (t) => {
    const cluster = await startLoaded(t, { name: `level3/crash-${on}`, level: 3 });
    const crash = await cluster.inject({ fault: "restart-host", on });
    await cluster.waitFor("served");
    t.same(serving(cluster), [survivor]);

    await crash.heal();
    const result = await cluster.finish();
    t.equal(boots(cluster), 1);
    t.equal(result.operations.info, 0, "every operation got its reply");
    assertGates(result, { maxDowntimeMs: 500, maxRedundancyMs: 10_000 });
  });
}

await t.test("a live migration moves the VM without a reboot", async (t) => {
  const cluster = await startLoaded(t, { name: "level3/migrate", level: 3 });
  await cluster.operate({ operator: "migrate", on: "active" });
  await cluster.waitFor(() => serving(cluster).includes("b"));

  const result = await cluster.finish();
  t.equal(boots(cluster), 1);
  t.equal(result.operations.info, 0, "every operation got its reply");
  t.equal(result.verdict, "pass", result.folder);
});
