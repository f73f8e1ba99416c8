/**
 * Whatever goes wrong, a run gives the verdict that its evidence supports, leaves a readable
 * folder, and tears its cluster down. The shipped scenarios run on a fake rig: an in-memory
 * stand-in for the harness's handle on a cluster. `Wrongs` makes it misbehave in one way per test.
 */

import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import * as v from "valibot";
import { inject } from "../../../chaos/faults/registry.ts";
import { loadScenario } from "../../../chaos/plan/catalogue.ts";
import { type Plan, parsePlan, planRun } from "../../../chaos/plan/plan.ts";
import { judgeRun } from "../../../chaos/run/judge-run.ts";
import { recheckRun } from "../../../chaos/run/recheck.ts";
import {
  type RunOptions,
  type RunOutcome,
  runScenario,
  type StartBed,
} from "../../../chaos/run/run.ts";
import { HandFaults } from "../../../chaos/run/steps/by-hand.ts";
import { readEvents, readHistory, readObject } from "../../../harness/record/reader.ts";
import type { RunEvent, VerdictDocument } from "../../../harness/record/types.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { systemOf } from "../../../harness/systems/registry.ts";
import { summaryView } from "../../../reports/model/summary.ts";
import type { Wrongs } from "../fake-parts.ts";
import { createFakeRig, type FakeRig } from "../fake-rig.ts";

const KILL = loadScenario("level2/kill-active");
const ISOLATE = loadScenario("level2/isolate-active");
const RETURN = loadScenario("level2/hang-standby");
const SEED = 7;
const NONE = { images: [] };

const root = mkdtempSync(join(tmpdir(), "faultline-run-"));
t.teardown(() => rmSync(root, { recursive: true, force: true }));

interface Ran extends RunOutcome {
  readonly rig: FakeRig | null;
}

async function run(
  wrongs: Wrongs,
  more: {
    scenario?: typeof KILL;
    startBed?: StartBed;
    signal?: AbortSignal;
    bed?: "sim" | "local";
    plan?: Plan;
    keep?: RunOptions["keep"];
    onProgress?: RunOptions["onProgress"];
  } = {},
): Promise<Ran> {
  let rig: FakeRig | null = null;
  const start: StartBed = (spec, { runDir }) => {
    rig = createFakeRig(spec.preferred, runDir, wrongs);
    return Promise.resolve(rig);
  };
  const plan = more.plan ?? planRun(more.scenario ?? KILL, { seed: SEED, bed: more.bed ?? "sim" });
  const outcome = await runScenario(plan, {
    startBed: more.startBed ?? start,
    runRoot: root,
    startedAt: new Date(0),
    commit: "c0ffee",
    environment: { node: process.version },
    replayOf: (folder) => `again ${folder}`,
    onProgress: more.onProgress ?? (() => undefined),
    ...(more.signal === undefined ? {} : { signal: more.signal }),
    ...(more.keep === undefined ? {} : { keep: more.keep }),
  });
  return { ...outcome, rig };
}

const checkNamed = (verdict: VerdictDocument, name: string): string => {
  const check = verdict.checks.find((candidate) => candidate.name === name);
  return `${check?.verdict}: ${check?.why}`;
};

await t.test("a pair that takes over and loses nothing passes, with all figures", async (t) => {
  const { verdict, folder, rig, isInterrupted } = await run({});
  t.equal(verdict.verdict, "pass", JSON.stringify(verdict.checks));
  t.equal(isInterrupted, false);
  const [recovery] = verdict.recovery;
  t.match(recovery, { fault: "kill-host", target: rig?.resolve("standby"), redundantMs: null });
  // A write takes 1 ms, and one starts every 2 ms. The last ack is at most 2 ms before the kill.
  // The next is at most 4 ms after the takeover, which takes 200 ms.
  t.ok((recovery?.interruptionMs ?? 0) >= 200, "the downtime covers the takeover");
  t.ok((recovery?.interruptionMs ?? 999) <= 206, "the downtime ends with the first write");
  t.same(verdict.divergence, { knownBlocks: 0, silentBlocks: 0, way: "none" });
  t.equal(verdict.lost.acknowledged, 0);
  t.equal(verdict.replay, `again ${folder}`);
  t.equal(verdict.proxy, "none (fake)");
  t.end();
});

