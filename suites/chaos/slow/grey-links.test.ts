/**
 * Grey failures: the pair of hosts works around one-way, flapping and low-bandwidth ("thin") links
 * while the fault lasts. Each short simulated scenario states the required result in `expect`. The
 * A-links (`alink0`, `alink1`) carry replication, `mgmt` heartbeats and `lan` client traffic.
 */

import t from "tap";
import { type Plan, planRun } from "../../../chaos/plan/plan.ts";
import { parseScenario } from "../../../chaos/plan/scenario.ts";
import { sampled } from "../../support/size.ts";
import { passes, verdictOf } from "../passes.ts";

/**
 * Both hosts are tried as the active one, because the protocol is not symmetric: host a opens the
 * sessions.
 */
const PAIRS = [
  { level: 2, topology: { preferred: "a" } },
  { level: 3, topology: { preferred: "b" } },
] as const;
const CUT = { atMs: 0, fault: "blackhole-link", on: "active", forMs: 1_200 };
const DELAY = { atMs: 0, fault: "delay-link", on: "active", channels: ["alink"] };
const NEW_DISK = { atMs: 100, fault: "blank-disk", on: "standby", forMs: 100 };

function plan(...parts: readonly object[]): Plan {
  const text = JSON.stringify(Object.assign({ workload: "short", calmMs: 200 }, ...parts));
  return planRun(parseScenario(text, "grey.yaml"), { seed: 1, bed: "sim" });
}

for (const pair of sampled(PAIRS, 1)) {
  const at = `Level ${pair.level}`;

  await t.test(`${at}: a host that could not use the grant leaves it to its peer`, async (t) => {
    const expect = { maxDowntimeMs: 1_000 };
    for (const cut of [
      { way: "in", channels: ["alink", "mgmt", "quorum"] },
      { way: "both", channels: ["alink", "mgmt", "lan"] },
    ]) {
      await passes(t, plan(pair, { steps: [{ ...CUT, ...cut }], expect }), cut.way);
    }
  });

  await t.test(`${at}: a lost A-link or NIC stalls clients for at most 300 ms`, async (t) => {
    const expect = { maxDowntimeMs: 300, unserved: 0, resets: 0, boots: 0, alone: 0 };
    for (const channel of ["alink0", "alink1", "lan"]) {
      const steps = ["in", "out"].map((way, index) => {
        return { ...CUT, atMs: 600 * index, forMs: 500, way, channels: [channel] };
      });
      await passes(t, plan(pair, { steps, expect, converge: "duplex" }), channel);
    }
  });

  await t.test(`${at}: the standby can take over within 10 s of the last flap`, async (t) => {
    const flap = { fault: "flap-link", cut: "blackhole", downMs: 300, upMs: 100, forMs: 2_700 };
    const steps = [
      { ...CUT, ...flap, channels: ["alink", "mgmt"] },
      { when: { after: "duplex" }, fault: "kill-host", on: "active" },
    ];
    const expect = { maxDowntimeMs: 1_000, alerts: ["link-flapping"] };
    await passes(t, plan(pair, { steps, expect, deadlineMs: 12_700 }), "it does");
  });

  await t.test(`${at}: a rebuild completes over 200 kB/s`, async (t) => {
    const steps = [{ ...DELAY, latencyMs: 1, rateKBps: 200 }, NEW_DISK];
    await passes(t, plan(pair, { steps, converge: "duplex" }), "it does");
  });
}

await t.test("a peer that responds but cannot keep up is dropped", async (t) => {
  const steps = [{ ...DELAY, rateKBps: 30, forMs: 4_500 }];
  const expect = { alerts: ["replication-slow"], boots: 0 };
  await passes(t, plan(PAIRS[0], { steps, expect, converge: "duplex" }), "and taken back");
});

