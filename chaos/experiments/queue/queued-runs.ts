/**
 * Implements `faultline run --queue`. Each job is one plan (a scenario with its seed applied), so a
 * worker needs no scenario file. The worker sends the whole run folder back. Jobs are grouped by
 * lane: the queue of one system's simulated or real runs.
 */

import { randomUUID } from "node:crypto";
import { join, resolve } from "node:path";
import * as v from "valibot";
import { unpackFiles } from "../../../harness/bed/compose/packed-files.ts";
import { pause } from "../../../harness/bed/process/deadline.ts";
import { isSimulated } from "../../../harness/record/beds.ts";
import { recordRevision } from "../../../harness/record/project.ts";
import { createRunFolder, RUN_FILES } from "../../../harness/record/run-folder.ts";
import { readVerdict } from "../../../harness/record/verdict-file.ts";
import { writeDocument } from "../../../harness/record/writer.ts";
import { HarnessError, messageOf } from "../../../harness/support/errors.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import type { RunEntry } from "../../../reports/ci/summary.ts";
import type { Plan } from "../../plan/plan.ts";
import { type RunOutcome, runScenario } from "../../run/run.ts";
import type { Task } from "../../uses/ci/plan-batch.ts";
import { type BatchOptions, entryOf, inRunOrder } from "../../uses/ci/run-batch.ts";
import { replayCommand } from "../../uses/ci/scenario-runs.ts";
import type { Place } from "../../uses/ci/types.ts";
import { fileNamedBy } from "./admit.ts";
import { Fleet, PATIENCE_MS } from "./fleet.ts";
import { type Finished, JobQueue, type QueuedJob } from "./job-queue.ts";
import { keyOf, type Lane, laneName } from "./lanes.ts";
import { type PlanResult, planResultSchema } from "./messages.ts";
import { HEARTBEAT_MS, POLL_MS, QueueServer } from "./server.ts";

export interface QueuedRunOptions extends Pick<BatchOptions, "onResult"> {
  readonly queue: string;
  readonly onProgress: (line: string) => void;
}

interface PlanJob extends QueuedJob {
  readonly task: Task;
  readonly plan: Plan;
}

interface Backlog {
  readonly lane: Lane;
  /** Not yet queued. */
  readonly tasks: Task[];
}

/**
 * After Ctrl-C the result holds the runs that finished.
 * @throws UsageError; HarnessError NO_QUEUE, WORKER_FAILED
 */
export async function runOnWorkers(
  tasks: readonly Task[],
  options: QueuedRunOptions,
  place: Place,
): Promise<readonly RunEntry[]> {
  const backlogs = backlogsOf(tasks);
  const server = await QueueServer.connect(options.queue, { role: "campaign", threads: 0 });
  try {
    return inRunOrder(await coordinate(backlogs, server, options, place));
  } finally {
    await server.close();
  }
}

function backlogsOf(tasks: readonly Task[]): readonly Backlog[] {
  const byLane = new Map<string, Backlog>();
  const byScenario = new Map<Task["scenario"], Backlog>();
  for (const task of tasks) {
    let backlog = byScenario.get(task.scenario);
    if (backlog === undefined) {
      const lane = laneOf(task.scenario.planFor(task.seed));
      backlog = byLane.get(laneName(lane)) ?? { lane, tasks: [] };
      byLane.set(laneName(lane), backlog);
      byScenario.set(task.scenario, backlog);
    }
    backlog.tasks.push(task);
  }
  return [...byLane.values()];
}

function laneOf(plan: Plan): Lane {
  const file = fileNamedBy(plan);
  if (file === undefined)
    return { system: keyOf(plan.topology.system), isReal: !isSimulated(plan.bed) };
  throw new UsageError(
    `--queue cannot send ${file} to a worker`,
    "Use a built-in guest and workload, or split the runs with --shard.",
  );
}

