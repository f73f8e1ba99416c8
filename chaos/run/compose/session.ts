/**
 * Starts the Compose project for `--bed compose`, then a worker: the harness process that controls
 * the cluster from the `controller` container. The caller drives it by RPC over stdio, and must
 * call the session's `end`.
 */
import type { ChildProcessWithoutNullStreams } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { BirpcReturn } from "birpc";
import { requireContainers, serviceOf } from "../../../harness/bed/compose/layout.ts";
import { unpackFiles } from "../../../harness/bed/compose/packed-files.ts";
import { connectRpc } from "../../../harness/bed/compose/rpc.ts";
import { CONTROLLER } from "../../../harness/bed/compose/run-file.ts";
import { startTimeoutIn } from "../../../harness/bed/process/start-timeout.ts";
import { acceleratorSettingIn } from "../../../harness/guests/image/accelerator.ts";
import { sweepSecrets } from "../../../harness/record/secret-sweep.ts";
import type { ClientAddress, ClusterSpec } from "../../../harness/rig/rig.ts";
import { HarnessError, messageOf } from "../../../harness/support/errors.ts";
import { addSecretPattern, sharedSecrets } from "../../../harness/support/secrets.ts";
import { systemOf } from "../../../harness/systems/registry.ts";
import { traitsOf } from "../../../harness/workload/traits.ts";
import { watchExits } from "./cluster-containers.ts";
import {
  awaitRemoval,
  clusterServicesOf,
  type Deployed,
  deploy,
  type ProjectContext,
  withProgress,
} from "./deploy.ts";
import type { CallerCalls, KeptState, ServiceCalls, WorkerCalls } from "./protocol.ts";
import { serviceCallsOf } from "./services.ts";

const WORKER = ["node", "/app/dist/bin/harness/controller.js"];

type KeepProject = (state: KeptState, deployed: Deployed) => Promise<void>;

export interface Session<Calls extends object = WorkerCalls> {
  readonly worker: BirpcReturn<Calls, CallerCalls>;
  readonly deployed: Deployed;
  /** The application runs, and none of its services starts after the guest. */
  readonly isGuestLast: boolean;
  /** Where a switch's client port is published. */
  clientAddress(site: string): Promise<ClientAddress>;
  /**
   * Copies the record into `folder`, if there is one, and removes the project.
   * @param hasFailed also saves the containers' output, as `compose.log`
   * @throws HarnessError LEFTOVERS
   */
  end(folder: string | undefined, hasFailed?: boolean): Promise<void>;
}

/** @throws HarnessError NO_DOCKER, COMPOSE_FAILED; nothing is then left behind */
export async function startSession<Job = never, Result = unknown>(
  spec: ClusterSpec,
  context: ProjectContext &
    Partial<Pick<CallerCalls<Result>, "update" | "answer" | "beforeLoad">> & {
      readonly keep?: KeepProject;
    },
): Promise<Session<WorkerCalls<Job, Result>>> {
  const { env, signal, onProgress: progress, update = () => false, workload = "" } = context;
  const { answer = () => undefined, beforeLoad = () => Promise.resolve() } = context;
  requireContainers(systemOf(spec).topology(spec).hosts);
  // Refuses a bad value before anything is built.
  startTimeoutIn(env);
  acceleratorSettingIn(env);
  const { deployed, child } = await deployWithWorker(spec, context);
  const { project, file, around, application } = deployed;
  // Once the guest serves, an exit is for the verdict.
  const stopWatch =
    around && watchExits(project, clusterServicesOf(spec), (error) => worker.$close(error));
  const startApplication: CallerCalls["startApplication"] = async () => {
    stopWatch?.();
    if (application !== undefined)
      await withProgress("the application", progress, application.startRest(worker));
    return around ?? null;
  };
  const worker: Session<WorkerCalls<Job, Result>>["worker"] = connectRpc(
    {
      progress,
      update,
      answer,
      beforeLoad,
      keep: async (state) => context.keep?.(state, deployed),
      startApplication,
      ...questionsTo(application),
      addSecret: addSecretPattern,
    },
    child.stdout,
    child.stdin,
  );
  void text(child.stderr).then((stderr) => {
    const why = `the controller container ended:${project.excerpt(stderr)}`;
    const hint = "Check Docker's memory limit.";
    worker.$close(new HarnessError("COMPOSE_FAILED", why, { hint }));
  });
  const interrupt = (): void => void worker.interrupt().catch(() => undefined);
  if (signal?.aborted) interrupt();
  signal?.addEventListener("abort", interrupt);
  const session: Session<WorkerCalls<Job, Result>> = {
    worker,
    deployed,
    isGuestLast: application?.late.length === 0,
    async clientAddress(site) {
      const inner = String(deployed.clientPort);
      const published = await project.compose(file, "port", serviceOf(site), inner);
      const [address = "", port] = published.split(":");
      return { site, address, port: Number(port) };
    },
    async end(folder, hasFailed = false) {
      signal?.removeEventListener("abort", interrupt);
      try {
        if (folder !== undefined) await saveRecord(deployed, worker, { folder, hasFailed });
      } finally {
        await application?.containers.close(null);
        child.stdin.end();
        await awaitRemoval(removeProject(deployed, progress), context);
      }
    },
  };
  if (around !== undefined) await sendInputs(session, application && workload);
  return session;
}

