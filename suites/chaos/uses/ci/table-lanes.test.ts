/**
 * The schedule of a service table whose stacks run side by side. A cell is one fault on one service,
 * and a stack is the running services. Scripted cells go through their phases on a virtual clock.
 */
import { setImmediate } from "node:timers/promises";
import t from "tap";
import type { Plan } from "../../../../chaos/plan/plan.ts";
import { runLanes } from "../../../../chaos/uses/ci/table/lanes.ts";
import type { CellTask } from "../../../../chaos/uses/ci/table/shared-stack.ts";
import { Table } from "../../../../chaos/uses/ci/table/table.ts";
import { type Outcome, verdictOf } from "./cell-outcomes.ts";

const RUNS = t.testdir();
const JOBS = 3;
const SECONDS = { start: 6, load: 8, stability: 10, drain: 70 };

interface Span {
  readonly name: string;
  readonly what: "start" | "load" | "wait";
  readonly from: number;
  readonly to: number;
  /** The stacks that existed at its beginning. */
  readonly stacks: number;
}

/** Outcomes by cell, one for each attempt. Further attempts pass. */
type Script = Record<string, (Outcome | "throws" | "interrupts")[]>;

class Simulation {
  now = 0;
  stacks = 0;
  readonly spans: Span[] = [];
  readonly lines: string[] = [];
  readonly periods: (number | undefined)[] = [];
  readonly interruption = new AbortController();
  readonly #timers: { readonly at: number; readonly wake: () => void }[] = [];

  async run(script: Script, jobs: number): Promise<Table> {
    const progress = (line: string): void => void this.lines.push(`${this.now} ${line}`);
    const tasks = Object.entries(script).map(([name, outcomes]) => this.#task(name, outcomes));
    const { signal } = this.interruption;
    const by = { cwd: "", env: {}, signal, progress, named: Object.keys(script) };
    const table = new Table(tasks.length, { ...by, onResult: () => undefined });
    const ending = Promise.allSettled([runLanes(table, tasks, jobs)]);
    for (await setImmediate(); this.#timers.length > 0; await setImmediate()) {
      const timer = this.#timers.sort((left, right) => left.at - right.at).shift();
      this.now = timer?.at ?? this.now;
      timer?.wake();
    }
    const [end] = await ending;
    if (end.status === "rejected") throw end.reason;
    return table;
  }

  loadsOf(name: string): readonly Span[] {
    return this.spans.filter((span) => span.name === name && span.what === "load");
  }

  #spend(name: string, what: Span["what"], seconds: number): Promise<void> {
    const to = this.now + seconds;
    this.spans.push({ name, what, from: this.now, to, stacks: this.stacks });
    return new Promise((wake) => this.#timers.push({ at: to, wake }));
  }

  #task(name: string, outcomes: Script[string]): CellTask {
    const [fault = "", target = ""] = name.split("/");
    const teardown = async (): Promise<readonly string[]> => {
      this.stacks -= 1;
      return [];
    };
    const workload = { name: "http://app/", choosesRate: true };
    const run: CellTask["scenario"]["run"] = async (plan, onProgress, how = {}) => {
      const { spare = { parked: null } } = how;
      const scripted = outcomes.shift() ?? "pass";
      if (scripted === "throws") throw new Error("no space");
      if (scripted === "interrupts") this.interruption.abort();
      const outcome = scripted === "interrupts" ? "pass" : scripted;
      const covered = { us: 0, steps: 0, marks: {} };
      const ended = { verdict: verdictOf(name, outcome), folder: RUNS, covered };
      this.periods.push(plan.workload.probePeriodMs);
      if (outcome === "broken") return { ...ended, isInterrupted: false };
      if (spare.parked === null) {
        this.stacks += 1;
        await this.#spend(name, "start", SECONDS.start);
      }
      await this.#spend(name, "load", SECONDS.load);
      if (outcome === "lost") onProgress("waiting for missing writes", true);
      if (outcome === "lost") await this.#spend(name, "wait", SECONDS.drain);
      else if (/^(restart|crash)/.test(name)) await this.#spend(name, "wait", SECONDS.stability);
      spare.parked = { finished: [], teardown };
      return { ...ended, isInterrupted: this.interruption.signal.aborted };
    };
    const planFor = (): Plan => ({ topology: {}, workload }) as Plan;
    const asked = { name, out: "", commit: "c" };
    return {
      scenario: { name, title: name, bed: "containers", asked, planFor, run },
      seed: 1,
      cell: { fault, target, graceMs: undefined },
    };
  }
}

async function simulate(changes: Script = {}, jobs = JOBS) {
  const names = ["a", "b"].flatMap((row) =>
    ["restart", "crash", "freeze", "cut", "delay"].map((fault) => `${fault}/${row}`),
  );
  const script = { ...Object.fromEntries(names.map((name) => [name, []])), ...changes };
  const simulation = new Simulation();
  const table = await simulation.run(script, jobs);
  const resultOf = (name: string) =>
    table.runs.find(({ verdict }) => verdict.scenario === name)?.verdict;
  return { simulation, table, resultOf };
}

