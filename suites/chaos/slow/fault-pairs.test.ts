/** Two faults on one target add up, or the verdict says that one has replaced the other. */
import t from "tap";
import { Injections } from "../../../chaos/run/steps/injections.ts";
import { startSim } from "../../../harness/systems/pair/sim/start-sim.ts";
import { verdictOf } from "../passes.ts";
import { checkText, shortPlan } from "./scenario-text.ts";

const LINK = "a>b/alink0";
const DELAY = { fault: "delay-link", on: LINK };
const DROP = { fault: "blackhole-link", on: LINK };
const SLOW_DISK = { fault: "break-disk", on: "b", how: "slow" };

/** A redundant pair without clients, into which `inject` puts steps that start now. */
async function pair() {
  const { topology } = shortPlan({ steps: [{ atMs: 0, ...DROP }] });
  const rig = await startSim(topology, { scenario: "test", runDir: null });
  await rig.waitFor(() => rig.isRedundant(), 5_000_000);
  const injections = new Injections(rig);
  const inject = (fields: object, plannedAt?: number) => {
    const [step] = shortPlan({ steps: [{ atMs: 0, ...fields }] }).steps;
    if (step === undefined) throw new Error("the plan has no step");
    return injections.inject(step, { plannedAt });
  };
  const wait = (ms: number): Promise<void> => injections.until(rig.now() + 1_000 * ms);
  return { rig, injections, inject, wait };
}

await t.test("a bandwidth limit or a loss keeps the latency, in either order", async (t) => {
  const slow = { atMs: 0, fault: "delay-link", on: "a", channels: ["alink"], forMs: 600 };
  for (const other of [{ rateKBps: 100_000 }, { lossPercent: 0.001 }]) {
    const steps = [
      { ...slow, latencyMs: 40 },
      { ...slow, ...other },
    ];
    for (const order of [steps, steps.toReversed()]) {
      const topology = { preferred: "a", failureTimeout: "1s" };
      const expect = { maxWriteLatencyMs: 50 };
      const verdict = await verdictOf(shortPlan({ topology, steps: order, expect }));
      t.match(checkText(verdict, "gates"), /^fail: p99 write latency/);
      t.match(checkText(verdict, "faults"), /^pass: .*in addition to an earlier delay/);
    }
  }
});

await t.test("each direction of a link has its own latency", async (t) => {
  const { rig, injections, inject } = await pair();
  const roundTrip = async (): Promise<number> => Math.min(...(await rig.roundTrips(LINK, 5)));
  const out = await inject({ ...DELAY, way: "out", latencyMs: 10 });
  await inject({ ...DELAY, way: "in", latencyMs: 30 });
  await inject({ ...DELAY, rateKBps: 500 });
  t.equal(Math.floor(await roundTrip()), 40);
  await injections.heal(out);
  t.equal(Math.floor(await roundTrip()), 30);
  t.notOk(out.proof?.replacedBy);
});

await t.test("one-way cuts add up, and a narrower cut reopens nothing", async (t) => {
  for (const [first, second] of [
    ["out", "in"],
    ["both", "out"],
  ]) {
    const { rig, injections, inject, wait } = await pair();
    const cuts: string[] = [];
    const cut = rig.cut.bind(rig);
    Object.assign(rig, {
      cut: (...given: Parameters<typeof cut>) => {
        cuts.push(given[2]);
        return cut(...given);
      },
    });
    const older = await inject({ ...DROP, way: first });
    await inject({ ...DROP, way: second });
    t.equal(cuts.at(-1), "both", `${first}, then ${second}`);
    await wait(200);
    await injections.heal(older);
    t.equal(cuts.at(-1), second === "in" ? "backward" : "forward");
    t.same(older.proof, { hasBitten: true, why: "1 link cut, each stopped traffic" });
  }
});

const REPLACING = {
  "two latencies": [
    { ...DELAY, latencyMs: 40 },
    { ...DELAY, latencyMs: 1 },
  ],
  "two bandwidth limits": [
    { ...DELAY, rateKBps: 50 },
    { ...DELAY, rateKBps: 5_000 },
  ],
  "two kinds of cut": [DROP, { fault: "jam-link", on: LINK }],
  "an isolation and a cut": [
    { fault: "isolate-host", on: "b" },
    { fault: "refuse-link", on: LINK },
  ],
  "two disk faults": [{ ...SLOW_DISK, how: "stall" }, SLOW_DISK],
  "lost flushes and a slow disk": [{ fault: "lose-flushes", on: "b" }, SLOW_DISK],
  "two drifts": [
    { fault: "drift-clock", on: "b", percent: 1 },
    { fault: "drift-clock", on: "b", percent: -1 },
  ],
} as const;

await t.test("a fault that stays replaced does not count as observed", async (t) => {
  for (const [what, [first, second]] of Object.entries(REPLACING)) {
    const { injections, inject, wait } = await pair();
    const older = await inject({ ...first, forMs: 300 });
    await wait(100);
    await inject({ ...second, forMs: 300 });
    await injections.untilHealed();
    const why = /^step 2 \(.*\) replaced it after 100 ms/;
    t.match(older.proof, { hasBitten: false, replacedBy: 2, why }, what);
  }
});

