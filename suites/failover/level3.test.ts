/**
 * Failover at protection Level 3: both hosts execute the VM in lockstep, so it survives a failure
 * without a reboot.
 */
import { assertResynced, bootsSince, failover, finish, serving, takeoverFrom } from "./cluster.ts";

for (const [name, fault, on, maxDowntimeMs] of [
  ["crash", "restart-host", "active", 30],
  ["hang", "pause-host", "active", 220],
  ["partition", "isolate-host", "active", 220],
  ["standby-crash", "restart-host", "standby", 30],
] as const) {
  const title = `clients stay connected through ${fault} of the ${on} host`;
  await failover({ name: `level3/${name}`, title, level: 3 }, async (t, cluster) => {
    const failure = await cluster.inject({ fault, on });
    await takeoverFrom(cluster, failure);

    await failure.heal();
    const gates = { maxDowntimeMs, maxRedundancyMs: 1_300, maxDivergenceBlocks: 8 };
    const result = await finish(t, cluster, gates);
    assertResynced(t, result);
    t.equal(bootsSince(cluster, failure), 0);
    t.has(result.operations, { fail: 0, info: 0 }, "every operation got its reply");
  });
}

await failover(
  { name: "level3/disk", title: "clients stay connected when the active disk fails", level: 3 },
  async (t, cluster) => {
    const failure = await cluster.inject({ fault: "break-disk", on: "active", forMs: "500ms" });

    const { operations } = await finish(t, cluster, { maxDowntimeMs: 30, maxRedundancyMs: 2_500 });
    t.equal(bootsSince(cluster, failure), 0);
    t.has(operations, { fail: 0, info: 0 }, "every operation got its reply");
  },
);

await failover(
  { name: "level3/migrate", title: "a live migration moves the VM without a reboot", level: 3 },
  async (t, cluster) => {
    const before = { host: serving(cluster)[0], at: cluster.now() };
    await cluster.operate({ operator: "migrate", on: "active" });
    await cluster.waitFor(() => serving(cluster).some((host) => host !== before.host));

    const { operations } = await finish(t, cluster, { maxDowntimeMs: 30 });
    t.equal(bootsSince(cluster, before), 0);
    t.has(operations, { fail: 0, info: 0 }, "every operation got its reply");
  },
);
