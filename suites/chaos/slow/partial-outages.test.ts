/**
 * A host keeps serving if it loses only its quorum link, the speed of one replication link (A-link)
 * or the shared storage of a Level 1 pool. Each case is a short simulated scenario.
 */

import t from "tap";
import { type Plan, planRun } from "../../../chaos/plan/plan.ts";
import { parseScenario } from "../../../chaos/plan/scenario.ts";
import { sampled } from "../../support/size.ts";
import { passes, verdictOf } from "../passes.ts";

function plan(fields: object): Plan {
  const text = JSON.stringify({ workload: "short", calmMs: 200, ...fields });
  return planRun(parseScenario(text, "partial.yaml"), { seed: 1, bed: "sim" });
}

const PAIRS = [
  [2, "a"],
  [3, "b"],
] as const;

for (const [level, active] of sampled(PAIRS, 1)) {
  const pair = { level, topology: { preferred: active } };
  const standby = active === "a" ? "b" : "a";
  const cutQuorum = (on: string) => ({
    atMs: 0,
    fault: "blackhole-link",
    on,
    channels: ["quorum"],
  });
  const kill = (on: string, atMs = 1_800) => ({ atMs, fault: "kill-host", on });
  const expect = { maxDowntimeMs: 500, alone: 1 };

  await t.test(`Level ${level}: the host that reaches the quorum service is elected`, async (t) => {
    for (const lost of [active, standby]) {
      const steps = [cutQuorum(lost), kill(lost)];
      await passes(t, plan({ ...pair, steps, expect }), `host ${lost} is cut off, then killed`);
    }
    const restart = { atMs: 1, fault: "kill-quorum", forMs: 1_500 };
    const steps = [cutQuorum(active), restart, kill(active, 2_800)];
    await passes(t, plan({ ...pair, steps, expect }), "the service returns to the standby alone");
  });

  await t.test(`Level ${level}: a session leaves a slow A-link`, async (t) => {
    const slow = { atMs: 0, fault: "delay-link", on: "a", channels: ["alink0"], forMs: 2_500 };
    for (const by of [{ latencyMs: 40 }, { rateKBps: 50 }]) {
      const expect = { alerts: ["link-slow"], boots: 0, alone: 0, unserved: 0 };
      const steps = [{ ...slow, latencyMs: 0, ...by }];
      const { verdict, recovery } = await verdictOf(plan({ ...pair, steps, expect }));
      t.equal(verdict, "pass");
      const p50 = recovery[0]?.writeLatencyMs?.during.p50;
      t.ok(Number(p50) < 10, `the median write took ${p50} ms`);
    }
  });
}

await t.test("a failed disk is redirected over A-links with a backlog", async (t) => {
  const steps = [
    {
      atMs: 0,
      fault: "delay-link",
      on: "b",
      channels: ["alink"],
      latencyMs: 0,
      rateKBps: 90,
      forMs: 5_500,
    },
    { atMs: 900, fault: "break-disk", on: "b", how: "offline", forMs: 4_600 },
  ];
  await passes(t, plan({ topology: { preferred: "b" }, steps, converge: "duplex" }), "it serves");
});

await t.test("a pool waits out a storage stall only if every host has it", async (t) => {
  const stall = { atMs: 0, fault: "jam-link", channels: ["storage"], forMs: 1_500 };
  const pool = { level: 1, options: { hosts: 3, vms: [{}, {}] }, converge: "redundant" };
  await passes(t, plan({ ...pool, steps: [{ ...stall, on: "all" }], expect: { boots: 0 } }), "all");
  const one = { level: 1, options: { hosts: 3 }, converge: "redundant", expect: { boots: 1 } };
  await passes(t, plan({ ...one, steps: [{ ...stall, on: "active" }] }), "one host fences itself");
  const steps = [
    { ...stall, on: "active", forMs: 3_500 },
    { ...stall, on: "standby" },
  ];
  await passes(
    t,
    plan({ ...one, options: { hosts: 2 }, steps }),
    "a host that regains it restarts",
  );
});
