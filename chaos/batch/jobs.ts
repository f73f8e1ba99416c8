/** Worker threads for simulated runs, each of which keeps one core busy. */
import { Worker } from "node:worker_threads";
import { HarnessError, type HarnessErrorCode } from "../../harness/errors.ts";
import { builtFile } from "../../harness/package-paths.ts";
import type { RunOutcome } from "../run/run.ts";
import type { RunsAsked } from "./scenario-runs.ts";
import type { Place } from "./types.ts";

export interface JobSetting {
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
}

export type JobRequest =
  | { readonly kind: "run"; readonly asked: RunsAsked; readonly seed: number }
  /** The run under way is ended, in good order. */
  | { readonly kind: "stop" };

export type JobAnswer =
  | { readonly kind: "result"; readonly seed: number; readonly result: RunOutcome }
  | {
      readonly kind: "refused";
      readonly seed: number;
      readonly code: HarnessErrorCode;
      readonly message: string;
      readonly hint: string;
    };

type RunSeed = (asked: RunsAsked, seed: number) => Promise<RunOutcome>;

export interface Jobs {
  readonly runners: readonly RunSeed[];
  /** Ends the threads. */
  close(): Promise<void>;
}

/** @throws HarnessError NOT_BUILT */
export function openJobs(count: number, place: Place): Jobs {
  const file = builtFile("chaos/batch/worker.js");
  const setting: JobSetting = { cwd: place.cwd, env: { ...place.env } };
  const threads = Array.from({ length: count }, () => new Worker(file, { workerData: setting }));
  const stop = (): void => {
    for (const thread of threads) post(thread, { kind: "stop" });
  };
  place.signal.addEventListener("abort", stop, { once: true });
  return {
    runners: threads.map(runnerOf),
    async close() {
      place.signal.removeEventListener("abort", stop);
      await Promise.all(threads.map((thread) => thread.terminate()));
    },
  };
}

function post(thread: Worker, request: JobRequest): void {
  thread.postMessage(request);
}

/** It runs one seed at a time. */
function runnerOf(thread: Worker): RunSeed {
  let told: (answer: JobAnswer) => void = () => undefined;
  let failed: (error: unknown) => void = () => undefined;
  let ended: Error | null = null;
  const end = (error: Error): void => {
    ended ??= error;
    failed(ended);
  };
  thread.on("message", (answer: JobAnswer) => told(answer));
  thread.on("error", end);
  thread.on("exit", (code) => end(new Error(`a thread of the batch ended with code ${code}`)));
  return async (asked, seed) => {
    const answer = await new Promise<JobAnswer>((resolve, reject) => {
      told = resolve;
      failed = reject;
      if (ended !== null) reject(ended);
      else post(thread, { kind: "run", asked, seed });
    });
    if (answer.kind === "result") return answer.result;
    const { code, message, hint } = answer;
    throw new HarnessError(code, message, { hint });
  };
}

/**
 * Repeats `step` on all runners at once until any step returns false or throws. Steps in progress
 * are awaited in both cases, so that no run is left without a verdict.
 */
export async function drain<Runner>(
  runners: readonly Runner[],
  step: (runner: Runner) => Promise<boolean>,
): Promise<void> {
  let isOver = false;
  const loop = async (runner: Runner): Promise<void> => {
    try {
      while (!isOver) if (!(await step(runner))) return;
    } finally {
      isOver = true;
    }
  };
  const ends = await Promise.allSettled(runners.map(loop));
  const failed = ends.find((end) => end.status === "rejected");
  if (failed !== undefined) throw failed.reason;
}
