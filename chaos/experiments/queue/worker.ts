/** Runs the seed ranges of any campaign of this build until it is interrupted. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type Job, WaitingError, Worker } from "bullmq";
import * as v from "valibot";
import { packFiles } from "../../../harness/bed/compose/packed-files.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { type Jobs, openJobs } from "../batch/jobs.ts";
import { campaignRuns } from "../batch/run-campaign.ts";
import type { Place } from "../batch/types.ts";
import { jobSchema, resultsSchema, type SeedResult, seedsIn } from "./messages.ts";
import { HEARTBEAT_MS, type Member, QueueServer } from "./server.ts";

export interface WorkerOptions {
  readonly queue: string;
  readonly jobs: number;
  /** Milliseconds of silence after which this worker's ranges go to other workers. */
  readonly lockTimeout: number;
  readonly onProgress: (line: string) => void;
}

/** A range that takes down more workers than this fails its campaign. */
const STALLS_MAX = 5;

/** @throws HarnessError NO_QUEUE, BUILD_MISMATCH */
export async function runWorker(options: WorkerOptions, place: Place): Promise<void> {
  const { queue, jobs, onProgress } = options;
  const server = await QueueServer.connect(queue, { role: "worker", threads: jobs });
  try {
    const refusal = refusalOf(await server.reply(server.heartbeat()), server.build);
    if (refusal !== null) {
      const hint = "Install the same version of Faultline on every machine.";
      throw new HarnessError("BUILD_MISMATCH", refusal, { hint });
    }
    onProgress(`worker of build ${server.build} on ${server.address}, ${jobs} at a time`);
    await serve(server, options, place);
  } finally {
    await server.close();
  }
}

async function serve(server: QueueServer, options: WorkerOptions, place: Place): Promise<void> {
  const { jobs, lockTimeout, onProgress } = options;
  const threads = new Threads(jobs, place);
  const worker = new Worker<unknown>(server.build, (job) => threads.run(job), {
    ...server.options,
    concurrency: jobs,
    lockDuration: lockTimeout,
    stalledInterval: Math.ceil(lockTimeout / 2),
    maxStalledCount: STALLS_MAX,
    runRetryDelay: HEARTBEAT_MS,
  });
  let lastWarning = "";
  const warn = (line: string): void => {
    if (line !== lastWarning) onProgress(line);
    lastWarning = line;
  };
  worker.on("active", ({ name }) => onProgress(`running ${name}`));
  worker.on("failed", (job, { message }) => warn(`${job?.name ?? "a job"} failed: ${message}`));
  worker.on("error", ({ message }) => warn(`queue: ${message}`));
  // A running worker stays, or one campaign from a modified checkout would stop a shared fleet.
  const check = (members: readonly Member[]): void => {
    const refusal = refusalOf(members, server.build);
    if (refusal !== null) warn(`refused: ${refusal}`);
  };
  const isConnected = (): boolean => server.redis.status === "ready";
  while (await sleep(HEARTBEAT_MS, true, { signal: place.signal }).catch(() => false)) {
    if (isConnected()) server.heartbeat().then(check, (error: unknown) => warn(String(error)));
  }
  // Without the server, ranges cannot be handed back. Their locks expire instead.
  try {
    await server.reply(worker.close(!isConnected()));
  } finally {
    await threads.close();
  }
}

function refusalOf(members: readonly Member[], own: string): string | null {
  const builds = members.filter(({ role }) => role === "campaign").map(({ build }) => build);
  if (builds.length === 0 || builds.includes(own)) return null;
  return `the campaign needs build ${builds[0]}, but this worker is ${own}`;
}

/** Seeds run on other threads, which leaves this one free to renew the jobs' locks. */
class Threads {
  readonly #pool: Jobs;
  readonly #out = mkdtempSync(join(tmpdir(), "faultline-worker-"));

  constructor(count: number, place: Place) {
    this.#pool = openJobs(count, place);
  }

  async close(): Promise<void> {
    await this.#pool.close();
    rmSync(this.#out, { recursive: true, force: true });
  }

  async run(job: Job<unknown>): Promise<SeedResult[]> {
    const [run] = this.#pool.runners;
    const { profile, level, guest, workload, commit, ...range } = v.parse(jobSchema, job.data);
    const asked = campaignRuns({ profile, level, guest, workload, commit, out: this.#out });
    const results: unknown[] = [];
    for (const seed of seedsIn(range)) {
      const began = performance.now();
      const outcome = await run?.(asked, seed);
      if (outcome === undefined || outcome.isInterrupted) {
        await job.moveToWait(job.token);
        throw new WaitingError();
      }
      const { verdict, covered, folder } = outcome;
      const files = folder === "" ? [] : packFiles(folder, "");
      if (folder !== "") rmSync(folder, { recursive: true });
      results.push({ seed, busyMs: performance.now() - began, verdict, covered, files });
    }
    // Parsing drops the fields of the verdict that a campaign does not need.
    return v.parse(resultsSchema, results);
  }
}