await t.test("an exit on a broken invariant fails, whichever checks are chosen", async (t) => {
  for (const checks of [KILL.checks, KILL.checks.filter((name) => name !== "invariants")]) {
    const { verdict, folder } = await run({}, { scenario: { ...KILL, checks } });
    t.equal(verdict.verdict, "pass", JSON.stringify(verdict.checks));
    const plan = parsePlan(JSON.stringify(readObject(join(folder, "plan.json"))), "plan.json");
    const { lines } = readHistory(join(folder, "history.ndjson"));
    const events = readEvents(join(folder, "events.ndjson")).lines;
    const end = { process: "q1", status: 10, signal: null, expected: false };
    const ended = { at: events.at(-1)?.at ?? 0, source: "harness", what: "exit", ...end } as const;
    const again = judgeRun(plan, { lines, events: [...events, ended] });
    t.same(
      again.checks.filter(({ verdict }) => verdict === "fail").map(({ name }) => name),
      [checks.includes("invariants") ? "invariants" : "processes"],
      "and it is reported once",
    );
  }
});

await t.test("heal, final reads, quiesce, audit and teardown come in this order", async (t) => {
  const { rig } = await run({}, { scenario: ISOLATE });
  const words = rig?.calls.map((call) => call.split(" ")[0]);
  const first = ["quiesce", "disks", "release"];
  const last = ["finish", "quiesce", "disks", "teardown"];
  t.same(words, ["workload", "cut", "mend", ...first, ...last]);
  t.end();
});

await t.test("the folder holds what was planned, what happened, and the verdict", async (t) => {
  const { folder, verdict } = await run({});
  const names = [
    "plan.json",
    "setup.json",
    "environment.json",
    "history.ndjson",
    "events.ndjson",
    "verdict.json",
  ];
  for (const name of names) t.ok(readdirSync(folder).includes(name), name);
  t.same(readObject(join(folder, "verdict.json")), verdict);
  const plan = readObject(join(folder, "plan.json"));
  t.same(parsePlan(JSON.stringify(plan), "plan.json"), planRun(KILL, { seed: SEED, bed: "sim" }));
  t.ok(readHistory(join(folder, "history.ndjson")).lines.length > 1_000, "the history is whole");
  const { lines } = readEvents(join(folder, "events.ndjson"));
  const faults = lines.filter(({ what }) => what === "fault").map(({ state }) => state);
  t.same(faults, ["injected", "healed"]);
  t.equal(lines.filter(({ what }) => what === "converged").length, 1);
  t.end();
});

await t.test("each misbehaviour of the pair fails the matching check", async (t) => {
  const table: readonly (readonly [string, Wrongs])[] = [
    ["durability", { losesWrite: true }],
    ["divergence", { diverges: true }],
    ["divergence-at-end", { divergesLate: true }],
    ["convergence", { noTakeover: true }],
  ];
  for (const [name, wrongs] of table) {
    const { verdict, rig } = await run(wrongs);
    t.equal(verdict.verdict, "fail", name);
    t.match(checkNamed(verdict, name), /^fail/, name);
    t.equal(rig?.calls.at(-1), "teardown", name);
  }
  t.end();
});

await t.test("a redundant pair needs equal disks, whatever the plan waits for", async (t) => {
  const scenario = { ...RETURN, converge: "service" } as const;
  const { verdict } = await run({ differsWarm: true }, { scenario });
  t.match(checkNamed(verdict, "divergence"), /^fail/);
  const right = await run({}, { scenario });
  t.match(checkNamed(right.verdict, "divergence"), /^pass/);
  t.end();
});

await t.test("a fault without effect makes the run unknown", async (t) => {
  const missed = await run({ killMisses: true });
  t.equal(missed.verdict.verdict, "unknown");
  t.match(checkNamed(missed.verdict, "faults"), /^unknown.*alive after its kill/);
  const leak = await run({ leaksOn: "a>b/alink1" }, { scenario: ISOLATE });
  t.equal(leak.verdict.verdict, "unknown");
  t.match(checkNamed(leak.verdict, "faults"), /^unknown.*nothing was stopped on a>b\/alink1/);
  t.end();
});

await t.test("redundancy lost by itself: no fault is injected, verdict unknown", async (t) => {
  const { verdict, rig } = await run({ fallsApart: true });
  t.equal(verdict.verdict, "unknown");
  t.match(checkNamed(verdict, "faults"), /^unknown: none injected.*before the first fault/);
  t.match(checkNamed(verdict, "durability"), /^pass/, "safety is judged all the same");
  const first = ["quiesce", "disks", "release"];
  t.same(rig?.calls, ["workload", ...first, "finish", "quiesce", "disks", "teardown"]);
  const { verdict: whole } = await run({ fallsApart: true }, { scenario: RETURN });
  t.equal(whole.verdict, "unknown", "nor are equal disks required, although the plan ends duplex");
  t.match(checkNamed(whole, "divergence"), /^pass/);
  const apart = { scenario: loadScenario("split/without-quorum") };
  const { verdict: split } = await run({ fallsApart: true }, apart);
  t.equal(split.verdict, "unknown", "nor a split brain");
  t.end();
});

