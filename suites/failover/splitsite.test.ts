/**
 * SplitSite: the hosts are 150 miles apart, with the quorum service at a third site. The clients
 * are at site b, so that they outlive the loss of site a.
 *
 * At Level 2 the standby has a mirror of the disk, and reboots the VM after a failure. At Level 3
 * it also runs the VM in lockstep, and continues from memory.
 */
import { bootsSince, failover, finish, serving, takeoverFrom } from "./cluster.ts";

const SITES = { distance: "150mi", clients: { sites: ["b"] } } as const;

for (const [name, fault, level, maxDowntimeMs] of [
  ["power-level2", "cut-site-power", 2, 300],
  ["power-level3", "cut-site-power", 3, 240],
  ["crash", "restart-host", 3, 30],
  ["hang", "pause-host", 2, 300],
  ["partition", "isolate-site", 2, 300],
] as const) {
  const title = `at Level ${level}, the other site takes over after ${fault}`;
  await failover({ ...SITES, name: `splitsite/${name}`, title, level }, async (t, cluster) => {
    const failure = await cluster.inject({ fault, on: "active" });
    await takeoverFrom(cluster, failure);
    t.equal(bootsSince(cluster, failure), level === 2 ? 1 : 0);

    await failure.heal();
    await finish(t, cluster, { maxDowntimeMs, maxRedundancyMs: 1_400 });
  });
}

await failover(
  { ...SITES, name: "splitsite/disk", title: "the VM runs on the remote disk when its own fails" },
  async (t, cluster) => {
    const failure = await cluster.inject({ fault: "break-disk", on: "active", forMs: "500ms" });

    await finish(t, cluster, { maxDowntimeMs: 60, maxRedundancyMs: 2_500 });
    t.equal(bootsSince(cluster, failure), 0);
  },
);

await failover(
  {
    ...SITES,
    name: "splitsite/quorum-lost",
    title: "the standby waits if the quorum service was at the lost site",
    quorumSite: "a",
  },
  async (t, cluster) => {
    const outage = await cluster.inject({ fault: "cut-site-power", on: "site-a" });
    await cluster.run("1s");
    t.notOk(serving(cluster).includes("b"), "the standby cannot tell this from a partition");

    await outage.heal();
    await finish(t, cluster, { maxRedundancyMs: 1_400 });
  },
);
