/** Runs a list of tasks: simulated ones in parallel, then real-time ones one at a time. */

import { setImmediate } from "node:timers/promises";
import { isSimulated } from "../../../harness/record/beds.ts";
import { defaultJobs } from "../../../harness/support/resources.ts";
import type { RunEntry } from "../../../reports/ci/summary.ts";
import type { Plan } from "../../plan/plan.ts";
import type { RunOutcome } from "../../run/run.ts";
import { drain, openJobs } from "./jobs.ts";
import type { Task } from "./plan-batch.ts";
import type { Place } from "./types.ts";

export interface BatchOptions {
  /** Threads for simulated runs. Default: one for each core. */
  readonly jobs?: number | undefined;
  readonly onResult: (run: RunEntry, done: number) => void;
}

/** After Ctrl-C no task starts, and the result holds the runs that finished. */
export async function runBatch(
  tasks: readonly Task[],
  { jobs = defaultJobs(), onResult }: BatchOptions,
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
      if (outcome.isInterrupted) return false;
      const run = entryOf(task.scenario.title, task.scenario.planFor(task.seed), outcome, began);
      runs.push(run);
      onResult(run, runs.length);
      return true;
    });
  };
  const simulated = tasks.filter(({ scenario }) => isSimulated(scenario.bed));
  const count = Math.min(jobs, simulated.length);
  if (count > 1) {
    const threads = openJobs(count, place);
    const runners = threads.runners.map(
      (run) => (task: Task) => run(task.scenario.asked, task.seed),
    );
    try {
      await runAll(simulated, runners);
    } finally {
      await threads.close();
    }
  } else {
    await runAll(simulated, [runHere]);
  }
  await runAll(
    tasks.filter(({ scenario }) => !isSimulated(scenario.bed)),
    [runHere],
  );
  return inRunOrder(runs);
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
