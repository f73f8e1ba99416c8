/**
 * `faultline worker`: runs jobs from the queue until it is interrupted. It listens on the lanes of
 * its systems, a lane being the queue of one system's simulated or real runs. It takes jobs from
 * any command of the same build, that is, with the same hash of Faultline's code.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { Worker } from "#bullmq";
import { isSimulated } from "../../../harness/record/beds.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { bedsOf, loadSystem, systemOf } from "../../../harness/systems/registry.ts";
import type { Place } from "../../uses/ci/types.ts";
import type { OwnSystems } from "./admit.ts";
import { JobRunner } from "./job-runner.ts";
import { keyOf, type Lane, laneName, queueName } from "./lanes.ts";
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
  const { queue, jobs, system = OWN_SYSTEMS } = options;
  const systems = await loadSystems(system, place);
  const lanes = lanesOf(systems).map(laneName);
  const server = await QueueServer.connect(queue, { role: "worker", threads: jobs, lanes });
  try {
    const refusal = refusalOf(await server.reply(server.heartbeat()), server.build);
    if (refusal !== null) {
      const hint = "Install the same version of Faultline on every machine.";
      throw new HarnessError("BUILD_MISMATCH", refusal, { hint });
    }
    await serve(server, systems, options, place);
  } finally {
    await server.close();
  }
}

/** Fails if a system's server is not installed, since the worker would break all of its jobs. */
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
        autorun: false,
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
  // BullMQ gives up a connection whose first attempt fails, and then never takes a job.
  try {
    await server.reply(Promise.all(workers.map((worker) => worker.waitUntilReady())));
  } catch (error: unknown) {
    await Promise.allSettled([runner.close(), ...workers.map((worker) => worker.close(true))]);
    throw error;
  }
  const names = [...systems.keys()].join(", ");
  onProgress(`worker of build ${server.build} on ${server.address} for ${names}`);
  for (const worker of workers) worker.run().catch((error: unknown) => warn(String(error)));
  // Only warn once running, or one command from a modified checkout would stop all workers.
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
