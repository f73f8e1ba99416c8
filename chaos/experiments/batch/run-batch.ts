/** Runs a list of tasks: simulated ones in parallel, then real ones as far as cores allow. */

import { setImmediate } from "node:timers/promises";
import { isSimulated, usesChildProcesses } from "../../../harness/record/beds.ts";
import { defaultJobs } from "../../../harness/support/resources.ts";
import { systemOf } from "../../../harness/systems/registry.ts";
import type { RunEntry } from "../../../reports/ci/summary.ts";
import type { Plan } from "../../plan/plan.ts";
import type { RunOutcome } from "../../run/run.ts";
import { drain, type Jobs, openJobs } from "./jobs.ts";
import type { Task } from "./plan-batch.ts";
import type { Place } from "./types.ts";

export interface BatchOptions {
  /** Threads for simulated runs. Default: one for each core. */
  readonly jobs?: number | undefined;
  /** The CPUs of each cluster of child processes that runs beside others. Default: one at a time. */
  readonly clusters?: readonly (readonly number[])[];
  readonly onResult: (run: RunEntry, done: number) => void;
}

/** After Ctrl-C no task starts, and the result holds the runs that finished or failed. */
export async function runBatch(
  tasks: readonly Task[],
  { jobs = defaultJobs(), clusters = [], onResult }: BatchOptions,
  place: Place,
): Promise<readonly RunEntry[]> {
  const runs: RunEntry[] = [];
  const runAll = (list: readonly Task[], runners: readonly (typeof runHere)[]): Promise<void> => {
    const queue = list.values();
    return drain(runners, async (runner) => {
      const task = queue.next().value;
      if (task === undefined || place.signal.aborted) return false;
      const began = performance.now();
      const outcome = await runner(task);
      if (outcome.isInterrupted && outcome.verdict.verdict !== "fail") return false;
      const run = entryOf(task.scenario.title, task.scenario.planFor(task.seed), outcome, began);
      runs.push(run);
      onResult(run, runs.length);
      return true;
    });
  };
  const runOn = async (list: readonly Task[], pools: readonly Jobs[]): Promise<void> => {
    const runners = pools
      .flatMap((pool) => pool.runners)
      .map((run) => (task: Task) => run(task.scenario.asked, task.seed));
    try {
      await runAll(list, runners.length === 0 ? [runHere] : runners);
    } finally {
      await Promise.all(pools.map((pool) => pool.close()));
    }
  };
  const simulated = tasks.filter(({ scenario }) => isSimulated(scenario.bed));
  const count = Math.min(jobs, simulated.length);
  await runOn(simulated, count > 1 ? [openJobs(count, place)] : []);
  const pinned = clusters.map((cpus) => openJobs(1, place, cpus));
  await runOn(
    tasks.filter(({ scenario }) => canBePinned(scenario)),
    pinned,
  );
  await runOn(
    tasks.filter(({ scenario }) => !isSimulated(scenario.bed) && !canBePinned(scenario)),
    [],
  );
  return inRunOrder(runs);
}

/** Containers are not children of the harness, so they would not inherit its CPUs. */
export function canBePinned({ bed, asked }: Task["scenario"]): boolean {
  return usesChildProcesses(bed) && systemOf(asked).hasContainers !== true;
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
    ...(linkDelayMs > 0 && outcome.verdict.level > 1 ? { activeSite: preferred } : {}),
    verdict: outcome.verdict,
  };
}

/** By scenario, then by seed: the same order for any number of threads or shards. */
export function inRunOrder(runs: readonly RunEntry[]): readonly RunEntry[] {
  return [...runs].sort(({ verdict: left }, { verdict: right }) => {
    if (left.scenario === right.scenario) return left.seed - right.seed;
    return left.scenario < right.scenario ? -1 : 1;
  });
}

async function runHere({ scenario, seed }: Task): Promise<RunOutcome> {
  const outcome = await scenario.run(scenario.planFor(seed), () => undefined);
  // A simulated run never yields to the event loop, which has to deliver Ctrl-C.
  await setImmediate();
  return outcome;
}
