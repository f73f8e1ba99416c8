/** Site faults and flapping links on a simulated pair, 150 miles apart. */
import t from "tap";
import { startCluster } from "../../../chaos/index.ts";

for (const fault of ["cut-site-power", "isolate-site"] as const) {
  for (const quorumSite of ["third", "a", "b"]) {
    await t.test(`${fault} of site a, quorum service at site ${quorumSite}`, async (t) => {
      const out = t.testdir({});
      const cluster = await startCluster({
        bed: "sim",
        seed: 1,
        distance: "150mi",
        quorumSite,
        out,
      });
      const injected = await cluster.inject({ fault, on: "site-a" });
      await cluster.run(150);
      const suspicions = cluster
        .events()
        .filter(({ what, at }) => what === "suspect" && at > injected.at);
      t.same(suspicions, [], "nothing but a timeout reveals the loss");
      await cluster.run(1_500);
      t.equal(cluster.hosts()[1]?.runs, quorumSite !== "a", "b takes over only with the quorum");
      t.ok(injected.proof().hasBitten);
      await injected.heal();
      await cluster.waitFor("redundant");
      const hasRestarted = cluster.events().some(({ what }) => what === "exit");
      t.equal(hasRestarted, fault === "cut-site-power");
      await cluster.close();
    });
  }
}

await t.test("flapping links break the mirror once per outage", async (t) => {
  const cluster = await startCluster({ bed: "sim", seed: 1, out: t.testdir({}) });
  await t.rejects(cluster.inject({ fault: "isolate-site", on: "a" }), /needs two sites/);
  const { at: since } = await cluster.inject({
    fault: "flap-link",
    on: "all",
    channels: ["alink"],
    downMs: 100,
    upMs: 900,
    forMs: 3_000,
  });
  await cluster.run(5_000);
  await cluster.close();
  const closed = cluster
    .events()
    .filter(({ source, state, at }) => source === "host a" && state === "closed" && at >= since);
  t.same(
    closed.map(({ at }) => Math.round((at - since) / 1e6)),
    [0, 1, 2],
  );
});
