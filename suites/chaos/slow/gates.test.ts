/**
 * A gate is a limit on a figure of a run, such as downtime or lost writes. Figures and gates
 * reflect what clients saw, and an unmeasured value never passes. The tests use short simulated
 * runs, and edited copies of one result.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { assertGates } from "../../../chaos/index.ts";
import { checkGates, evaluateGates, gatesOfRun } from "../../../chaos/run/verdict/gates.ts";
import { overloadIn } from "../../../harness/check/recovery/overload.ts";
import { notJudged } from "../../../harness/check/verdict.ts";
import type { Gates, Recovery, VerdictDocument } from "../../../harness/record/types.ts";
import { commandHere } from "../cli/here.ts";

const folder = t.testdir();
const KILL = { atMs: 0, fault: "kill-host", on: "active" };
const SLOW = { atMs: 0, fault: "break-disk", on: "standby", how: "slow" };

/** Keeps a slow disk in service, so that clients feel it. */
const policy = { slowDiskMs: 1_000 };

async function run(fields: object): Promise<VerdictDocument> {
  const scenario = {
    ...{ name: "test/gates", title: "Gates", level: 2, beds: ["sim"], workload: "short" },
    ...{
      topology: { quorum: "one", preferred: "a", policy },
      converge: "duplex",
      budget: "inside",
    },
    checks: ["durability", "divergence", "recovery"],
  };
  writeFileSync(join(folder, "s.yaml"), JSON.stringify({ ...scenario, ...fields }));
  const { out, err } = await commandHere(
    folder,
    "run",
    "s.yaml",
    "--bed=sim",
    "--seed=1",
    "--json",
  );
  if (out === "") throw new Error(err);
  return JSON.parse(out) as VerdictDocument;
}

function notPassed({ checks }: VerdictDocument): readonly string[] {
  return checks.filter(({ verdict }) => verdict !== "pass").map(({ name }) => name);
}

const killed = await run({ steps: [KILL], converge: "service" });

function edited(fields: Partial<Recovery>): VerdictDocument {
  return { ...killed, recovery: killed.recovery.map((entry) => ({ ...entry, ...fields })) };
}

await t.test("limits may be one number, a duration, a percentage or one per bed", async (t) => {
  const expect = {
    interruptionMaxMs: 5,
    maxDowntimeMs: { sim: "2s", local: 1 },
    minAvailability: "99.9%",
  };
  const result = await run({ steps: [KILL], converge: "service", expect });
  t.same(notPassed(result), ["expectations", "gates"]);
  t.match(result.gates, [
    { limit: 2_000, verdict: "pass" },
    { limit: 0.999, verdict: "fail" },
  ]);
});

await t.test("an unmeasured value never passes", async (t) => {
  const gates = {
    maxDowntimeMs: 1e9,
    maxRedundancyMs: 1e9,
    minAvailability: 0,
    maxWriteLatencyMs: 1e9,
    maxLostWrites: 1e9,
    maxRpoMs: 1e9,
  };
  const results = evaluateGates({ ...killed, recovery: [], availability: null, checks: [] }, gates);
  t.same(
    results.map(({ verdict }) => verdict),
    Array(6).fill("unknown"),
  );
  t.throws(() => assertGates(killed, gates), /redundancy was not restored/);
});

await t.test("assertGates bounds a coarse downtime and rejects invalid gates", async (t) => {
  const gates = { maxDowntimeMs: 1_000 };
  const coarse = (measuredMs: number | null) =>
    edited({ interruptionMs: null, measuredMs, resolutionMs: 60 });
  t.doesNotThrow(() => assertGates(coarse(900), gates));
  for (const ms of [990, 3_500, null]) t.throws(() => assertGates(coarse(ms), gates), /downtime/);
  t.throws(() => assertGates({ ...killed, verdict: "broken" }, gates), /broken/);
  t.throws(() => assertGates(killed, { maxDowntime: 1 } as Gates), /unknown gate/);
  t.throws(() => assertGates(killed, { minAvailability: 99 }), /from 0 to 1/);
});

