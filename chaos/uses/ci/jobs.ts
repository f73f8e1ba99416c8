/**
 * The pool of worker threads behind `--jobs`. Callers get one runner function per thread from
 * `openJobs`, and keep them busy with `drain`. A thread either simulates a run, which keeps one
 * core busy, or drives a cluster of real processes.
 */
import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { MessageChannel, type MessagePort } from "node:worker_threads";
import { Piscina } from "piscina";
import { decodeError, type SentError } from "../../../harness/support/errors.ts";
import { builtFile } from "../../../harness/support/package-paths.ts";
import type { Plan } from "../../plan/plan.ts";
import type { RunOutcome } from "../../run/run.ts";
import type { RunsAsked } from "./scenario-runs.ts";
import type { Place } from "./types.ts";

export interface JobSetting extends Pick<Place, "cwd" | "env"> {
  /** The CPUs of the thread and of the processes that it starts. Default: all. */
  readonly cpus: readonly number[] | undefined;
}

export interface JobRequest {
  readonly asked: RunsAsked;
  readonly seed: number;
  /** Runs in place of the plan that `asked` names. */
  readonly plan?: Plan | undefined;
  /**
   * A message on it interrupts the run. Piscina's own abort would leave no verdict. The thread
   * sends a search's findings back on it.
   */
  readonly stop: MessagePort;
}

/** A thrown HarnessError would lose its code and hint between threads. */
export type JobAnswer = RunOutcome | SentError;

type RunSeed = (asked: RunsAsked, seed: number, plan?: Plan) => Promise<RunOutcome>;

export interface Jobs {
  readonly runners: readonly RunSeed[];
  /** Ends the threads. */
  close(): Promise<void>;
}

/** The threads' entry point. As in bin.js, --enable-source-maps selects a checkout's modules. */
function workerFile(): string {
  const module = fileURLToPath(new URL("./worker.js", import.meta.url));
  const isTraced = process.sourceMapsEnabled && existsSync(module);
  return isTraced ? module : builtFile("bin/harness/worker.js");
}

/** @throws HarnessError NOT_BUILT */
export function openJobs(count: number, place: Place, cpus?: readonly number[]): Jobs {
  const { cwd, env, signal, onFinding } = place;
  const pool = new Piscina<JobRequest, JobAnswer>({
    filename: workerFile(),
    name: "runSeed",
    // Waiting in Atomics would keep an idle thread from closing its ports.
    atomics: "disabled",
    minThreads: count,
    maxThreads: count,
    workerData: { cwd, env: { ...env }, cpus } satisfies JobSetting,
  });
  // A thread that dies during a run rejects that run. An idle one is replaced.
  pool.on("error", () => undefined);
  const running = new Set<MessagePort>();
  const interrupt = (): void => {
    for (const port of running) port.postMessage(null);
  };
  signal.addEventListener("abort", interrupt);
  const run: RunSeed = async (asked, seed, plan) => {
    const { port1, port2: stop } = new MessageChannel();
    running.add(port1);
    if (onFinding !== undefined) port1.on("message", onFinding);
    if (signal.aborted) interrupt();
    const answer = await pool
      .run({ asked, seed, plan, stop }, { transferList: [stop] })
      .finally(() => {
        running.delete(port1);
        port1.close();
      });
    if ("verdict" in answer) return answer;
    throw decodeError(answer);
  };
  return {
    runners: Array.from({ length: count }, () => run),
    close() {
      signal.removeEventListener("abort", interrupt);
      return pool.destroy();
    },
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
