/**
 * Tests a user's compose file with a table of services against faults. A cell of the table is the
 * scenario of one fault on one service, and a stack is the file's running services. Starting a
 * stack takes longer the more services it has, so cells share one for as long as they pass. A cell
 * that does not pass is repeated on a fresh stack.
 */
import { counted } from "../../../harness/check/wording.ts";
import { usesDisks } from "../../../harness/record/cells.ts";
import { removeRunFolder } from "../../../harness/record/run-folder.ts";
import type { PartResult } from "../../../harness/record/types.ts";
import type { Spare } from "../../../harness/rig/definition.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { traitsOf } from "../../../harness/workload/traits.ts";
import type { RunEntry, SkippedScenario } from "../../../reports/ci/summary.ts";
import { figuresOf, isIdle } from "../../../reports/model/figures.ts";
import { type CellPlan, cellsOf } from "../../plan/cells.ts";
import { withChosenRate } from "../../plan/rate.ts";
import type { OnProgress } from "../../run/session.ts";
import type { Task } from "./plan-batch.ts";
import { entryOf, inRunOrder } from "./run-batch.ts";
import { KnownServices, type Skip, skipOfError } from "./skipped-cells.ts";
import type { Place } from "./types.ts";

export interface TableResults {
  readonly runs: readonly RunEntry[];
  readonly skipped: readonly SkippedScenario[];
  readonly problems: readonly string[];
}

interface TableContext extends Place {
  readonly onResult: (run: RunEntry, done: number) => void;
  readonly progress: (line: string) => void;
  /** The arguments of `run`. */
  readonly named?: readonly string[];
}

const isClean = ({ verdict }: RunEntry): boolean => verdict.verdict === "pass" || isIdle(verdict);

/** After Ctrl-C no cell starts. @throws HarnessError RUN_FOLDER, LEFTOVERS */
export async function runTable(tasks: readonly Task[], by: TableContext): Promise<TableResults> {
  const cells = cellsOf(tasks[0]?.scenario.asked.system);
  const order = [...cells.keys()];
  const placeOf = ({ scenario }: Task): number => order.indexOf(scenario.name);
  const stack = new SharedStack(by.progress);
  const runs: RunEntry[] = [];
  const skipped: SkippedScenario[] = [];
  const problems: string[] = [];
  try {
    for (const task of tasks.toSorted((left, right) => placeOf(left) - placeOf(right))) {
      if (by.signal.aborted) break;
      const { name } = task.scenario;
      const result = await runCell(task, cells.get(name), stack, by, problems);
      if (result === null) continue;
      if ("why" in result) {
        skipped.push({ scenario: name, ...result });
        continue;
      }
      const done = runs.push(result) + skipped.length;
      by.onResult(result, done);
      const obstacle = obstacleIn(result, runs.length);
      if (obstacle === null || done === tasks.length) continue;
      problems.push(`stopped after ${done} of ${tasks.length} runs, because ${obstacle}`);
      break;
    }
  } finally {
    await stack.discard();
  }
  return { runs: inRunOrder(runs), skipped, problems };
}

/**
 * Null if it was interrupted.
 * @param problems gets those that the result does not show
 */
async function runCell(
  task: Task,
  cell: CellPlan | undefined,
  stack: SharedStack,
  by: TableContext,
  problems: string[],
): Promise<RunEntry | Skip | null> {
  const { name } = task.scenario;
  const known = cell && stack.services.skipOf(cell, by.named?.includes(name) === true);
  if (known) return known;
  const hasDisks = usesDisks(cell?.fault);
  if (hasDisks) await stack.discard();
  const before = [...stack.served];
  const first = await stack.run(task, { hasDisks });
  if (first === null) return null;
  const skip = (cell && stack.services.skipOfJob(cell)) ?? skipOfError(first.verdict.broken);
  if (skip !== null) {
    // A report of the run folders would show it as broken.
    removeRunFolder(first.record);
    return skip;
  }
  let run: RunEntry | null = first;
  const reason = reasonToRepeat(first, before);
  if (reason !== null) {
    by.progress(`${name} ${reason}; repeating it on a fresh stack`);
    const again = by.signal.aborted ? null : await stack.run(task, { hasDisks });
    if (disturbanceOf(first) === null) problems.push(...unexplained(first, again, before));
    run = resultOfCell(first, again, before);
  }
  return run === null ? null : withParts(run, task, by);
}

/**
 * Explains a failed `replace` by trying each of its parts alone. Each gets a fresh stack, because
 * a part that passes could leave something behind that fails the next. Returns any other run as it is.
 */