await t.test("an intended outage is exempt from flags, not from its own limits", async (t) => {
  const plan = {
    bed: "sim",
    converge: "service",
    gates: { maxDowntimeMs: 1, maxRedundancyMs: 1 },
  } as const;
  const verdicts = (expect: object): string => {
    const results = gatesOfRun({ ...plan, expect }, killed);
    const [check] = checkGates(results);
    const outcome = check?.isSkipped ? "not judged" : check?.verdict;
    return `${results.map(({ verdict }) => verdict).join()}: ${outcome}`;
  };
  t.equal(verdicts({}), "fail,exempt: fail");
  t.equal(verdicts({ intendedOutage: "why" }), "exempt,exempt: not judged");
  t.equal(verdicts({ intendedOutage: "why", maxDowntimeMs: 1 }), "fail,exempt,exempt: fail");
});

await t.test("--max-redundancy applies whenever the run waits for redundancy", async (t) => {
  for (const converge of ["duplex", "redundant", "resolved"] as const) {
    const plan = { bed: "sim", converge, expect: {}, gates: { maxRedundancyMs: 100 } } as const;
    t.match(gatesOfRun(plan, edited({ redundantMs: 101 })), [{ verdict: "fail" }], converge);
    t.match(gatesOfRun(plan, edited({ redundantMs: 100 })), [{ verdict: "pass" }], converge);
  }
});

await t.test("lost data is gated even if the outage is intended", async (t) => {
  const verdicts = (gates: Gates, figures: Partial<VerdictDocument>): string =>
    gatesOfRun(
      { bed: "sim", converge: "service", expect: { intendedOutage: "why" }, gates },
      { ...killed, ...figures },
    )
      .map(({ verdict }) => verdict)
      .join();
  const none = { maxLostWrites: 0, maxRpoMs: 0 };
  const lost = { acknowledged: 5, oldestMs: 80 };
  t.equal(verdicts(none, {}), "pass,pass");
  const checks = [notJudged("durability", "an HTTP workload checks no data")];
  t.equal(verdicts(none, { checks }), "unknown,unknown");
  t.equal(verdicts({ maxLostWrites: 5, maxRpoMs: 80 }, { lost }), "pass,pass");
  t.equal(verdicts({ maxLostWrites: 4, maxRpoMs: 79 }, { lost }), "fail,fail");
  const dr = { promotions: [], lagMs: { n: 1, p50: 90, p95: 90, max: 3_000 } };
  t.equal(verdicts(none, { dr }), "pass,fail", "without a promotion, the lag counts");
  const sides = ["a", "b"].map((host) => ({ host, acknowledged: 3, readBack: 3, blocks: 1 }));
  const open = { fromMs: 0, isResolved: false, sides, bothBlocks: 1 };
  const resolved = { ...open, isResolved: true, discarded: "b", durationMs: 900 };
  t.equal(verdicts(none, { splitBrain: open }), "unknown,unknown");
  const givenUp = { acknowledged: 3, givenUp: 3, oldestMs: 900 };
  t.equal(verdicts(none, { splitBrain: resolved, lost: givenUp }), "fail,fail");
});

await t.test("redundancy that only the final heal restores does not count", async (t) => {
  const result = await run({ steps: [{ ...KILL, fault: "isolate-host" }], converge: "service" });
  t.match(result, { verdict: "pass", recovery: [{ redundantMs: null }] });
});

await t.test("an unexpected split brain is the first failure, with its cost", async (t) => {
  const { verdict, checks } = await run({
    topology: { quorum: "none", switches: "two", peerLoss: "continue" },
    clients: { sites: ["a", "b"] },
    steps: [{ atMs: 0, fault: "blackhole-link", on: "between-sites", forMs: 800 }],
    checks: undefined,
    budget: "outside",
    converge: "resolved",
  });
  t.equal(verdict, "fail");
  t.match(checks[0], {
    name: "split-brain",
    verdict: "fail",
    why: /a and b both ran the VM from [\d.]+ s for \d+ ms; [1-9]\d* writes that [ab] .* discarded/,
  });
});

await t.test("slow writes fail the latency gate although downtime is short", async (t) => {
  const steps = [{ ...SLOW, slowMs: 100, forMs: 6_000 }];
  const result = await run({ steps, expect: { maxDowntimeMs: 400, maxWriteLatencyMs: 400 } });
  t.match(result.gates, [{ verdict: "pass" }, { verdict: "fail" }]);
  const { before, during, after } = result.recovery[0]?.writeLatencyMs ?? {};
  t.ok((before?.p50 ?? Number.NaN) < 5);
  t.ok((during?.p50 ?? Number.NaN) > 400);
  t.ok((after?.p50 ?? Number.NaN) < 100);
});