await t.test("a kill with no write under way makes a simulated run unknown", async (t) => {
  const { verdict } = await run({ idle: true });
  t.equal(verdict.verdict, "unknown");
  t.match(checkNamed(verdict, "unfinished-write"), /^unknown: 0 writes/);
  t.end();
});

await t.test("a harness failure makes the run broken, with code and hint", async (t) => {
  const table: readonly (readonly [string, Wrongs])[] = [
    ["CONTROL_LOST", { killThrows: true }],
    ["LEFTOVERS", { leaves: "port 7001" }],
    ["INTERNAL", { teardownThrows: true }],
  ];
  for (const [code, wrongs] of table) {
    const { verdict, rig, folder } = await run(wrongs);
    t.equal(verdict.verdict, "broken", code);
    t.equal(verdict.broken?.code, code);
    t.ok(verdict.broken?.hint !== "", "there is a hint");
    t.equal(rig?.calls.at(-1), "teardown", code);
    t.match(readObject(join(folder, "verdict.json")), { verdict: "broken" });
  }
  t.end();
});

await t.test(
  "a pair that never becomes redundant is a bed's doing, and in simulated time its own",
  async (t) => {
    const { verdict, folder } = await run({ neverDuplex: true });
    t.equal(verdict.verdict, "fail");
    t.match(checkNamed(verdict, "start"), /^fail: the cluster was not redundant within 10000 ms/);
    const again = recheckRun(folder, folder);
    t.match(again, { verdict: "fail", checks: [{ name: "start" }] }, "by the record alone");
    const real = await run({ neverDuplex: true }, { bed: "local" });
    t.equal(real.verdict.broken?.code, "NO_CONVERGENCE");
    t.end();
  },
);

await t.test("the output for another system never mentions a pair", async (t) => {
  const etcd = planRun(loadScenario("any/kill-primary", "etcd"), { seed: SEED, bed: "local" });
  const endings = [
    [{ neverDuplex: true }, /the cluster was not redundant/],
    [{ fallsApart: true }, /the cluster lost redundancy/],
    [{ noTakeover: true }, /"convergence","verdict":"fail"/],
  ] as const;
  for (const system of ["etcd", "redis-sentinel", "postgres", "/shop/compose.yml"]) {
    for (const [wrongs, expected] of endings) {
      const options = v.parse(v.object(systemOf({ system }).options), {});
      const plan = { ...etcd, topology: { ...etcd.topology, system, options } };
      const lines: string[] = [];
      const { verdict } = await run(wrongs, { plan, onProgress: (line) => lines.push(line) });
      const text = JSON.stringify([lines, verdict, summaryView(verdict)]);
      t.match(text, expected, system);
      t.notMatch(text, /\bpair\b/i, system);
    }
  }
});

await t.test("a cluster that fails to start leaves a broken run with its plan", async (t) => {
  const startBed: StartBed = () =>
    Promise.reject(new HarnessError("PORT_TAKEN", "port 7001 is taken", { hint: "End it." }));
  const { verdict, folder } = await run({}, { startBed });
  t.equal(verdict.broken?.code, "PORT_TAKEN");
  t.equal(verdict.proxy, "none (not started)");
  t.ok(readdirSync(folder).includes("plan.json"), "the plan is kept");
  t.end();
});

await t.test("a failed assertion in a simulated core fails the run, and is named", async (t) => {
  const { verdict, folder } = await run({ breaksRule: true });
  t.equal(verdict.verdict, "fail");
  t.match(checkNamed(verdict, "invariants"), /^fail: a rule of the core/);
  const { lines } = readEvents(join(folder, "events.ndjson"));
  t.match(lines.at(-1), { source: "invariant", what: "violation" });
  t.end();
});

await t.test("an interrupted run is torn down, kept, and unknown", async (t) => {
  const interruption = new AbortController();
  interruption.abort();
  const { verdict, rig, isInterrupted, folder } = await run({}, { signal: interruption.signal });
  t.equal(isInterrupted, true);
  t.equal(verdict.verdict, "unknown");
  t.equal(rig?.calls.at(-1), "teardown");
  t.match(readObject(join(folder, "verdict.json")), { verdict: "unknown" });
  t.end();
});

