/**
 * Takes the cells of a service table from their first run to their result, and collects the
 * results. A cell is one fault on one service, and a stack is the running services. lanes.ts
 * decides when and on which stack each cell runs.
 */
import { removeRunFolder } from "../../../../harness/record/run-folder.ts";
import type { PartResult } from "../../../../harness/record/types.ts";
import type { RunEntry, SkippedScenario } from "../../../../reports/ci/summary.ts";
import { findingsIn } from "../../../../reports/model/service-table.ts";
import { plainText } from "../../../../reports/support/escape.ts";
import { describeRun } from "../../../../reports/text/results.ts";
import { withChosenRate } from "../../../plan/rate.ts";
import type { Task } from "../plan-batch.ts";
import { longWaitsOf } from "../run-batch.ts";
import { skipOfError } from "../skipped-cells.ts";
import type { Place } from "../types.ts";
import {
  type Attempt,
  disturbanceOf,
  hasWrongData,
  isClean,
  lacksBaseline,
  reasonToRepeat,
  resultOfCell,
  unexplained,
} from "./repeats.ts";
import { type CellTask, type SharedStack, TableFacts } from "./shared-stack.ts";

export interface TableContext extends Place {
  readonly onResult: (run: RunEntry, done: number) => void;
  readonly progress: (line: string) => void;
  /** The arguments of `run`. */
  readonly named?: readonly string[];
}

/** Runs a cell once. Null if it was interrupted. */
type RunCell<Result = Attempt<CellTask>> = (task: CellTask) => Promise<Result | null>;

export class Table {
  readonly runs: RunEntry[] = [];
  readonly skipped: SkippedScenario[] = [];
  /** Those that no result shows. */
  readonly problems: string[] = [];
  readonly facts: TableFacts;
  readonly #by: TableContext;
  readonly #cells: number;
  #isStopped = false;

  constructor(cells: number, by: TableContext) {
    this.facts = new TableFacts(by.progress);
    this.#by = by;
    this.#cells = cells;
  }

  /** No further run may start. */
  get isOver(): boolean {
    return this.#isStopped || this.#by.signal.aborted;
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Skips a cell that earlier ones have shown not to apply. False if it has to run. */
  skips({ scenario: { name }, cell }: CellTask): boolean {
    const skip = cell && this.facts.services.skipOf(cell, this.#by.named?.includes(name) === true);
    if (skip) this.skipped.push({ scenario: name, ...skip });
    return Boolean(skip);
  }

  /** Null if the cell turned out not to apply, or was interrupted. */
  async tryFirst<Result extends Attempt>(
    task: CellTask,
    runCell: RunCell<Result>,
  ): Promise<Result | null> {
    const { scenario, cell } = task;
    const first = await runCell(task);
    if (first === null) return null;
    const { verdict, record } = first.run;
    const skip = (cell && this.facts.services.skipOfJob(cell)) ?? skipOfError(verdict.broken);
    if (skip === null) return first;
    // A report of the run folders would show it as broken.
    removeRunFolder(record);
    this.skipped.push({ scenario: scenario.name, ...skip });
    return null;
  }

  /** Repeats a first run that needs it. Null if that was interrupted and nothing has failed. */
  async resultOf(task: CellTask, first: Attempt, runCell: RunCell): Promise<RunEntry | null> {
    const reason = reasonToRepeat(first);
    if (reason === null) return first.run;
    this.announce(first.run, `${reason}; repeating it on a fresh stack`);
    const again = this.isOver ? null : await runCell(task);
    return this.#resultOfBoth(first, again?.run ?? null);
  }

  /**
   * Repeats a run that did not pass beside other stacks. No other stack may be running. If the
   * repeat passes, the cause was either those stacks or the earlier cells on its own. Running the
   * earlier cells again, and then this one, tells which.
   */
  async resultAlone(
    task: CellTask,
    beside: Attempt<CellTask>,
    stack: SharedStack,
  ): Promise<RunEntry | null> {
    const result = await this.#repeatAlone(task, beside, stack);
    if (result === null && this.isOver) {
      const what = `${task.scenario.name} did not pass beside other stacks`;
      this.problems.push(`${what}, and its repeat did not end. Its record is ${beside.run.record}`);
    }
    return result;
  }

  async #repeatAlone(
    task: CellTask,
    beside: Attempt<CellTask>,
    stack: SharedStack,
  ): Promise<RunEntry | null> {
    const { name } = task.scenario;
    const runCell: RunCell = async (next) => (this.isOver ? null : stack.run(next));
    await stack.discard();
    if (this.isOver) return null;
    this.#by.progress(`repeating ${name} alone`);
    const fresh = await this.tryFirst(task, runCell);
    const alone = fresh && (await this.resultOf(task, fresh, runCell));
    const mayDependOnEarlier = beside.before.length > 0 && disturbanceOf(beside.run) === null;
    if (alone === null || !isClean(alone) || !mayDependOnEarlier) return alone;
    this.#by.progress(`${name} passed alone; repeating it after the earlier cells of its stack`);
    await stack.discard();
    for (const next of [...beside.before, task]) {
      const attempt = await runCell(next);
      if (attempt === null) return null;
      if (isClean(attempt.run) || disturbanceOf(attempt.run) !== null) continue;
      if (next !== task && hasWrongData(attempt.run)) this.#overturn(attempt);
      return this.#resultOfBoth(next === task ? attempt : beside, alone);
    }
    return alone;
  }

  /** Replaces the result of a cell that had passed with a later run in which its data was wrong. */
  #overturn(attempt: Attempt): void {
    const { scenario } = attempt.run.verdict;
    const index = this.runs.findIndex(({ verdict }) => verdict.scenario === scenario);
    const earlier = this.runs[index];
    const result = resultOfCell(attempt, earlier ?? null) ?? attempt.run;
    this.announce(result, "had passed before; this run counts");
    if (earlier === undefined) this.problems.push(`${describeRun(result)}: ${result.record}`);
    else this.runs[index] = result;
  }