await t.test("queued writes are not divergence; timed-out writes pass no gate", async (t) => {
  const result = await run({
    steps: [{ ...SLOW, slowMs: 400 }],
    workload: "reference",
    converge: "service",
    expect: { maxWriteLatencyMs: "10s" },
  });
  t.equal(result.checks.find(({ name }) => name === "divergence")?.verdict, "pass");
  t.match(result.gates, [{ verdict: "unknown", why: /or more/ }]);
});

await t.test("a pair that serves but never resyncs fails convergence only", async (t) => {
  const cut = { atMs: 0, fault: "blackhole-link", on: "a", channels: ["alink", "mgmt"] };
  const result = await run({ steps: [cut], deadlineMs: 1_000 });
  t.same(notPassed(result), ["convergence"]);
  t.equal(result.recovery[0]?.silentMs, undefined, "the audit's pause is not an outage");
});

await t.test("a stop for lack of quorum is explained, and still gated", async (t) => {
  const span = { atMs: 0, forMs: 1_000 };
  const restart = { ...span, fault: "restart-host", on: "a" };
  for (const loss of [{ fault: "kill-quorum" }, { fault: "refuse-link", on: "q1" }]) {
    const result = await run({
      steps: [{ ...span, ...loss }, restart],
      expect: { maxDowntimeMs: 500 },
    });
    t.match(result.unavailableByDesign, [
      { why: /a was down and host b could not reach a quorum/ },
    ]);
    t.equal(result.gates?.[0]?.verdict, "fail");
  }
  const dark = await run({
    topology: { quorum: "one", preferred: "a", quorumSite: ["a"] },
    steps: [{ ...span, fault: "cut-site-power", on: "a" }],
  });
  t.match(dark.unavailableByDesign, [{ why: /b could not reach a quorum/ }]);
  const failover = await run({ steps: [{ ...span, fault: "isolate-host", on: "a" }] });
  t.equal(failover.unavailableByDesign, undefined);
});

await t.test("late client timers mark a run as overloaded", async (t) => {
  const lags = (...ms: number[]) =>
    ms.map((lag, at) => ({ type: "lag", at, lagUs: lag * 1_000 }) as const);
  t.equal(killed.overload, undefined);
  t.match(overloadIn(lags(2, 40, 30), [], null), /overloaded.*40 ms late/);
  t.equal(overloadIn(lags(2, 3, 90), [], 1), null, "lag after the measurement does not count");
});

await t.test("the limit on divergence applies to the peak, although the run heals", async (t) => {
  const steps = [{ atMs: 0, fault: "pause-host", on: "active", forMs: "1s" }];
  const healed = await run({ steps, expect: { maxDivergenceBlocks: "4KiB" } });
  const { peakBlocks = 0, durationMs = 0, endBlocks } = healed.divergence;
  t.same([healed.verdict, notPassed(healed), endBlocks], ["fail", ["gates"], 0]);
  t.match(healed.gates, [{ limit: 1, value: peakBlocks }]);
  t.ok(durationMs > 800 && durationMs < (healed.recovery[0]?.redundantMs ?? 0), `${durationMs} ms`);
  const verdictAt = (maxDivergenceBlocks: number, divergence = healed.divergence) =>
    evaluateGates({ ...healed, divergence }, { maxDivergenceBlocks })[0]?.verdict;
  t.equal(verdictAt(peakBlocks), "pass");
  t.equal(verdictAt(peakBlocks - 1), "fail");
  t.equal(verdictAt(99, { knownBlocks: 0, silentBlocks: 0, way: "none" }), "unknown");
});

await t.test("--max-divergence fails a run, exempts Level 1 and refuses a server", async (t) => {
  const command = async (line: string): Promise<string> => {
    const { out, err } = await commandHere(folder, "run", ...line.split(" "));
    return out + err;
  };
  const quick = "--bed=sim --seed=1 --workload=short --max-divergence";
  t.match(await command(`level2/hang-active ${quick}=1`), /^FAIL.*peak divergence \d+ blocks/s);
  t.match(await command(`level1/kill-host ${quick}=1`), /^PASS.*exempt/s);
  t.match(await command(`level2/hang-active ${quick}=2s`), /must be a number of 4 KiB blocks/);
  t.match(await command("etcd/kill-leader --max-divergence=1"), /needs the pair's mirrored disks/);
});