await t.test("the history of an unfinished run is counted and checked", async (t) => {
  const interruptedAt = (line: string, wrongs: Wrongs): Promise<Ran> => {
    const interruption = new AbortController();
    const onProgress = (it: string): void => (it === line ? interruption.abort() : undefined);
    return run(wrongs, { signal: interruption.signal, onProgress });
  };
  const whole = (await run({})).verdict.operations;
  const late = "comparing the disks";
  const table = [
    ["unknown", 0, await interruptedAt(late, {})],
    ["fail", 1, await interruptedAt(late, { losesWrite: true })],
    ["broken", 0, await run({ teardownThrows: true })],
    ["broken", 1, await run({ teardownThrows: true, losesWrite: true })],
  ] as const;
  for (const [expected, lost, { verdict, folder }] of table) {
    t.match(verdict, { verdict: expected, operations: whole, lost: { acknowledged: lost } });
    t.match(checkNamed(verdict, "durability"), lost === 0 ? /^pass/ : /^fail/);
    t.same(recheckRun(folder, folder).stored?.differences, []);
  }
  const { verdict, folder } = await interruptedAt("converged", { losesWrite: true });
  t.match(verdict, { verdict: "unknown", lost: { acknowledged: 0 } }, "nothing was read back");
  t.ok(verdict.operations.ok > 0);
  t.same(recheckRun(folder, folder).stored?.differences, []);
});

await t.test("manual faults on a failed run's cluster do not alter its verdict", async (t) => {
  let before: VerdictDocument | null = null;
  const kept: string[] = [];
  const { verdict, folder } = await run(
    { losesWrite: true },
    {
      async keep(rig, left) {
        if ("guide" in rig) throw new Error("the simulator has no containers");
        before = left.verdict;
        const faults = new HandFaults(rig, { images: [], open: left.faults }, () => undefined);
        t.match(await faults.heal(null), [{ fault: "kill-host", state: "healed" }]);
        t.ok(
          rig.hosts().every(({ alive }) => alive),
          "the host that the plan left dead lives",
        );
        for (const on of ["a", "b"]) await faults.inject({ fault: "kill-host", on }, null);
      },
    },
  );
  t.equal(verdict.verdict, "fail");
  t.same(verdict, before, "it is what the person was told");
  const { lines } = readHistory(join(folder, "history.ndjson"));
  const { lines: events } = readEvents(join(folder, "events.ndjson"));
  const plan = planRun(KILL, { seed: SEED, bed: "sim" });
  t.same(judgeRun(plan, { lines, events }).checks, verdict.checks, "the record says the same");
  await run({}, { keep: async (_, left) => void kept.push(left.verdict.verdict) });
  t.same(kept, ["pass"], "a cluster that passed is kept too");
  t.end();
});

await t.test("equal seeds give byte-identical history and events", async (t) => {
  const [one, two] = [await run({}), await run({})];
  for (const name of ["history.ndjson", "events.ndjson"]) {
    const lines = (folder: string): readonly unknown[] =>
      name === "events.ndjson"
        ? readEvents(join(folder, name)).lines
        : readHistory(join(folder, name)).lines;
    t.same(lines(one.folder), lines(two.folder), name);
  }
  t.end();
});

await t.test(
  "an isolated host keeps its LAN and loses every other link, until healed",
  async (t) => {
    const rig = createFakeRig("a", root, {});
    const fault = await inject(
      { fault: "isolate-host", on: "active", cut: "blackhole" },
      rig,
      NONE,
    );
    const cut = ["a>b/alink0", "a>b/alink1", "b>a/mgmt", "a>q1/quorum"];
    t.same([...rig.cutLinks.keys()], cut);
    t.equal(fault.proof().hasBitten, false, "nothing was stopped yet");
    await rig.until(10_000);
    t.equal(fault.proof().hasBitten, true, "each link has stopped something");
    await fault.heal();
    await fault.heal();
    t.same([...rig.cutLinks], [], "healing twice is harmless");
    t.end();
  },
);

await t.test("a cut that fails half-way leaves no link cut", async (t) => {
  const rig = createFakeRig("a", root, {});
  const cut = rig.cut.bind(rig);
  rig.cut = async (links, kind, direction) => {
    await cut(links.slice(0, 2), kind, direction);
    throw new HarnessError("PROXY_FAILED", "half", { hint: "None." });
  };
  await t.rejects(inject({ fault: "isolate-host", on: "a", cut: "jam" }, rig, NONE), {
    message: "half",
  });
  t.same([...rig.cutLinks], []);
  t.end();
});

await t.test("a killed host stays dead when healed; its exit proves the fault", async (t) => {
  const rig = createFakeRig("a", root, {});
  const fault = await inject({ fault: "kill-host", on: "active" }, rig, NONE);
  await fault.heal();
  await fault.heal();
  t.equal(rig.alive("a"), false);
  t.match(fault.proof(), { hasBitten: true, why: /SIGKILL/ });
  t.end();
});

await t.test("a target that does not exist is refused", async (t) => {
  const rig = createFakeRig("a", root, {});
  await t.rejects(inject({ fault: "kill-host", on: "c" }, rig, NONE), { code: "BAD_SCENARIO" });
  const events: readonly RunEvent[] = rig.events();
  t.equal(events.filter(({ what }) => what === "fault").length, 0);
  t.end();
});