await t.test(
  "a fault that follows another replaces nothing, even if that began late",
  async (t) => {
    for (const [what, [first, second]] of Object.entries(REPLACING)) {
      const { rig, injections, inject, wait } = await pair();
      const start = rig.now();
      await wait(5);
      await inject({ ...first, forMs: 300 }, start);
      await injections.untilPlanned(start + 300_000);
      await inject({ ...second, forMs: 300 }, start + 300_000);
      await injections.untilHealed();
      t.same(
        injections.all.map(({ proof }) => proof?.replacedBy),
        [undefined, undefined],
        what,
      );
    }
  },
);

await t.test("a heal can replace a fault too", async (t) => {
  const { injections, inject, wait } = await pair();
  await inject({ ...SLOW_DISK, forMs: 200 });
  await wait(100);
  const stall = await inject({ ...SLOW_DISK, how: "stall", forMs: 500 });
  await injections.untilHealed();
  t.match(stall.proof, { hasBitten: false, replacedBy: 1 }, "healing a disk ends its other fault");
  const hang = await inject({ fault: "pause-machine", on: "active", forMs: 900 });
  await inject({ fault: "restart-host", on: hang.target, forMs: 100 });
  await injections.untilHealed();
  t.match(hang.proof, { hasBitten: false, replacedBy: 4 }, "a restart ends the hang of a machine");
});

await t.test("the verdict names a replacement, for good or for a time", async (t) => {
  const replacedFor = (forMs: number) => {
    const steps = [
      { atMs: 0, ...DELAY, latencyMs: 5, forMs: 500 },
      { atMs: 100, ...DELAY, latencyMs: 10, forMs },
    ];
    return verdictOf(shortPlan({ steps }));
  };
  const lasting = await replacedFor(500);
  t.equal(lasting.verdict, "unknown");
  t.match(checkText(lasting, "faults"), /^unknown: step 1, delay-link .*: step 2 .* replaced it/);
  const passing = await replacedFor(100);
  t.equal(passing.verdict, "pass");
  t.match(checkText(passing, "faults"), /replaced it for 100 ms, and then .*delay observed/);
  t.match(passing.tested?.summary, "(replaced for a time by step 2)");
});

await t.test("the verdict names a restart that ends a kill or a hang", async (t) => {
  const restart = { atMs: 300, fault: "restart-host", on: "all", forMs: 100 };
  const after = (first: object) =>
    verdictOf(shortPlan({ steps: [{ atMs: 0, on: "a", ...first }, restart], budget: "outside" }));
  const killed = await after({ fault: "kill-host" });
  t.match(checkText(killed, "faults"), /^pass: .*step 2 \(restart-host\) restarted it/);
  t.match(killed.tested?.summary, "kill-host of a (restarted by step 2)");
  const hung = await after({ fault: "pause-host", forMs: 900 });
  t.match(checkText(hung, "faults"), /^unknown: .*step 2 \(restart-host\) replaced it/);
});

await t.test("a replacement on one link keeps the evidence of the others", async (t) => {
  const steps = [
    { atMs: 0, fault: "flap-link", on: LINK, forMs: 4_000 },
    { atMs: 700, fault: "isolate-host", on: "a", forMs: 2_000 },
  ];
  const verdict = await verdictOf(shortPlan({ topology: { preferred: "a" }, steps }));
  t.match(checkText(verdict, "faults"), /^pass/);
});

await t.test("a process stays down until every fault that keeps it down is healed", async (t) => {
  const down = { fault: "restart-host", on: "b", forMs: 500 };
  const pairs = [
    [down, { fault: "cut-power", forMs: 100 }, "b"],
    [{ fault: "lose-flushes", on: "b", forMs: 100 }, down, "b"],
    [{ fault: "cut-power", forMs: 500 }, { fault: "blank-disk", on: "b", forMs: 100 }, "b"],
    [{ fault: "kill-quorum", forMs: 500 }, { fault: "restart-host", on: "all", forMs: 100 }, "q1"],
  ] as const;
  for (const [first, second, process] of pairs) {
    const { rig, inject, wait } = await pair();
    await inject(first);
    await inject(second);
    await wait(400);
    t.notOk(rig.alive(process), `${first.fault} and ${second.fault}`);
    await wait(200);
    t.ok(rig.alive(process));
  }
});

await t.test("lost flushes outlast a restart", async (t) => {
  const { rig, inject, wait } = await pair();
  await inject({ fault: "lose-flushes", on: "b" });
  await inject({ fault: "restart-host", on: "b", forMs: 50 });
  const before = rig.brokenDisks.bitten("b");
  await wait(300);
  t.ok(rig.brokenDisks.bitten("b") > before);
});

await t.test("a delay of nothing is refused before the run", async (t) => {
  const steps = [{ atMs: 0, ...DELAY, lossPercent: 0 }];
  t.throws(() => shortPlan({ steps }), { code: "BAD_SCENARIO", message: /would change nothing/ });
});
