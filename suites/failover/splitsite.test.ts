/** SplitSite: the hosts are 150 miles apart, with the quorum service at a third site. */
import t from "tap";
import { assertGates } from "../../chaos/index.ts";
import { boots, serving, startLoaded } from "./cluster.ts";

const distance = "150mi";

for (const level of [2, 3] as const) {
  await t.test(`Level ${level} survives a power cut at the active site`, async (t) => {
    const cluster = await startLoaded(t, { name: `splitsite/level${level}`, level, distance });
    const outage = await cluster.inject({ fault: "cut-site-power", on: "active" });
    await cluster.waitFor(() => serving(cluster).includes("b"));
    t.equal(boots(cluster), level === 2 ? 2 : 1);

    await outage.heal();
    const result = await cluster.finish();
    t.equal(result.lost.acknowledged, 0);
    assertGates(result, { maxRedundancyMs: 10_000 });
  });
}

await t.test("an isolated site stops serving before the other site takes over", async (t) => {
  const cluster = await startLoaded(t, { name: "splitsite/partition", distance });
  const partition = await cluster.inject({ fault: "isolate-site", on: "active" });
  await cluster.waitFor(() => serving(cluster).includes("b"));
  t.same(serving(cluster), ["b"]);

  await partition.heal();
  assertGates(await cluster.finish(), { maxRedundancyMs: 10_000 });
});

await t.test("the standby waits if the quorum service was at the lost site", async (t) => {
  const cluster = await startLoaded(t, { name: "splitsite/no-quorum", distance, quorumSite: "a" });
  const outage = await cluster.inject({ fault: "cut-site-power", on: "active" });
  await cluster.run("2s");
  t.notOk(serving(cluster).includes("b"), "the standby cannot tell this from a partition");

  await outage.heal();
  const result = await cluster.finish();
  t.equal(result.verdict, "pass", result.folder);
});