export async function withParts(
  run: RunEntry,
  { scenario, seed }: Task,
  { progress, signal }: Pick<TableContext, "progress" | "signal">,
): Promise<RunEntry> {
  const { verdict, intermittent, rate } = run.verdict;
  if (verdict !== "fail" || intermittent !== undefined) return run;
  const parts: PartResult[] = [];
  for (const [part, alone] of scenario.parts?.() ?? []) {
    if (signal.aborted) return run;
    progress(`${scenario.name} failed; trying only the ${part}`);
    const plan = withChosenRate(alone.planFor(seed), rate);
    const outcome = await alone.run(plan, onLongWait(alone.name, progress));
    if (outcome.isInterrupted) return run;
    parts.push({ part, verdict: outcome.verdict.verdict });
  }
  return parts.length === 0 ? run : { ...run, verdict: { ...run.verdict, parts } };
}

function onLongWait(name: string, progress: (line: string) => void): OnProgress {
  return (line, isLongWait = false) => {
    if (isLongWait) progress(`${name}: ${line}`);
  };
}

function isUnknown({ verdict }: RunEntry, check: string): boolean {
  return verdict.checks.some(({ name, verdict: found }) => name === check && found === "unknown");
}

/** Why an `unknown` verdict is not the stack's doing. Null for any other result. */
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

/**
 * A problem that would also spoil all remaining cells, or null.
 * @param number of the run, from 1
 */
function obstacleIn(run: RunEntry, number: number): string | null {
  if (isUnknown(run, "baseline")) return "a fresh stack had no healthy baseline";
  return number === 1 && run.verdict.broken !== null ? "the first was broken" : null;
}

/**
 * Picks the result that a repeated cell reports. A failure of the first run is kept, and marked as
 * intermittent if the repeat does not show it.
 * @param again the repeat; null if it was interrupted
 */
function resultOfCell(
  first: RunEntry,
  again: RunEntry | null,
  before: readonly string[],
): RunEntry | null {
  if (first.verdict.verdict !== "fail") return again;
  if (again === null) return first;
  const hidesLoss = first.verdict.lost.acknowledged > 0 && again.verdict.lost.acknowledged === 0;
  if (again.verdict.verdict === "fail" && !hidesLoss) return again;
  const { scenario } = first.verdict;
  const words = [...new Set([...before, scenario])].join(" ");
  const replay = first.verdict.replay.replace(` run ${scenario} `, ` run ${words} `);
  return { ...first, verdict: { ...first.verdict, replay, intermittent: { after: before } } };
}

/**
 * Reports a first run that was `unknown` or `broken`, so that a clean repeat does not let the table
 * pass. If the repeat has a problem too, the cell already shows that.
 */
function unexplained(
  first: RunEntry,
  again: RunEntry | null,
  before: readonly string[],
): readonly string[] {
  const { verdict, scenario } = first.verdict;
  if (verdict === "fail" || (again !== null && !isClean(again))) return [];
  const reasons = figuresOf(first.verdict).reasons.join("; ");
  const what = `${scenario} was ${verdict} on a stack that had been through ${before.join(", ")}`;
  return [`${what}: ${reasons}. Its record is ${first.record}`];
}

class SharedStack {
  /** The cells that the running stack has been through. */
  readonly served: string[] = [];
  readonly services = new KnownServices();
  /** Holds the running stack between two cells, in `parked`. */
  readonly #spare: Spare = { parked: null };
  readonly #progress: (line: string) => void;
  /** The request rate that the first healthy cell chose. Later cells reuse it to be comparable. */
  #rate: number | undefined;

  constructor(progress: (line: string) => void) {
    this.#progress = progress;
  }

  /** Null if it was interrupted. On simulated disks, which are slower, a run chooses its own rate. */
  async run({ scenario, seed }: Task, { hasDisks = false }): Promise<RunEntry | null> {
    const plan = withChosenRate(scenario.planFor(seed), hasDisks ? undefined : this.#rate);
    const began = performance.now();
    const onProgress = onLongWait(scenario.name, this.#progress);
    const outcome = await scenario.run(plan, onProgress, { spare: this.#spare });
    const run = entryOf(scenario.title, plan, outcome, began);
    if (!hasDisks && plan.workload.choosesRate === true && run.verdict.rate !== undefined) {
      this.#rate = run.verdict.rate;
      const requests = counted(this.#rate, "request");
      this.#progress(`load: ${requests} a second in every cell (--rate sets another)`);
    }
    this.services.learn(run.verdict, this.#spare.parked);
    this.served.push(scenario.name);
    // Other workloads reuse their keys, so an earlier cell's data could hide a lost write.
    if (!isClean(run) || !traitsOf(plan.workload.name).replacesProbe || this.#spare.parked === null)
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