await t.test("the VM leaves a client network that is too slow", async (t) => {
  const steps = [{ ...DELAY, channels: ["lan"], way: "out", rateKBps: 2, forMs: 2_500 }];
  const expect = { alerts: ["lan-lost"], unserved: 0, boots: 0 };
  await passes(t, plan(PAIRS[0], { steps, expect }), "it moves");
});

await t.test("the VM leaves a client network whose queue delays the switch's report", async (t) => {
  const steps = [{ ...DELAY, channels: ["lan"], way: "in", rateKBps: 1, forMs: 4_500 }];
  const fields = { clients: { count: 30 }, steps, expect: { alerts: ["lan-lost"], boots: 0 } };
  await passes(t, plan(PAIRS[0], fields), "it moves");
});

await t.test("a peer that only reconnects is suspected, whatever the timeout", async (t) => {
  const steps = [
    { ...CUT, channels: ["quorum", "lan"], way: "out", forMs: 5_000 },
    { ...CUT, channels: ["alink", "mgmt"], way: "out", forMs: 50 },
    { ...CUT, atMs: 50, fault: "jam-link", channels: ["alink", "mgmt"], way: "in", forMs: 4_950 },
  ];
  const fields = { topology: { failureTimeout: 2_000 }, steps, expect: { maxDowntimeMs: 3_000 } };
  await passes(t, plan(fields), "the standby takes over");
});

await t.test("the host that opens the sessions suspects such a peer too", async (t) => {
  const steps = [{ ...CUT, way: "in", forMs: 6_000 }];
  const topology = { preferred: "b", failureTimeout: 2_000 };
  const fields = { topology, steps, expect: { maxDowntimeMs: 4_600 } };
  await passes(t, plan(fields), "the standby takes over");
});

await t.test("a VM on its peer's disk reboots there when it loses its clients too", async (t) => {
  for (const preferred of ["a", "b"]) {
    const steps = [
      { atMs: 0, fault: "break-disk", on: preferred, forMs: 3_000 },
      { ...CUT, atMs: 500, on: preferred, channels: ["lan"], forMs: 2_500 },
    ];
    const expect = { alerts: ["lan-lost"], boots: 1, maxDowntimeMs: 1_000 };
    const fields = { topology: { preferred }, steps, expect, converge: "duplex" };
    await passes(t, plan(fields), preferred);
  }
});

await t.test("the resync rate limits a rebuild", async (t) => {
  const rebuildMs = async (resyncKBps: number): Promise<number> => {
    const fields = { workload: "bulky", topology: { policy: { resyncKBps } }, converge: "duplex" };
    const { recovery } = await verdictOf(plan(fields, { steps: [NEW_DISK] }));
    return recovery[0]?.redundantMs ?? Number.NaN;
  };
  const [free, limited] = [await rebuildMs(0), await rebuildMs(100)];
  t.ok(limited > free + 500, `${limited} ms at 100 kB/s, ${free} ms without a limit`);
});

await t.test("healing a thin link releases its backlog", async (t) => {
  const steps = [{ ...DELAY, on: "all", channels: ["lan"], rateKBps: 2, forMs: 1_000 }];
  await passes(t, plan({ steps, expect: { unserved: 0 } }), "no request times out");
});

await t.test("undrain cancels a drain that waits for a slow disk", async (t) => {
  const steps = [
    { atMs: 0, fault: "break-disk", on: "a", how: "slow", slowMs: 70, forMs: 400 },
    { atMs: 0, operator: "drain", on: "a" },
    { atMs: 80, operator: "undrain", on: "a" },
  ];
  const { checks } = await verdictOf(plan(PAIRS[0], { steps, converge: "duplex" }));
  const problems = checks.filter(({ verdict }) => verdict !== "pass");
  // The cancelled drain counts as a step without effect.
  const why = /^step 2, drain of a: .*cancelled by undrain\); 3 of 3 steps ran$/;
  t.match(problems, [{ name: "faults", verdict: "unknown", why }]);
  t.equal(problems.length, 1, "the pair is whole again");
});
