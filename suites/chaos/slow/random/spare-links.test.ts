/** The time to redundancy after cuts that leave the pair in sync. */
import t from "tap";
import { startCluster } from "../../../../chaos/index.ts";

const SETTINGS = { bed: "sim", seed: 3, out: t.testdir() } as const;

await t.test("a standby that clients cannot reach is no redundancy", async (t) => {
  for (const [switches, seconds] of [
    ["one", 2],
    ["two", 0],
  ] as const) {
    await using cluster = await startCluster({ ...SETTINGS, switches });
    await cluster.load("probe");
    await cluster.inject({ fault: "blackhole-link", on: "b>s1/lan", forMs: 2_000 });
    await cluster.run(2_000);
    const { recovery } = await cluster.finish("redundant");
    t.equal(Math.round((recovery[0]?.redundantMs ?? Infinity) / 1_000), seconds, switches);
  }
});

await t.test("a slow link's loss does not date from a harmless cut", async (t) => {
  await using cluster = await startCluster(SETTINGS);
  await cluster.load("probe");
  await cluster.inject({ fault: "blackhole-link", on: "b", channels: ["mgmt"], forMs: 2_000 });
  await cluster.run(1_000);
  await cluster.inject({
    fault: "delay-link",
    on: "b",
    channels: ["alink"],
    latencyMs: 900,
    forMs: 1_000,
  });
  await cluster.run(1_000);
  const [cut, delay] = (await cluster.finish("redundant")).recovery;
  t.ok(Number(delay?.redundantMs) > 0);
  t.equal(cut?.redundantMs, delay?.redundantMs);
});