  /** Prints what a run found, and why that is not yet the cell's result. */
  announce(run: RunEntry, next: string): void {
    this.#by.progress(describeRun(run));
    this.#by.progress(`${run.verdict.scenario} ${next}`);
  }

  /** Adds a result, after trying the parts of a failed `replace`. No other stack may be running. */
  async addAlone(task: CellTask, run: RunEntry | null, stack: SharedStack): Promise<void> {
    if (run === null) return;
    if (hasPartsToTry(run, task)) await stack.discard();
    this.add(this.isOver ? run : await withParts(run, task, this.#by));
  }

  add(run: RunEntry): void {
    const done = this.runs.push(run) + this.skipped.length;
    this.#by.onResult(run, done);
    for (const { title, isRecovered } of findingsIn([run.verdict]))
      if (isRecovered) this.#by.progress(plainText(title));
    const obstacle = obstacleIn(run, this.runs.length);
    if (obstacle === null || done === this.#cells || this.#isStopped) return;
    this.problems.push(`stopped after ${done} of ${this.#cells} runs, because ${obstacle}`);
    this.stop();
  }

  #resultOfBoth(first: Attempt, again: RunEntry | null): RunEntry | null {
    this.problems.push(...unexplained(first, again));
    return resultOfCell(first, again);
  }
}

/**
 * A problem that would also spoil all remaining cells, or null.
 * @param number of the run, from 1
 */
function obstacleIn(run: RunEntry, number: number): string | null {
  if (lacksBaseline(run)) return "a fresh stack had no healthy baseline";
  return number === 1 && run.verdict.broken !== null ? "the first was broken" : null;
}

export function hasPartsToTry({ verdict }: RunEntry, { scenario }: Task): boolean {
  const isSteadyFailure = verdict.verdict === "fail" && verdict.intermittent === undefined;
  return isSteadyFailure && (scenario.parts?.().size ?? 0) > 0;
}

/**
 * Explains a failed `replace` by trying each of its parts alone. Each gets a fresh stack, because
 * a part that passes could leave something behind that fails the next. Returns any other run as it is.
 */
export async function withParts(
  run: RunEntry,
  task: Task,
  { progress, signal }: Pick<TableContext, "progress" | "signal">,
): Promise<RunEntry> {
  if (!hasPartsToTry(run, task)) return run;
  const { scenario, seed } = task;
  const parts: PartResult[] = [];
  for (const [part, alone] of scenario.parts?.() ?? []) {
    if (signal.aborted) return run;
    progress(`${scenario.name} failed; trying only the ${part}`);
    const plan = withChosenRate(alone.planFor(seed), run.verdict.rate);
    const outcome = await alone.run(plan, longWaitsOf(alone.name, progress));
    if (outcome.isInterrupted) return run;
    parts.push({ part, verdict: outcome.verdict.verdict });
  }
  return { ...run, verdict: { ...run.verdict, parts } };
}
