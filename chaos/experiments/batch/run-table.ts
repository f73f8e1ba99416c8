/**
 * Runs the cells of the service table. Starting a stack takes longer the more services it has, so
 * cells share one for as long as they pass. A cell is blamed only for what it does to a fresh stack.
 */
import type { Spare } from "../../../harness/rig/definition.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { sendsRequests } from "../../../harness/workload/registry.ts";
import type { RunEntry, ScenarioNote, TestCase } from "../../../reports/ci/summary.ts";
import { figuresOf, isIdle } from "../../../reports/model/figures.ts";
import { cellsOf } from "../../plan/cells.ts";
import { withChosenRate } from "../../plan/rate.ts";
import type { Task } from "./plan-batch.ts";
import { entryOf, inRunOrder } from "./run-batch.ts";
import type { Place } from "./types.ts";

export interface TableResults {
  readonly runs: readonly RunEntry[];
  /** What went wrong on a shared stack, but not on a fresh one. */
  readonly tests: readonly TestCase[];
  readonly skipped: readonly ScenarioNote[];
  readonly problems: readonly string[];
}

interface TableContext extends Place {
  readonly onResult: (run: RunEntry, done: number) => void;
  readonly progress: (line: string) => void;
}

const isClean = ({ verdict }: RunEntry): boolean => verdict.verdict === "pass" || isIdle(verdict);

/** After Ctrl-C no cell starts. @throws HarnessError RUN_FOLDER, LEFTOVERS */
export async function runTable(tasks: readonly Task[], by: TableContext): Promise<TableResults> {
  const cells = cellsOf(tasks[0]?.scenario.asked.system);
  const order = [...cells.keys()];
  const placeOf = ({ scenario }: Task): number => order.indexOf(scenario.name);
  const stack = new SharedStack(by.progress);
  const runs: RunEntry[] = [];
  const tests: TestCase[] = [];
  const skipped: ScenarioNote[] = [];
  const problems: string[] = [];
  try {
    for (const task of tasks.toSorted((left, right) => placeOf(left) - placeOf(right))) {
      const { name } = task.scenario;
      const service = cells.get(name)?.service.name ?? "";
      const before = [...stack.served];
      const first = by.signal.aborted || stack.jobs.has(service) ? null : await stack.run(task);
      if (stack.jobs.has(service))
        skipped.push({ scenario: name, why: `${service} completes before any fault` });
      if (first === null || stack.jobs.has(service)) continue;
      let run = first;
      const reason = reasonToRepeat(first, before);
      if (reason !== null) {
        by.progress(`${name} ${reason}; repeating it on a fresh stack`);
        const again = by.signal.aborted ? null : await stack.run(task);
        if (disturbanceOf(first) === null) tests.push(...unconfirmed(first, again, before));
        if (again === null) continue;
        run = again;
      }
      by.onResult(run, runs.push(run) + skipped.length);
      const done = runs.length + skipped.length;
      const obstacle = obstacleIn(run, runs.length);
      if (obstacle === null || done === tasks.length) continue;
      problems.push(`stopped after ${done} of ${tasks.length} runs, because ${obstacle}`);
      break;
    }
  } finally {
    await stack.discard();
  }
  return { runs: inRunOrder(runs), tests, skipped, problems };
}

function isUnknown({ verdict }: RunEntry, check: string): boolean {
  return verdict.checks.some(({ name, verdict: found }) => name === check && found === "unknown");
}

/** Why a result without a failure says nothing about the stack. Null for any other result. */
function disturbanceOf(run: RunEntry): string | null {
  if (run.verdict.verdict !== "unknown") return null;
  if (run.verdict.starved !== undefined) return "ran on a starved machine";
  return isUnknown(run, "faults") && !isIdle(run.verdict) ? "could not prove its fault" : null;
}

/** @param before the cells that the stack had been through */
function reasonToRepeat(run: RunEntry, before: readonly string[]): string | null {
  const isSuspect = !isClean(run) && before.length > 0;
  return disturbanceOf(run) ?? (isSuspect ? "did not pass on a used stack" : null);
}

/** What would end the remaining cells in the same way. @param number of the run, from 1 */
function obstacleIn(run: RunEntry, number: number): string | null {
  if (isUnknown(run, "baseline")) return "a fresh stack had no healthy baseline";
  return number === 1 && run.verdict.broken !== null ? "the first was broken" : null;
}

/** The first result counts, although the cell is not known to have caused it. */
function unconfirmed(
  first: RunEntry,
  again: RunEntry | null,
  before: readonly string[],
): readonly TestCase[] {
  const hasFailed = first.verdict.verdict === "fail";
  const isExplained = again?.verdict.verdict === "fail" || (again && !hasFailed && !isClean(again));
  if (isExplained) return [];
  const why = [
    ...figuresOf(first.verdict).reasons,
    `A fresh stack did not confirm it. It may be intermittent, or caused by ${before.join(", ")}.`,
    `record: ${first.record}`,
  ];
  const { scenario } = first.verdict;
  const words = [...new Set([...before, scenario])].join(" ");
  const replay = first.verdict.replay.replace(` run ${scenario} `, ` run ${words} `);
  const status = hasFailed ? "fail" : "unknown";
  return [{ group: "used stack", name: `during ${scenario}`, status, why, replay }];
}

class SharedStack {
  /** The cells that the running stack has been through. */
  readonly served: string[] = [];
  /** Services that turned out to complete during the start. */
  readonly jobs = new Set<string>();
  readonly #spare: Spare = { parked: null };
  readonly #progress: (line: string) => void;
  /** The rate of the first cell that had a baseline. Later cells reuse it, so that they compare. */
  #rate: number | undefined;

  constructor(progress: (line: string) => void) {
    this.#progress = progress;
  }

  /** Null if it was interrupted. */
  async run({ scenario, seed }: Task): Promise<RunEntry | null> {
    const plan = withChosenRate(scenario.planFor(seed), this.#rate);
    const began = performance.now();
    const outcome = await scenario.run(plan, () => undefined, { spare: this.#spare });
    const run = entryOf(scenario.title, plan, outcome, began);
    if (plan.workload.choosesRate === true && run.verdict.rate !== undefined) {
      this.#rate = run.verdict.rate;
      this.#progress(`load: ${this.#rate} requests a second in every cell (--rate sets another)`);
    }
    for (const name of this.#spare.parked?.finished ?? []) this.jobs.add(name);
    this.served.push(scenario.name);
    // Other workloads reuse their keys, so an earlier cell's data could hide a lost write.
    if (!isClean(run) || !sendsRequests(plan.workload.name) || this.#spare.parked === null)
      await this.discard();
    return outcome.isInterrupted && outcome.verdict.verdict !== "fail" ? null : run;
  }

  async discard(): Promise<void> {
    const left = (await this.#spare.parked?.teardown()) ?? [];
    this.#spare.parked = null;
    this.served.length = 0;
    if (left.length === 0) return;
    throw new HarnessError("LEFTOVERS", `still running: ${left.join("; ")}`, {
      hint: "Remove these manually before the next run.",
    });
  }
}
