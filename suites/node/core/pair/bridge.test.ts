/**
 * A native guest's host loses its client network, and the peer carries the clients over the A-links.
 * The scenarios are simulated, with host a active. The rules are in docs/internals/protocol/switch.md.
 */
import t from "tap";
import { sampled } from "../../../support/size.ts";
import { run } from "./health/run.ts";

const CUT = { atMs: 0, fault: "blackhole-link", on: "a", channels: ["lan"], forMs: 2_500 };
const UNNOTICED = { boots: 0, resets: 0, unserved: 0, maxDowntimeMs: 800, alerts: ["lan-lost"] };

function runNative(steps: object[], fields: object = {}): ReturnType<typeof run> {
  const scenario = { guest: "uncached", calmMs: 200, expect: UNNOTICED, ...fields };
  return run(steps, scenario);
}

await t.test("clients cross the peer, and return after the repair", async (t) => {
  const steps = [{ ...CUT, fault: "refuse-link" }, { wait: "4s" }];
  const expect = { ...UNNOTICED, alone: 0, maxDowntimeMs: 300, alerts: ["lan-lost", "nic-down"] };
  const { problems, eventsNamed } = await runNative(steps, { expect });
  t.same(problems, []);
  t.same(
    eventsNamed("way").map(({ via }) => via),
    ["bridge", "lan"],
  );
});

await t.test("clients leave a link that is too slow but never silent", async (t) => {
  const steps = [{ ...CUT, fault: "delay-link", way: "out", rateKBps: 2 }];
  const { problems, eventsNamed } = await runNative(steps, { expect: { boots: 0, unserved: 0 } });
  t.same(problems, []);
  t.equal(eventsNamed("way")[0]?.["via"], "bridge");
});

await t.test("either A-link can fail under the bridge", async (t) => {
  for (const link of sampled(["alink0", "alink1"], 1)) {
    const { problems } = await runNative([CUT, { ...CUT, atMs: 500, channels: [link] }]);
    t.same(problems, [], link);
  }
});

await t.test("the bridge opens again after the peer has reconnected", async (t) => {
  const blink = { ...CUT, atMs: 500, fault: "refuse-link", on: "b", forMs: 50 };
  t.same((await runNative([CUT, blink])).problems, []);
});

await t.test("the bridge works while the disk of either host is out", async (t) => {
  for (const on of sampled(["a", "b"], 1)) {
    const disk = { atMs: 0, fault: "break-disk", on, forMs: 2_500 };
    t.same((await runNative([disk, { ...CUT, atMs: 300, forMs: 4_000 }])).problems, [], on);
  }
});

await t.test("a switch that both hosts lose causes no bridge", async (t) => {
  const steps = [
    { ...CUT, fault: "jam-link", forMs: 580 },
    { ...CUT, fault: "jam-link", on: "b", forMs: 500 },
  ];
  const { problems, eventsNamed } = await runNative(steps, { expect: { boots: 0 } });
  t.same(problems, []);
  t.same(
    eventsNamed("alert").filter(({ code }) => code === "lan-lost"),
    [],
  );
});

await t.test("a bridge opens between sites that are far apart", async (t) => {
  const fields = {
    topology: { rtt: 300, switches: "two" },
    expect: { boots: 0, resets: 0, maxDowntimeMs: 3_500 },
    load: { timeoutMs: 10_000 },
    calmMs: 3_000,
  };
  t.same((await runNative([{ ...CUT, forMs: 6_000 }], fields)).problems, []);
});

await t.test("the peer takes over from a bridged host that it no longer reaches", async (t) => {
  for (const channels of sampled([["alink"], ["alink", "mgmt"]], 1)) {
    const steps = [
      { ...CUT, forMs: 5_000 },
      { ...CUT, atMs: 500, channels, forMs: 4_500 },
    ];
    const { problems } = await runNative(steps, { expect: { boots: 1, maxDowntimeMs: 2_000 } });
    t.same(problems, [], channels.join());
  }
});
