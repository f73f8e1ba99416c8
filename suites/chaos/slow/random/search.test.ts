/** A search checks after each round, stops at the first violation, and keeps to its time limit. */

import t, { type Test } from "tap";
import { planRun } from "../../../../chaos/plan/plan.ts";
import { scenarioFrom } from "../../../../chaos/plan/scenario.ts";
import { bedStarter } from "../../../../chaos/run/beds.ts";
import { checkersOf, setupOf } from "../../../../chaos/run/judge-run.ts";
import { runScenario, type StartBed } from "../../../../chaos/run/run.ts";
import { Search, type SearchLimits } from "../../../../chaos/run/steps/search.ts";
import { judgeUnfinished } from "../../../../chaos/run/verdict/unfinished.ts";
import type { HistoryLine, RunEvent } from "../../../../harness/record/types.ts";
import type { LiveHistory } from "../../../../harness/rig/client.ts";
import { HUNG_AFTER_MS } from "../../../support/hung.ts";

t.setTimeout(HUNG_AFTER_MS);

const UNLIMITED = { lastRoundAt: Infinity, stopAt: Infinity, keepGoing: false };
const ROUND = { when: { after: "recovered" }, fault: "pause-host", on: "standby", forMs: 20 };
const FIELDS = { swarm: true, workload: "short", converge: "service", steps: [ROUND, ROUND] };
const PLAN = planRun(scenarioFrom("mine", FIELDS), { seed: 1, bed: "sim" });

/** A store with one client, on a virtual clock. */
class Model {
  readonly data = new Map<string, string>();
  readonly lines: HistoryLine[] = [];
  readonly findings: string[] = [];
  readonly readKeys: string[] = [];
  nowUs = 0;
  #listener: (line: HistoryLine) => void = () => undefined;

  perform(key: string, value: string | null, role: "load" | "readback" = "load"): void {
    const common = { process: 1, op: this.lines.length + 1 };
    const f = value === null ? "read" : "write";
    const result = value === null ? (this.data.get(key) ?? null) : null;
    if (value !== null) this.data.set(key, value);
    this.lines.push({ type: "invoke", at: this.nowUs + 1, ...common, f, key, value, role });
    this.lines.push({ type: "ok", at: this.nowUs + 2, ...common, value: result });
    this.nowUs += 2;
    for (const line of this.lines.slice(-2)) this.#listener(line);
  }

  /** A search in its first round, in which a fault has taken effect. */
  async search(limits: Partial<SearchLimits> = {}, checks = PLAN.checks): Promise<Search> {
    const live: LiveHistory = {
      follow: (listener) => {
        this.#listener = listener;
      },
      read: async (reads) => {
        for (const { key } of reads) this.perform(key, null);
        return reads.map(({ key }) => this.readKeys.push(key)).length;
      },
    };
    const all: { proof: { hasBitten: boolean; why: string } }[] = [];
    const rig = { now: () => this.nowUs, report: () => undefined };
    const onFinding = (line: string): void => void this.findings.push(line);
    const run = { rig, plan: { ...PLAN, checks }, injections: { all }, live, onFinding };
    const search = new Search(run, { ...UNLIMITED, ...limits });
    await search.beforeRound();
    all.push({ proof: { hasBitten: true, why: "" } });
    return search;
  }

  loseWrite(key: string): void {
    this.perform(key, "acknowledged");
    this.data.delete(key);
  }
}

await t.test("each round's writes are read once, and a lost one ends the rounds", async (t) => {
  const model = new Model();
  const search = await model.search();
  model.perform("register", null);
  model.perform("first", "kept");
  t.equal(await search.beforeRound(), null);
  t.strictSame(model.findings, []);
  model.loseWrite("second");
  t.match(await search.beforeRound(), /stopped at a violation/);
  t.strictSame(model.readKeys, ["first", "second"]);
  t.match(model.findings, [/^mine seed 1: violation after .*second/]);
});

