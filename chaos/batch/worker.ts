/** Entry point of a worker thread that runs one seed at a time. */
import { isDeepStrictEqual } from "node:util";
import { parentPort, workerData } from "node:worker_threads";
import { HarnessError } from "../../harness/errors.ts";
import { invariant } from "../../node/core/invariant.ts";
import type { JobAnswer, JobRequest, JobSetting } from "./jobs.ts";
import { prepareRuns, type RunsAsked, type ScenarioRuns } from "./scenario-runs.ts";

const port = parentPort;
invariant(port !== null, "this file runs as a thread");

// The one who starts this thread is of the same program.
const { cwd, env } = workerData as JobSetting;
const interruption = new AbortController();
/** The last scenario loaded. */
let runs: ScenarioRuns | undefined;

async function answer(asked: RunsAsked, seed: number): Promise<JobAnswer> {
  try {
    if (runs === undefined || !isDeepStrictEqual(runs.asked, asked)) {
      runs = prepareRuns(asked, { cwd, env, signal: interruption.signal });
    }
    return { kind: "result", seed, result: await runs.run(runs.planFor(seed), () => undefined) };
  } catch (error: unknown) {
    if (!(error instanceof HarnessError)) throw error;
    const { code, message, hint } = error;
    return { kind: "refused", seed, code, message, hint };
  }
}

port.on("message", (request: JobRequest) => {
  if (request.kind === "stop") {
    interruption.abort();
    return;
  }
  // What else is thrown ends the thread, and the batch with it.
  void answer(request.asked, request.seed).then((told) => port.postMessage(told));
});