function questionsTo(
  application: Deployed["application"],
): Pick<CallerCalls, "receiver" | "readErrors"> & ServiceCalls {
  return {
    ...serviceCallsOf(application),
    receiver: () => application?.receiver,
    readErrors: async () => (await application?.readErrors()) ?? [],
  };
}

/** Ctrl-C does not reach the worker. It arrives as a call, so that the record survives. */
async function deployWithWorker(
  spec: ClusterSpec,
  context: ProjectContext,
): Promise<{ readonly deployed: Deployed; readonly child: ChildProcessWithoutNullStreams }> {
  const startWorker = (
    project: Deployed["project"],
    ...words: readonly string[]
  ): ChildProcessWithoutNullStreams =>
    project.spawn(["docker", "exec", "-i", project.containerOf(CONTROLLER), ...WORKER, ...words]);
  let child: ChildProcessWithoutNullStreams | undefined;
  const deployed = await deploy(spec, {
    ...context,
    onControllerUp(project) {
      child = startWorker(project, spec.guest ?? "");
      // Node discards the unread output of a child that has exited.
      child.stderr.on("readable", () => undefined);
    },
  });
  child ??= startWorker(deployed.project);
  const firstWord = Promise.race([once(child.stdout, "data"), once(child, "close")]);
  withProgress("the controller container", context.onProgress, firstWord).catch(() => undefined);
  return { deployed, child };
}

/** @param workload absent if the application does not run */
async function sendInputs<Job, Result>(
  session: Session<WorkerCalls<Job, Result>>,
  workload: string | undefined,
): Promise<void> {
  try {
    await session.worker.addSecrets(sharedSecrets());
    if (workload === undefined) return;
    await loadRequests(session, workload);
  } catch (error: unknown) {
    await session.end(undefined);
    throw error;
  }
}

export function loadRequests(
  { worker }: { readonly worker: Pick<Session["worker"], "loadRequests"> },
  workload: string,
): Promise<void> {
  return worker.loadRequests(workload, traitsOf(workload).requests?.inputs() ?? null);
}

async function saveRecord(
  { project, file, application }: Deployed,
  worker: Pick<Session["worker"], "$closed" | "record">,
  { folder, hasFailed }: { readonly folder: string; readonly hasFailed: boolean },
): Promise<void> {
  const { redact } = project.deployment;
  await application?.containers.close(folder);
  if (hasFailed) {
    const logs = await project.compose(file, "--profile=*", "logs", "--no-color").catch(messageOf);
    writeFileSync(join(folder, "compose.log"), `${redact(logs)}\n`);
  }
  if (!worker.$closed) unpackFiles(await worker.record(), folder);
  sweepSecrets(folder);
}

async function removeProject(
  { project }: Deployed,
  progress: ProjectContext["onProgress"],
): Promise<void> {
  const left = await project.remove();
  const hint = `Run docker compose -p ${project.name} down -v.`;
  // Only networks and volumes have an underscore after the project's name.
  if (left.some((name) => !name.startsWith(`${project.name}_`))) {
    const message = `Compose project ${project.name} could not be removed`;
    throw new HarnessError("LEFTOVERS", message, { hint });
  }
  // An engine can miscount a network's endpoints, and then keeps the network until it restarts.
  if (left.length > 0) progress(`Docker kept a network or volume of ${project.name}. ${hint}`);
}