await t.test("--keep-going prints the first finding and continues", async (t) => {
  const model = new Model();
  const search = await model.search({ keepGoing: true });
  model.perform("register", null);
  for (const key of ["first", "second"]) {
    model.loseWrite(key);
    t.equal(await search.beforeRound(), null);
  }
  t.equal(model.findings.length, 1);
});

await t.test("nothing is read early where the final checks let a replica lag", async (t) => {
  for (const hasLoadReads of [true, false]) {
    const model = new Model();
    const search = await model.search({}, hasLoadReads ? ["durability"] : PLAN.checks);
    if (hasLoadReads) model.perform("register", null);
    model.loseWrite("late");
    t.equal(await search.beforeRound(), null);
    t.strictSame([model.readKeys, model.findings], [[], []]);
  }
});

await t.test("a round starts only if the longest one so far would fit", async (t) => {
  const model = new Model();
  const search = await model.search({ stopAt: Date.now() + 3_600_000 });
  model.nowUs += 600e6;
  t.equal(await search.beforeRound(), null);
  model.nowUs += 3_600e6;
  t.match(await search.beforeRound(), /time limit/);
});

/** A simulated run whose read-back hangs until the time limit expires. */
function runUntilCut(t: Test, lastRoundAt: number): ReturnType<typeof runScenario> {
  const timeUp = new AbortController();
  t.capture(AbortSignal, "timeout", () => timeUp.signal);
  const finish = (): Promise<void> => new Promise(() => timeUp.abort());
  const startBed: StartBed = async (spec, run) => {
    const rig = await bedStarter("sim", { env: {} })(spec, run);
    const start = rig.startWorkload.bind(rig);
    const startWorkload: typeof start = async (load) =>
      Object.assign(await start(load), { finish });
    return Object.assign(rig, { startWorkload });
  };
  return runScenario(PLAN, {
    startBed,
    runRoot: t.testdir(),
    startedAt: new Date(),
    commit: "test",
    environment: {},
    replayOf: () => "",
    onProgress: () => undefined,
    search: { ...UNLIMITED, lastRoundAt, stopAt: Date.now() + 3_600_000 },
  });
}

await t.test("a run that the time limit cuts short is unknown", async (t) => {
  const { verdict, isInterrupted } = await runUntilCut(t, Infinity);
  t.match([verdict.verdict, isInterrupted], ["unknown", false]);
  t.match(verdict.checks.at(-1), { name: "run", why: /--time-limit ended the run/ });
});

await t.test("it does not count if its first round started too late", async (t) => {
  t.match(await runUntilCut(t, 0), { isInterrupted: true });
});

await t.test("a run that was cut short says how long the system had been silent", async (t) => {
  const model = new Model();
  model.perform("key", "value");
  const cut: RunEvent = { at: 42e6, source: "harness", what: "cut-short", by: "time-limit" };
  const whyOf = (lines: readonly HistoryLine[]): string | undefined =>
    judgeUnfinished(
      { plan: PLAN, setup: setupOf(PLAN), lines, events: [cut] },
      checkersOf(PLAN),
      "interrupted",
    ).checks.at(-1)?.why;
  t.match(whyOf(model.lines), /the last request had succeeded 42\.0 s earlier/);
  t.match(whyOf([]), /no request had succeeded/);
});

await t.test("a read-back that was cut short does not prove a loss", async (t) => {
  const model = new Model();
  model.loseWrite("late");
  model.perform("late", null, "readback");
  const lines: HistoryLine[] = [...model.lines, { type: "phase", at: 100, phase: "end" }];
  const verdictOf = (cutAt: number, checks: typeof PLAN.checks): string => {
    const cut: RunEvent = { at: cutAt, source: "harness", what: "cut-short", by: "time-limit" };
    return judgeUnfinished(
      { plan: { ...PLAN, checks }, setup: setupOf(PLAN), lines, events: [cut] },
      checkersOf(PLAN),
      "interrupted",
    ).verdict;
  };
  t.equal(verdictOf(50, ["durability"]), "unknown");
  t.equal(verdictOf(150, ["durability"]), "fail", "the read-back was complete");
  t.equal(verdictOf(50, ["durability", "linearizability"]), "fail", "no read may be stale");
});
