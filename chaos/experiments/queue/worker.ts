/** Serves the lanes of its systems, for any command of this build, until it is interrupted. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type Job, UnrecoverableError, WaitingError, Worker } from "bullmq";
import * as v from "valibot";
import { type PackedFile, packFiles } from "../../../harness/bed/compose/packed-files.ts";
import { isSimulated } from "../../../harness/record/beds.ts";
import { HarnessError, messageOf } from "../../../harness/support/errors.ts";
import { bedsOf, loadSystem, systemOf } from "../../../harness/systems/registry.ts";
import type { RunOutcome } from "../../run/run.ts";
import { type Jobs, openJobs } from "../batch/jobs.ts";
import { planRunner } from "../batch/plan-runs.ts";
import type { Place } from "../batch/types.ts";
import { type Admitted, admit, type OwnSystems } from "./admit.ts";
import { keyOf, type Lane, laneName, queueName } from "./lanes.ts";
import { type PlanResult, resultsSchema, type SeedResult, seedsIn } from "./messages.ts";
import { HEARTBEAT_MS, type Member, QueueServer } from "./server.ts";

export interface WorkerOptions {
  readonly queue: string;
  readonly jobs: number;
  /** Names and files, as the user typed them. Default: Faultline's own systems. */
  readonly system?: readonly string[] | undefined;
  /** Milliseconds of silence after which this worker's jobs go to other workers. */
  readonly lockTimeout: number;
  readonly onProgress: (line: string) => void;
}

const OWN_SYSTEMS = ["pair", "pool"];
/** A job that takes down more workers than this fails. */
const STALLS_MAX = 5;

/** @throws HarnessError NO_QUEUE, BUILD_MISMATCH, BAD_SCENARIO, SERVER_NOT_FOUND */
export async function runWorker(options: WorkerOptions, place: Place): Promise<void> {
  const { queue, jobs, system = OWN_SYSTEMS, onProgress } = options;
  const systems = await loadSystems(system, place);
  const lanes = lanesOf(systems).map(laneName);
  const server = await QueueServer.connect(queue, { role: "worker", threads: jobs, lanes });
  try {
    const refusal = refusalOf(await server.reply(server.heartbeat()), server.build);
    if (refusal !== null) {
      const hint = "Install the same version of Faultline on every machine.";
      throw new HarnessError("BUILD_MISMATCH", refusal, { hint });
    }
    const names = [...systems.keys()].join(", ");
    onProgress(`worker of build ${server.build} on ${server.address} for ${names}`);
    await serve(server, systems, options, place);
  } finally {
    await server.close();
  }
}

/** A worker without a system's server would take its jobs and break them all. */
async function loadSystems(typed: readonly string[], { cwd, env }: Place): Promise<OwnSystems> {
  const systems = new Map<string, string>();
  for (const name of typed) {
    const system = await loadSystem(name, cwd, env);
    await systemOf({ system }).servers?.installed?.(env);
    systems.set(keyOf(system), system);
  }
  return systems;
}

function lanesOf(systems: OwnSystems): readonly Lane[] {
  return [...systems].flatMap(([key, system]) => {
    const kinds = new Set(bedsOf(systemOf({ system })).map((bed) => !isSimulated(bed)));
    return [...kinds].map((isReal) => ({ system: key, isReal }));
  });
}

async function serve(
  server: QueueServer,
  systems: OwnSystems,
  { jobs, lockTimeout, onProgress }: WorkerOptions,
  place: Place,
): Promise<void> {
  const runner = new JobRunner(systems, jobs, place);
  let lastWarning = "";
  const warn = (line: string): void => {
    if (line !== lastWarning) onProgress(line);
    lastWarning = line;
  };
  const workers = lanesOf(systems).map((lane) =>
    new Worker<unknown>(
      queueName(server.build, lane),
      (job) => runner.run(job, () => onProgress(`running ${job.name}`)),
      {
        ...server.options,
        concurrency: lane.isReal ? 1 : jobs,
        lockDuration: lockTimeout,
        stalledInterval: Math.ceil(lockTimeout / 2),
        maxStalledCount: STALLS_MAX,
        runRetryDelay: HEARTBEAT_MS,
      },
    )
      .on("failed", (job, { message }) => warn(`${job?.name ?? "a job"} failed: ${message}`))
      .on("error", ({ message }) => warn(`queue: ${message}`)),
  );
  // A running worker stays, or one campaign from a modified checkout would stop a shared fleet.
  const check = (members: readonly Member[]): void => {
    const refusal = refusalOf(members, server.build);
    if (refusal !== null) warn(`refused: ${refusal}`);
  };
  const isConnected = (): boolean => server.redis.status === "ready";
  while (await sleep(HEARTBEAT_MS, true, { signal: place.signal }).catch(() => false)) {
    if (isConnected()) server.heartbeat().then(check, (error: unknown) => warn(String(error)));
  }
  // Without the server, jobs cannot be handed back. Their locks expire instead.
  try {
    const closed = Promise.all(workers.map((worker) => worker.close(!isConnected())));
    await runner.idle();
    await server.reply(closed);
  } finally {
    await runner.close();
  }
}

