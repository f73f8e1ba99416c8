/**
 * Starts the Compose project for `--bed compose`, then a worker: the harness process that controls
 * the cluster from the `controller` container. The caller drives it by RPC over stdio, and must
 * call the session's `end`.
 */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { BirpcReturn } from "birpc";
import { execa } from "execa";
import { requireContainers, serviceOf } from "../../../harness/bed/compose/layout.ts";
import { unpackFiles } from "../../../harness/bed/compose/packed-files.ts";
import { findCompose, Project, type ProjectContext } from "../../../harness/bed/compose/project.ts";
import { connectRpc } from "../../../harness/bed/compose/rpc.ts";
import { startTimeoutIn } from "../../../harness/bed/process/start-timeout.ts";
import { RECOVERY_HOST } from "../../../harness/record/dr.ts";
import type { ClusterSpec } from "../../../harness/rig/rig.ts";
import { HarnessError, messageOf } from "../../../harness/support/errors.ts";
import { systemOf } from "../../../harness/systems/registry.ts";
import type { CallerCalls, WorkerCalls } from "./protocol.ts";
import { redactJson, redactRecord, serviceRunOf } from "./service-run.ts";

const WORKER = "run -T --no-deps controller node /app/dist/chaos/cli/compose-worker.js".split(" ");

export interface Session<Calls extends object = WorkerCalls> {
  readonly project: Project;
  readonly worker: BirpcReturn<Calls, CallerCalls>;
  /**
   * Copies the record into `folder` and removes the project.
   * @param hasFailed also saves the containers' output, as `compose.log`
   */
  end(folder: string, hasFailed?: boolean): Promise<void>;
}

/** @throws HarnessError NO_DOCKER, COMPOSE_FAILED; nothing is then left behind */
export async function startSession<Job = never, Result = unknown>(
  spec: ClusterSpec,
  context: ProjectContext & Partial<Pick<CallerCalls, "update">>,
): Promise<Session<WorkerCalls<Job, Result>>> {
  const { env, signal, onProgress: progress, update = () => false } = context;
  requireContainers(systemOf(spec).topology(spec).hosts);
  // Refuses a bad value before anything is built.
  startTimeoutIn(env);
  const service = serviceRunOf(spec, progress);
  const project = new Project(await findCompose(env), context, service);
  await startContainers(project, spec, progress);
  const [file, ...args] = project.command;
  // Detached, so that Ctrl-C reaches the worker as a call and the record survives.
  const child = execa(
    file,
    [...args, ...WORKER, ...(service === undefined ? [] : [spec.guest ?? ""])],
    {
      env: project.env,
      extendEnv: false,
      detached: true,
      reject: false,
      buffer: { stdout: false },
    },
  );
  const stopProgress = project.reportWait("the controller container");
  void Promise.race([once(child.stdout, "data"), child]).then(stopProgress, stopProgress);
  const worker = connectRpc<WorkerCalls<Job, Result>, CallerCalls>(
    { progress, update },
    child.stdout,
    child.stdin,
    service && ((line) => redactJson(line, service.redact)),
  );
  void child.then(({ stderr }) => {
    const why = `the controller container ended: ${stderr.slice(-500)}`;
    worker.$close(
      new HarnessError("COMPOSE_FAILED", why, { hint: "Check Docker's memory limit." }),
    );
  });
  const interrupt = (): void => void worker.interrupt().catch(() => undefined);
  signal?.addEventListener("abort", interrupt);
  return {
    project,
    worker,
    async end(folder, hasFailed = false) {
      signal?.removeEventListener("abort", interrupt);
      try {
        if (hasFailed) await saveLogs(project, folder);
        if (!worker.$closed) unpackFiles(await worker.record(), folder);
        if (service !== undefined) redactRecord(folder, service.redact);
      } finally {
        child.stdin.end();
        await project.remove();
      }
    },
  };
}

async function startContainers(
  project: Project,
  spec: ClusterSpec,
  progress: ProjectContext["onProgress"],
): Promise<void> {
  const { hosts, services, switches } = systemOf(spec).topology(spec);
  try {
    await project.build();
    progress(`starting Compose project ${project.name}`);
    const recovery = spec.dr === undefined ? [] : [RECOVERY_HOST];
    const needed = [...hosts, ...services, ...switches, ...recovery].map(serviceOf);
    await project.compose("up", "-d", "toxiproxy", ...needed);
  } catch (error: unknown) {
    await project.remove();
    throw error;
  }
}

async function saveLogs(project: Project, folder: string): Promise<void> {
  const text = await project.compose("--profile=*", "logs", "--no-color").catch(messageOf);
  writeFileSync(join(folder, "compose.log"), `${text}\n`);
}
