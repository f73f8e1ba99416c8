/**
 * Runs a list of tasks, each one scenario with one seed. Simulated runs go first, in parallel. Runs
 * of real processes follow, side by side only if each cluster gets CPUs of its own. Clusters in
 * containers share the engine (container-jobs.ts).
 */

import { setImmediate } from "node:timers/promises";
import { isSimulated, usesChildProcesses, usesContainers } from "../../../harness/record/beds.ts";
import { scenarioNameOf } from "../../../harness/record/variation.ts";
import { CLUSTER_CORES, coreSets } from "../../../harness/support/core-sets.ts";
import { defaultJobs } from "../../../harness/support/resources.ts";
import { systemOf } from "../../../harness/systems/registry.ts";
import type { RunEntry } from "../../../reports/ci/summary.ts";
import type { Plan } from "../../plan/plan.ts";
import type { RunOutcome } from "../../run/run.ts";
import type { OnProgress } from "../../run/session.ts";
import { Neighbours } from "./container-jobs.ts";
import { FirstBoots } from "./first-boots.ts";
import { drain, type Jobs, openJobs } from "./jobs.ts";
import type { Task } from "./plan-batch.ts";
import type { Shared } from "./plan-runs.ts";
import { processorOf } from "./summary-file.ts";
import type { Place } from "./types.ts";

type Runner = (task: Task) => Promise<RunOutcome>;
type How = Place & Pick<BatchOptions, "onLongWait" | "containerJobs"> & Pick<Shared, "firstBoots">;

export interface BatchOptions {
  /** Threads for simulated runs. Default: one for each core. */
  readonly jobs?: number | undefined;
  /** The CPUs of each cluster of child processes that runs beside others. Default: one at a time. */
  readonly clusters?: readonly (readonly number[])[];
  /** How many clusters in containers run at once. Default: 1. */
  readonly containerJobs?: number;
  /** Gets the lines that explain a delay, from real runs that this thread drives. */
  readonly onLongWait?: ((line: string) => void) | undefined;
  /** Gets no `outcome` for a run on another machine. */
  readonly onResult: (run: RunEntry, done: number, outcome?: RunOutcome) => void;
}

/** After Ctrl-C no task starts, and the result holds the runs that finished or failed. */
export async function runBatch(
  tasks: readonly Task[],
  { jobs = defaultJobs(), clusters = [], containerJobs = 1, onLongWait, onResult }: BatchOptions,
  place: Place,
): Promise<readonly RunEntry[]> {
  const runs: RunEntry[] = [];
  const runOn = (
    list: readonly Task[],
    pools: readonly Jobs[],
    own?: Partial<How>,
  ): Promise<void> => {
    const how = { ...place, onLongWait, ...own };
    const queue = list.values();
    const take = (): Task | undefined => queue.next().value;
    return runTasks(take, pools, how, ({ scenario, seed }, outcome, began) => {
      const run = entryOf(scenario.title, scenario.planFor(seed), outcome, began);
      onResult(run, runs.push(run), outcome);
    });
  };
  const simulated = tasks.filter(({ scenario }) => isSimulated(scenario.bed));
  const count = Math.min(jobs, simulated.length);
  await runOn(simulated, count > 1 ? [openJobs(count, place)] : []);
  const pinned = clusters.map((cpus) => openJobs(1, place, cpus));
  const real = tasks.filter(({ scenario }) => !isSimulated(scenario.bed));
  const pinnable = real.filter(({ scenario }) => canBePinned(scenario));
  const contained = real.filter(({ scenario }) => usesContainers(scenario.bed));
  const others = real.filter((task) => !pinnable.includes(task) && !contained.includes(task));
  await runOn(pinnable, pinned);
  const planOf = ({ scenario, seed }: Task) => scenario.planFor(seed);
  const firstBoots = new FirstBoots(contained.map(planOf), containerJobs);
  try {
    await runOn(firstBoots.inOrder(contained, planOf), [], { containerJobs, firstBoots });
  } finally {
    await firstBoots.remove();
  }
  await runOn(others, []);
  return inRunOrder(runs);
}

/**
 * Runs tasks until `take` returns none, then closes the pools. Without pools, this thread runs the
 * tasks.
 */
