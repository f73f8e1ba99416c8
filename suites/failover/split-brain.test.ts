/**
 * Without a quorum service, the policy `continue` lets both sites serve during a partition. The
 * hosts must then detect the split brain and merge nothing, until an operator chooses a side.
 */
import { failover, finish, serving } from "./cluster.ts";

const NO_QUORUM = {
  quorum: "none",
  sites: "two",
  peerLoss: "continue",
  // With keys of its own, each side's writes can be counted.
  clients: { sites: ["a", "b"], keys: "disjoint" },
  checks: ["split-brain", "durability", "divergence", "one-runner", "invariants"],
} as const;

for (const [group, options] of [
  ["level2", { level: 2 }],
  ["level3", { level: 3 }],
  ["splitsite", { distance: "150mi" }],
] as const) {
  const name = `${group}/split-brain`;
  const title = "only the writes of the side that the operator gives up are discarded";
  await failover({ ...NO_QUORUM, ...options, name, title }, async (t, cluster) => {
    const partition = await cluster.inject({ fault: "blackhole-link", on: "between-sites" });
    await cluster.waitFor(() => serving(cluster).length === 2);
    await cluster.run("500ms");
    await cluster.waitFor(() => partition.proof().hasBitten);

    await partition.heal();
    await cluster.waitFor(() => cluster.hosts().every(({ derived }) => derived === "split-brain"));
    await cluster.operate({ operator: "resolve", on: "a", keep: "a" });

    const { splitBrain, lost } = await finish(t, cluster, { maxRedundancyMs: 2_000 });
    t.has(splitBrain, { isResolved: true, discarded: "b" });
    const [kept, discarded] = splitBrain?.sides ?? [];
    t.ok((discarded?.acknowledged ?? 0) > 0, "host b had served its own clients");
    t.equal(lost.givenUp, discarded?.acknowledged);
    t.equal(discarded?.readBack, 0, "none of its writes were merged");
    t.ok((kept?.readBack ?? 0) > 0);
  });
}
