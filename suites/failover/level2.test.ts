/**
 * Failover at protection Level 2: the disk is mirrored, and after a failure the standby boots the
 * VM.
 */
import { assertResynced, bootsSince, failover, finish, serving, takeoverFrom } from "./cluster.ts";

// A crash closes the links, so the standby notices at once. The others need a timeout.
for (const [name, fault, maxDowntimeMs] of [
  ["crash", "restart-host", 240],
  ["hang", "pause-host", 300],
  ["partition", "isolate-host", 300],
] as const) {
  const title = `after a ${name} of the active host, the standby boots the VM`;
  await failover({ name: `level2/${name}`, title }, async (t, cluster) => {
    const failure = await cluster.inject({ fault, on: "active" });
    await takeoverFrom(cluster, failure);
    t.equal(bootsSince(cluster, failure), 1);

    await failure.heal();
    const gates = { maxDowntimeMs, maxRedundancyMs: 1_400, maxDivergenceBlocks: 8 };
    assertResynced(t, await finish(t, cluster, gates));
  });
}

await failover(
  { name: "level2/disk", title: "the VM keeps running on the standby's disk when its own fails" },
  async (t, cluster) => {
    const failure = await cluster.inject({ fault: "break-disk", on: "active", forMs: "500ms" });
    await cluster.run("400ms");
    t.same(serving(cluster), [failure.target]);
    t.equal(bootsSince(cluster, failure), 0);

    await finish(t, cluster, { maxDowntimeMs: 50, maxRedundancyMs: 2_500 });
  },
);

await failover(
  { name: "level2/resync", title: "a resynced host has the writes that it missed" },
  async (t, cluster) => {
    await cluster.inject({ fault: "restart-host", on: "standby", forMs: "500ms" });
    await cluster.run("500ms");
    await cluster.waitFor("redundant");
    t.equal((await cluster.audit()).verdict, "pass");
    await cluster.run("200ms");

    await cluster.inject({ fault: "kill-host", on: "active" });
    await finish(t, cluster, { maxDowntimeMs: 240 }, "served");
  },
);