await t.test("the first cell chooses the rate alone, and --jobs stacks follow", async (t) => {
  for (const jobs of [1, 2, 3]) {
    const { simulation, table } = await simulate({}, jobs);
    const first = simulation.spans.filter(({ name }) => name === "restart/a");
    t.same(
      first.map(({ stacks }) => stacks),
      [1, 1, 1],
    );
    t.equal(Math.max(...simulation.spans.map(({ stacks }) => stacks)), jobs);
    t.same(simulation.periods, [undefined, ...Array<number>(9).fill(250)]);
    t.same([table.runs.length, simulation.stacks], [10, 0]);
  }
});

await t.test("cells on simulated disks run last and alone", async (t) => {
  const { simulation } = await simulate({ "power/b": [], "reboot/all": [] });
  t.match(simulation.spans.at(-1), { name: "power/b", stacks: 1 });
  t.equal(simulation.periods.at(-1), undefined, "they choose their own rate");
});

await t.test("a cell that did not pass beside others counts only alone", async (t) => {
  for (const beside of ["down", "starved", "broken", "cold"] as const) {
    const { simulation, table, resultOf } = await simulate({ "freeze/a": [beside] });
    t.match(resultOf("freeze/a"), { verdict: "pass" }, beside);
    t.match([table.runs.length, table.problems.length], [10, 0]);
    t.equal(simulation.loadsOf("freeze/a").at(-1)?.stacks, 1);
  }
  const { simulation, resultOf } = await simulate({ "freeze/a": ["down", "down"] });
  t.match(resultOf("freeze/a"), { verdict: "fail", intermittent: undefined });
  t.match(simulation.lines.join("\n"), /^38 freeze\/a seed 1: fail, .*db keeps crashing$/m);
});

await t.test("a failure that needs the earlier cells of its stack is kept", async (t) => {
  const again = await simulate({ "delay/b": ["down", "pass", "down"] });
  t.match(again.resultOf("delay/b"), { verdict: "fail", intermittent: { after: [String] } });
  const once = await simulate({ "delay/b": ["down", "pass", "pass"] });
  t.match(once.resultOf("delay/b"), { verdict: "pass" });
  t.equal(once.table.runs.length, 10, "the earlier cells have one result each");
});

await t.test("a loss counts even if its cell only ran again for another's sake", async (t) => {
  const names = (await simulate()).table.runs.map(({ verdict }) => verdict.scenario);
  const script: Script = Object.fromEntries(names.map((name) => [name, ["pass", "lost"]]));
  const { table } = await simulate({ ...script, "delay/b": ["starved", "pass"] });
  t.notOk(
    table.runs.some(({ verdict }) => verdict.verdict === "fail"),
    "control: no cell is run again for a starved one",
  );
  const again: Script = Object.fromEntries(names.map((name) => [name, ["pass", "lost"]]));
  const { runs } = (await simulate({ ...again, "delay/b": ["down", "pass"] })).table;
  const losses = runs.filter(({ verdict }) => verdict.lost.acknowledged > 0);
  t.equal(losses.length, 1);
  t.equal(losses[0]?.verdict.verdict, "fail");
  t.same(losses[0]?.verdict.intermittent, { after: [] });
  t.equal(runs.length, 10);
});

await t.test("wrong data counts without a repeat alone, and is printed at once", async (t) => {
  for (const outcome of ["lost", "twice"] as const) {
    const fresh = await simulate({ "freeze/a": [outcome] });
    t.match(fresh.resultOf("freeze/a"), { verdict: "fail" });
    t.equal(fresh.simulation.loadsOf("freeze/a").length, 1);
    const used = await simulate({ "delay/b": [outcome, "down"] });
    t.match(used.resultOf("delay/b")?.checks[0], verdictOf("delay/b", outcome).checks[0]);
    const [first] = used.simulation.loadsOf("delay/b");
    const knownAt = (first?.to ?? 0) + (outcome === "lost" ? SECONDS.drain : 0);
    t.match(used.simulation.lines.join("\n"), `\n${knownAt} delay/b seed 1: fail`);
  }
});

await t.test("times from a crowded machine are measured again alone", async (t) => {
  const script = (): Script => ({ "freeze/a": ["overloaded"], "crash/a": ["overloaded"] });
  const { simulation, resultOf } = await simulate(script());
  t.match(resultOf("freeze/a"), { verdict: "pass", overload: undefined });
  t.equal(simulation.loadsOf("freeze/a")[1]?.stacks, 1);
  const narrow = await simulate(script(), 1);
  t.match(narrow.resultOf("freeze/a"), { overload: String }, "unless no other stack was busy");
});

await t.test("Ctrl-C and errors leave no stack, and no unconfirmed failure", async (t) => {
  const { simulation, table, resultOf } = await simulate({
    "freeze/a": ["down"],
    "delay/b": ["interrupts"],
  });
  t.same([resultOf("freeze/a"), simulation.stacks], [undefined, 0]);
  t.match(table.problems, [/^freeze\/a did not pass beside other stacks, .* record is /]);
  const failing = new Simulation();
  const script: Script = { "crash/a": [], "crash/b": [], "cut/a": [], "cut/b": ["throws"] };
  await t.rejects(failing.run(script, JOBS), /no space/);
  t.equal(failing.stacks, 0);
});