function refusalOf(members: readonly Member[], own: string): string | null {
  const builds = members.filter(({ role }) => role === "campaign").map(({ build }) => build);
  if (builds.length === 0 || builds.includes(own)) return null;
  return `the campaign needs build ${builds[0]}, but this worker is ${own}`;
}

/** Redis accepts values of up to 512 MB. Unit: characters of Base64. */
const RECORD_MAX = 200_000_000;

type Of<Kind> = Extract<Admitted, { readonly kind: Kind }>;

/** Simulations run on other threads, which leaves this one free to renew the jobs' locks. */
class JobRunner {
  readonly #systems: OwnSystems;
  readonly #threads: number;
  readonly #place: Place;
  readonly #turns = new Turns();
  readonly #out = mkdtempSync(join(tmpdir(), "faultline-worker-"));
  #pool: Jobs | null = null;

  constructor(systems: OwnSystems, threads: number, place: Place) {
    this.#systems = systems;
    this.#threads = threads;
    this.#place = place;
  }

  /** Waits for the runs in progress. A real cluster takes a while to stop. */
  idle(): Promise<void> {
    return this.#turns.alone(() => Promise.resolve());
  }

  async close(): Promise<void> {
    await this.#pool?.close();
    rmSync(this.#out, { recursive: true, force: true });
  }

  /** @param onStart called when it is the job's turn */
  async run(job: Job<unknown>, onStart: () => void): Promise<unknown> {
    const admitted = this.#admit(job.data);
    const act = async (): Promise<unknown> => {
      if (this.#place.signal.aborted) return null;
      onStart();
      return admitted.kind === "plan" ? this.#runPlan(admitted) : this.#runRange(admitted);
    };
    const isReal = admitted.kind === "plan" && admitted.isReal;
    const result = await (isReal ? this.#turns.alone(act) : this.#turns.shared(act));
    if (result !== null) return result;
    await job.moveToWait(job.token);
    throw new WaitingError();
  }

  #admit(data: unknown): Admitted {
    try {
      return admit(data, this.#systems);
    } catch (error: unknown) {
      throw new UnrecoverableError(`refused: ${messageOf(error)}`);
    }
  }

  /** Null if it was interrupted. */
  async #runRange({ job }: Of<"range">): Promise<SeedResult[] | null> {
    const { profile, level, guest, workload, commit, ...range } = job;
    const settings = { level: level === 2 ? undefined : level, guest, workload };
    const asked = { ...settings, name: `swarm/${profile}`, commit, out: this.#out, isLean: true };
    const results: unknown[] = [];
    for (const seed of seedsIn(range)) {
      const began = performance.now();
      const outcome = await this.#simulate(asked, seed);
      if (outcome.isInterrupted) return null;
      const { verdict, covered, folder } = outcome;
      const files = takeRecord(folder);
      results.push({ seed, busyMs: performance.now() - began, verdict, covered, files });
    }
    // Parsing drops the fields of the verdict that a campaign does not need.
    return v.parse(resultsSchema, results);
  }

  /** Null if it was interrupted. */
  async #runPlan({ plan, commit, isReal }: Of<"plan">): Promise<PlanResult | null> {
    const asked = { name: plan.scenario, commit, out: this.#out };
    const how = { replayOf: () => "", onProgress: () => undefined };
    const began = performance.now();
    const { folder, isInterrupted } = await (isReal
      ? planRunner(asked, this.#place)(plan, how)
      : this.#simulate(asked, plan.seed, plan));
    const tookMs = Math.round(performance.now() - began);
    return isInterrupted ? null : { tookMs, files: takeRecord(folder) };
  }

  #simulate(...run: Parameters<Jobs["runners"][number]>): Promise<RunOutcome> {
    this.#pool ??= openJobs(this.#threads, this.#place);
    return this.#pool.runners[0]?.(...run) ?? Promise.reject(new Error("there is no thread"));
  }
}

/** Packs a run's folder and removes it. A record that is too large to send loses its disks. */
function takeRecord(folder: string): readonly PackedFile[] {
  if (folder === "") return [];
  const files = packFiles(folder, "");
  rmSync(folder, { recursive: true });
  const size = files.flatMap(({ pieces }) => pieces).reduce((sum, it) => sum + it[1].length, 0);
  return size <= RECORD_MAX ? files : files.filter(({ path }) => !path.endsWith(".disk"));
}

/**
 * Lets simulated runs share a worker, and gives a real run the whole of it, in order of arrival.
 */
export class Turns {
  #lastAlone: Promise<unknown> = Promise.resolve();
  readonly #sharing = new Set<Promise<unknown>>();

  shared<Value>(act: () => Promise<Value>): Promise<Value> {
    const result = this.#lastAlone.then(act);
    const ended: Promise<unknown> = Promise.allSettled([result]).then(() =>
      this.#sharing.delete(ended),
    );
    this.#sharing.add(ended);
    return result;
  }

  alone<Value>(act: () => Promise<Value>): Promise<Value> {
    const result = Promise.all([this.#lastAlone, ...this.#sharing]).then(act);
    this.#lastAlone = Promise.allSettled([result]);
    return result;
  }
}