async function coordinate(
  backlogs: readonly Backlog[],
  server: QueueServer,
  { onResult, onProgress }: QueuedRunOptions,
  place: Place,
): Promise<readonly RunEntry[]> {
  const fleet = new Fleet(server.build, onProgress);
  /** Keyed by job id, because a job that could not be removed is collected again. */
  const runs = new Map<string, RunEntry>();
  const store = async (finished: readonly Finished<PlanJob>[]): Promise<void> => {
    for (const one of finished.filter(({ job }) => !runs.has(job.id))) {
      const run = await entryFor(one, place);
      onResult(run, runs.set(one.job.id, run).size);
    }
  };
  let open = backlogs.map((backlog) => ({
    ...backlog,
    queue: new JobQueue<PlanJob>(server, backlog.lane),
  }));
  for (let heartbeatAt = -Infinity; open.length > 0; await pause(POLL_MS)) {
    if (performance.now() - heartbeatAt >= HEARTBEAT_MS) {
      heartbeatAt = performance.now();
      const needed = open.map(({ lane }) => lane);
      fleet.update(await server.reply(server.heartbeat()), needed);
      for (const { queue } of open) await queue.restore();
    }
    const isStopping = place.signal.aborted || fleet.emptyMs > PATIENCE_MS;
    for (const { lane, tasks, queue } of open) {
      await queue.collect(store);
      if (isStopping) await queue.withdraw();
      else await queue.add(tasks.splice(0, queue.roomFor(fleet.threads)).map(jobsIn(lane)));
    }
    open = open.filter(({ queue }) => queue.size > 0);
    if (isStopping && place.signal.aborted) break;
    if (isStopping) throw noWorker(backlogs, server.build);
  }
  return [...runs.values()];
}

function noWorker(backlogs: readonly Backlog[], build: string): HarnessError {
  const systems = [...new Set(backlogs.map(({ lane }) => lane.system))].join(" or ");
  return new HarnessError("WORKER_FAILED", `no worker of build ${build} runs ${systems}`, {
    hint: "Start faultline worker --queue <url> --system <name|file>.",
  });
}

function jobsIn(lane: Lane): (task: Task) => PlanJob {
  return (task) => {
    const plan = task.scenario.planFor(task.seed);
    const { topology } = plan;
    const sent = topology.system === undefined ? topology : { ...topology, system: lane.system };
    const data = { plan: { ...plan, topology: sent }, commit: task.scenario.asked.commit };
    return { id: randomUUID(), name: `${plan.scenario}, seed ${plan.seed}`, data, task, plan };
  };
}

/** A job that fails is a broken run. The other runs go on. */
async function entryFor({ job, value, why }: Finished<PlanJob>, place: Place): Promise<RunEntry> {
  const { title } = job.task.scenario;
  const { success, output } = v.safeParse(planResultSchema, value);
  let outcome: Pick<RunOutcome, "folder" | "verdict">;
  try {
    if (!success) throw new Error(why);
    outcome = saveRecord(job, output, place);
  } catch (error: unknown) {
    if (error instanceof HarnessError && error.code === "RUN_FOLDER") throw error;
    outcome = await saveFailure(job, messageOf(error), place);
  }
  const entry = entryOf(title, job.plan, outcome, performance.now());
  return success ? { ...entry, tookMs: output.tookMs } : entry;
}

/** The plan and the replay command must name this machine's files, not the worker's. */
function saveRecord(
  { task, plan }: PlanJob,
  { files }: PlanResult,
  { cwd, env }: Place,
): Pick<RunOutcome, "folder" | "verdict"> {
  const { asked } = task.scenario;
  const { scenario, seed } = plan;
  const root = resolve(cwd, asked.out);
  const { path: folder } = createRunFolder({ root, startedAt: new Date(), scenario, seed });
  unpackFiles(files, folder);
  const sent = readVerdict(join(folder, RUN_FILES.verdict));
  if (sent.scenario !== scenario || sent.seed !== seed)
    throw new Error(`the result is that of ${sent.scenario}, seed ${sent.seed}`);
  const verdict = { ...sent, replay: replayCommand(asked, plan, folder, cwd) };
  writeDocument(join(folder, RUN_FILES.plan), plan, false);
  writeDocument(join(folder, RUN_FILES.verdict), verdict, false);
  recordRevision(folder, { cwd, env });
  return { folder, verdict };
}

function saveFailure({ task, plan }: PlanJob, why: string, { cwd }: Place): Promise<RunOutcome> {
  const { asked } = task.scenario;
  const error = new HarnessError("WORKER_FAILED", why, { hint: "Read the workers' output." });
  return runScenario(plan, {
    startBed: () => Promise.reject(error),
    runRoot: resolve(cwd, asked.out),
    startedAt: new Date(),
    commit: asked.commit,
    environment: {},
    replayOf: (folder) => replayCommand(asked, plan, folder, cwd),
    onProgress: () => undefined,
  });
}
