/** Starts the containers of bed `compose`, with a worker as their controller. */
import type { BirpcReturn } from "birpc";
import { execa } from "execa";
import { requireContainers, serviceOf } from "../../../harness/bed/compose/layout.ts";
import { unpackFiles } from "../../../harness/bed/compose/packed-files.ts";
import { findCompose, Project, type ProjectContext } from "../../../harness/bed/compose/project.ts";
import { connectRpc } from "../../../harness/bed/compose/rpc.ts";
import { RECOVERY_HOST } from "../../../harness/record/dr.ts";
import type { ClusterSpec } from "../../../harness/rig/rig.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { systemOf } from "../../../harness/systems/registry.ts";
import type { CallerCalls, WorkerCalls } from "./protocol.ts";

const WORKER =
  "run -T --no-deps controller node /app/dist/chaos/experiments/compose/worker/main.js".split(" ");

export interface Session {
  readonly project: Project;
  readonly worker: BirpcReturn<WorkerCalls, CallerCalls>;
  /** Copies the record into `folder` and removes the project. */
  end(folder: string): Promise<void>;
}

/** @throws HarnessError NO_DOCKER, COMPOSE_FAILED; nothing is then left behind */
export async function startSession(
  spec: ClusterSpec,
  context: ProjectContext & Partial<Pick<CallerCalls, "update">>,
): Promise<Session> {
  const { env, signal, onProgress: progress, update = () => false } = context;
  const { hosts, services, switches } = systemOf(spec).topology(spec);
  requireContainers(hosts);
  const project = new Project(await findCompose(env), context);
  try {
    await project.build();
    progress(`starting Compose project ${project.name}`);
    const needed = [
      ...hosts,
      ...services,
      ...switches,
      ...(spec.dr === undefined ? [] : [RECOVERY_HOST]),
    ].map(serviceOf);
    await project.compose("up", "-d", "toxiproxy", ...needed);
  } catch (error: unknown) {
    await project.remove();
    throw error;
  }
  const [file, ...args] = project.command;
  // Detached, so that Ctrl-C reaches the worker as a call and the record survives.
  const child = execa(file, [...args, ...WORKER], {
    env: project.env,
    extendEnv: false,
    detached: true,
    reject: false,
    buffer: { stdout: false },
  });
  const worker = connectRpc<WorkerCalls, CallerCalls>(
    { progress, update },
    child.stdout,
    child.stdin,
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
    async end(folder) {
      signal?.removeEventListener("abort", interrupt);
      try {
        if (!worker.$closed) unpackFiles(await worker.record(), folder);
      } finally {
        child.stdin.end();
        await project.remove();
      }
    },
  };
}
