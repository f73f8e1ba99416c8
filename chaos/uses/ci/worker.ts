/** Entry point of a worker thread of jobs.ts. It runs one scenario with one seed at a time. */

import { isDeepStrictEqual } from "node:util";
import { workerData } from "piscina";
import { loadGuest } from "../../../harness/guests/registry.ts";
import { pinThread } from "../../../harness/support/core-sets.ts";
import { encodeError, HarnessError } from "../../../harness/support/errors.ts";
import { loadSystem } from "../../../harness/systems/registry.ts";
import { loadWorkload } from "../../../harness/workload/registry.ts";
import type { JobAnswer, JobRequest, JobSetting } from "./jobs.ts";
import { planRunner } from "./plan-runs.ts";
import { prepareRuns, type ScenarioRuns } from "./scenario-runs.ts";

const { cwd, env, cpus } = workerData as JobSetting;
if (cpus !== undefined) pinThread(cpus);
const interruption = new AbortController();
/** The last scenario loaded. */
let runs: ScenarioRuns | undefined;
/** The port of the current run. */
let port: JobRequest["stop"] | undefined;
const onFinding = (line: string): void => port?.postMessage(line);

export async function runSeed({ asked, seed, plan, stop }: JobRequest): Promise<JobAnswer> {
  port = stop;
  stop.once("message", () => interruption.abort());
  try {
    if (plan !== undefined) {
      const run = planRunner(asked, { cwd, env, signal: interruption.signal });
      return await run(plan, { replayOf: () => "", onProgress: () => undefined });
    }
    if (runs === undefined || !isDeepStrictEqual(runs.asked, asked)) {
      // Each thread loads the files that the user named.
      if (cpus !== undefined && asked.system !== undefined) await loadSystem(asked.system, cwd);
      await loadGuest(asked.guest, cwd);
      await loadWorkload(asked.workload, cwd);
      runs = prepareRuns(asked, { cwd, env, signal: interruption.signal, onFinding });
    }
    return await runs.run(runs.planFor(seed), () => undefined);
  } catch (error: unknown) {
    // Other errors cross to the main thread by themselves, with their stack.
    if (!(error instanceof HarnessError)) throw error;
    return encodeError(error);
  }
}