export async function runTasks(
  take: () => Task | undefined,
  pools: readonly Jobs[],
  how: How,
  onOutcome: (task: Task, outcome: RunOutcome, began: number) => void,
): Promise<void> {
  const { signal } = how;
  const runners = pools
    .flatMap((pool) => pool.runners)
    .map((run) => (task: Task) => run(task.scenario.asked, task.seed));
  try {
    await drain(runners.length === 0 ? runnersHere(how) : runners, async (runner) => {
      const task = signal.aborted ? undefined : take();
      if (task === undefined) return false;
      const began = performance.now();
      const outcome = await runner(task);
      if (outcome.isInterrupted && outcome.verdict.verdict !== "fail") return false;
      onOutcome(task, outcome, began);
      return true;
    });
  } finally {
    await Promise.all(pools.map((pool) => pool.close()));
  }
}

/**
 * Returns a set of CPUs for each real cluster that can run at once, or none to run one at a time.
 * It prints the decision, except for the default of one at a time.
 */
export function clustersFor(
  runs: number,
  jobs: number | undefined,
  progress: (line: string) => void,
): ReturnType<typeof coreSets> {
  if (runs < 2 || jobs === 1) return [];
  const sets = coreSets(jobs).slice(0, runs);
  const [first] = sets;
  if (first !== undefined) progress(`${sets.length} clusters at a time, ${first.length} CPUs each`);
  else if (jobs !== undefined)
    progress(`one cluster at a time: each needs ${CLUSTER_CORES.min} cores of its own`);
  return sets;
}

/**
 * Whether a run can be confined to a set of CPUs. Containers cannot: they are not children of the
 * harness, so they would not inherit its CPU affinity.
 */
export function canBePinned({ bed, asked }: Task["scenario"]): boolean {
  return usesChildProcesses(bed) && systemOf(asked).stack === undefined;
}

/** @param began `performance.now()` at the start of the run */
export function entryOf(
  title: string,
  plan: Plan,
  outcome: Pick<RunOutcome, "folder" | "verdict">,
  began: number,
): RunEntry {
  const { preferred, linkDelayMs } = plan.topology;
  return {
    title,
    record: outcome.folder,
    tookMs: Math.round(performance.now() - began),
    ...processorOf(outcome.folder),
    ...(linkDelayMs > 0 && outcome.verdict.level > 1 ? { activeSite: preferred } : {}),
    verdict: outcome.verdict,
  };
}

/** By scenario, cell and seed: the same order for any number of threads or shards. */
export function inRunOrder(runs: readonly RunEntry[]): readonly RunEntry[] {
  return [...runs].sort((left, right) => {
    const [one, other] = [scenarioNameOf(left.verdict), scenarioNameOf(right.verdict)];
    if (one !== other) return one < other ? -1 : 1;
    return (left.position ?? 0) - (right.position ?? 0) || left.verdict.seed - right.verdict.seed;
  });
}

/** Shows only the progress lines that explain a delay. */
export function longWaitsOf(name: string, progress: BatchOptions["onLongWait"]): OnProgress {
  return (line, isLongWait = false) => {
    if (isLongWait) progress?.(`${name}: ${line}`);
  };
}

/** A cluster in containers has its own harness, so one thread can drive several. */
function runnersHere(how: How): readonly Runner[] {
  const { signal, onLongWait, containerJobs = 1 } = how;
  if (containerJobs === 1) return [(task) => runHere(task, task.scenario.name, how)];
  const neighbours = new Neighbours();
  const runner: Runner = (task) => {
    const name = `${task.scenario.name}, seed ${task.seed}`;
    const onDoubt = (doubt: string, { folder }: RunOutcome): void =>
      onLongWait?.(`${name} ${doubt} beside other clusters (${folder}); repeating it alone`);
    return neighbours.run(() => runHere(task, name, how), signal, onDoubt);
  };
  return Array.from({ length: containerJobs }, () => runner);
}

async function runHere(
  { scenario, seed }: Task,
  name: string,
  { onLongWait, firstBoots }: How,
): Promise<RunOutcome> {
  const shown = isSimulated(scenario.bed) ? undefined : onLongWait;
  const outcome = await scenario.run(scenario.planFor(seed), longWaitsOf(name, shown), {
    firstBoots,
  });
  // A simulated run never yields to the event loop, which has to deliver Ctrl-C.
  await setImmediate();
  return outcome;
}
