/**
 * Creates and starts the throwaway Compose project of a session: the cluster, and with requests the
 * user's application around it.
 */
import { runImage } from "../../../harness/bed/compose/image-tag.ts";
import { serviceOf } from "../../../harness/bed/compose/layout.ts";
import {
  CLIENT_PORT,
  CONTROLLER,
  shippedPath,
  shippedRunFile,
  withRunVariables,
} from "../../../harness/bed/compose/run-file.ts";
import { copyFolders, prepareCopies } from "../../../harness/docker/copies.ts";
import { askEngine } from "../../../harness/docker/engine.ts";
import { findComposeProgram } from "../../../harness/docker/file/config.ts";
import type { Env } from "../../../harness/docker/file/deployment.ts";
import type { Stack } from "../../../harness/docker/file/stack.ts";
import { hasImage } from "../../../harness/docker/image.ts";
import { isolate } from "../../../harness/docker/isolation.ts";
import { removeAbandoned } from "../../../harness/docker/leftovers.ts";
import { type Origin, RunProject } from "../../../harness/docker/project.ts";
import { engineHas } from "../../../harness/docker/transfer.ts";
import { notesOnUnusedSettings } from "../../../harness/guests/compose/plan/launch.ts";
import { notesOnOverlaps } from "../../../harness/guests/compose/plan/mounts.ts";
import { type PortPlan, planPorts } from "../../../harness/guests/compose/plan/ports.ts";
import {
  applicationOf,
  applicationSiteOf,
  limitsOfApplication,
  servicesBeside,
} from "../../../harness/guests/compose/project/application.ts";
import { imageSuffixOf } from "../../../harness/guests/compose/project/cluster-file.ts";
import { ROOTS_VOLUME } from "../../../harness/guests/compose/project/hand-over.ts";
import {
  applicationRunFile,
  guestRunFile,
} from "../../../harness/guests/compose/project/run-file.ts";
import {
  type ComposeGuest,
  chooseMembers,
  levelOf,
} from "../../../harness/guests/compose/read/members.ts";
import { composeOfRun } from "../../../harness/guests/compose/read/source.ts";
import { ACCELERATOR } from "../../../harness/guests/image/accelerator.ts";
import { guestOf } from "../../../harness/guests/registry.ts";
import { notesOnVmOptions } from "../../../harness/guests/service/in-vm.ts";
import { RECOVERY_HOST } from "../../../harness/record/dr.ts";
import type { FieldsOf } from "../../../harness/record/events.ts";
import type { ClusterSpec } from "../../../harness/rig/rig.ts";
import { HarnessError, messageOf } from "../../../harness/support/errors.ts";
import { systemOf } from "../../../harness/systems/registry.ts";
import { originsOf, traitsOf, writeOriginOf } from "../../../harness/workload/traits.ts";
import type { RunOptions } from "../run.ts";
import { Application } from "./application.ts";
import { startContainers } from "./cluster-containers.ts";

export interface ProjectContext extends Pick<RunOptions, "deferRemoval"> {
  readonly env: Env;
  readonly onProgress: (line: string) => void;
  readonly signal?: AbortSignal | undefined;
  /** With a protected service, a request file or a URL starts the whole stack. */
  readonly workload?: string | undefined;
  /** Called once the containers of a compose guest's project exist, before any starts. */
  readonly onCreated?: ((created: Created) => Promise<void>) | undefined;
  /** Called before the hosts of a compose guest start, so that the worker can load meanwhile. */
  readonly onControllerUp?: (project: RunProject<Origin>) => void;
}

export interface Created {
  readonly project: RunProject<Origin>;
  /** Faultline's own image. */
  readonly image: string;
  /** Present if the services around a protected one run too. */
  readonly application?: Application;
}

export interface Deployed extends Created {
  /** The text of its compose file, which may hold secrets. */
  readonly file: string;
  /** The port on which its switches accept clients. */
  readonly clientPort: number;
  /** Present for a protected service. */
  readonly around?: FieldsOf<"application">;
}

const PROGRESS_EVERY_MS = 8_000;

/** Clusters that start side by side wait for one build of their image. */
let lastBuild: Promise<unknown> = Promise.resolve();

/** Reports a long wait at intervals. */
export async function withProgress<Value>(
  what: string,
  onProgress: ProjectContext["onProgress"],
  waiting: Promise<Value>,
): Promise<Value> {
  const report = (): void => onProgress(`still waiting for ${what}`);
  const timer = setInterval(report, PROGRESS_EVERY_MS).unref();
  return waiting.finally(() => clearInterval(timer));
}

/**
 * The caller must remove the project.
 * @throws HarnessError NO_DOCKER, COMPOSE_FAILED, PROCESS_EXITED; nothing is then left behind
 */
export async function deploy(spec: ClusterSpec, context: ProjectContext): Promise<Deployed> {
  const { source } = guestOf(spec);
  if (source === undefined) {
    const { failure } = await askEngine(context.env, "Or use --bed local or --bed sim.");
    if (failure !== null) throw failure;
    const compose = await findComposeProgram(context.env);
    const origin = { compose, files: [shippedPath()], redact: String };
    const alone = { file: shippedRunFile(), image: runImage(), clientPort: CLIENT_PORT };
    return inProject(origin, context, (project) => startAlone(project, alone, spec, context));
  }
  const chosen = chooseMembers(source, spec.options, levelOf(spec));
  const services = servicesBeside(chosen);
  const startsApplication = traitsOf(context.workload).replacesProbe;
  const guest = startsApplication ? chosen : { ...chosen, outside: [] };
  const { client = "" } = spec.options ?? {};
  const ports = planPorts(guest, String(client), originsOf(context.workload));
  for (const note of [
    ...notesOnOverlaps(guest),
    ...notesOnUnusedSettings(guest),
    ...notesOnVmOptions(spec),
  ])
    context.onProgress(note);
  if (startsApplication) {
    const around = { services, site: applicationSiteOf(spec) };
    const start = (project: RunProject<Stack>): Promise<Deployed> =>
      startWithApplication(project, { guest, ports }, spec, context);
    return { ...(await inProject(applicationOf(guest), context, start)), around };
  }
  const alone = {
    file: guestRunFile(guest, ports),
    image: runImage() + imageSuffixOf(guest),
    clientPort: ports.outline.ports[0] ?? 0,
    members: guest.members.map(({ name }) => name),
  };
  const started = inProject(
    { ...guest, compose: composeOfRun(guest) },
    context,
    async (project) => {
      await project.docker("volume", "create", ROOTS_VOLUME);
      return startAlone(project, alone, spec, context);
    },
  );
  return { ...(await started), around: { services, site: null } };
}

async function inProject<Source extends Origin>(
  origin: Source,
  context: ProjectContext,
  start: (project: RunProject<Source>) => Promise<Deployed>,
): Promise<Deployed> {
  const { env, signal, onProgress } = context;
  for (const name of await removeAbandoned(env))
    onProgress(`removed ${name}, which an earlier run had left`);
  signal?.throwIfAborted();
  // Any value opens /dev/kvm to the hosts' containers, and the emulator needs none.
  const accelerator = env[ACCELERATOR] === "emulator" ? "" : env[ACCELERATOR];
  const project = new RunProject(origin, { ...withRunVariables(env), [ACCELERATOR]: accelerator });
  // The removal also ends the command that is running.
  const interrupt = (): void => void project.remove();
  signal?.addEventListener("abort", interrupt);
  try {
    const started = await withProgress("Docker Compose", onProgress, start(project));
    signal?.throwIfAborted();
    return started;
  } catch (error: unknown) {
    await awaitRemoval(project.remove(), context);
    throw error;
  } finally {
    signal?.removeEventListener("abort", interrupt);
  }
}

export async function awaitRemoval(
  removal: Promise<unknown>,
  { signal, deferRemoval }: ProjectContext,
): Promise<void> {
  if (signal?.aborted === true && deferRemoval !== undefined) deferRemoval(removal);
  else await removal;
}

export function clusterServicesOf(spec: ClusterSpec): readonly string[] {
  const { hosts, services, switches } = systemOf(spec).topology(spec);
  const recovery = spec.dr === undefined ? [] : [RECOVERY_HOST];
  const nodes = [...hosts, ...services, ...switches, ...recovery];
  return ["toxiproxy", CONTROLLER, ...nodes.map(serviceOf)];
}

async function buildImage(
  project: RunProject<Origin>,
  { file, image }: { readonly file: string; readonly image: string },
  { onProgress }: ProjectContext,
): Promise<void> {
  const build = lastBuild.then(async () => {
    // Even a cached build asks the registry for the base image.
    if (await hasImage(image, project.attempt)) return;
    onProgress("building Faultline's own image (a minute or two the first time)");
    await project.compose(file, "build", CONTROLLER).catch((cause: unknown) => {
      const hint =
        "This is Faultline's own image. Docker must reach Docker Hub, Debian's packages and the npm registry to build it. FAULTLINE_NPM_REGISTRY names a mirror of the last.";
      throw new HarnessError("COMPOSE_FAILED", messageOf(cause), { hint, cause });
    });
  });
  lastBuild = build.catch(() => undefined);
  await build;
}

async function startAlone(
  project: RunProject<Origin>,
  alone: {
    readonly file: string;
    readonly image: string;
    readonly clientPort: number;
    /** Absent for a built-in guest. */
    readonly members?: readonly string[];
  },
  spec: ClusterSpec,
  context: ProjectContext,
): Promise<Deployed> {
  const { file, image, clientPort, members } = alone;
  const services = clusterServicesOf(spec);
  await buildImage(project, alone, context);
  context.onProgress(`starting Compose project ${project.name}`);
  if (members === undefined) await project.compose(file, "up", "-d", "--no-build", ...services);
  else {
    await project.compose(file, "up", "--no-start", "--no-build", ...services);
    await context.onCreated?.({ project, image });
    await startContainers(project, { file, services, members }, context.onControllerUp);
  }
  return { project, image, file, clientPort };
}

async function startWithApplication(
  project: RunProject<Stack>,
  { guest, ports }: { readonly guest: ComposeGuest; readonly ports: PortPlan },
  spec: ClusterSpec,
  context: ProjectContext,
): Promise<Deployed> {
  const { onProgress, signal, workload } = context;
  const { startMs, copyMB: limitMB } = limitsOfApplication(spec.options, guest.level === 3);
  const stack = project.deployment;
  const site = applicationSiteOf(spec);
  const fileWith = (copies: Parameters<typeof copyFolders>[0]): string =>
    applicationRunFile(guest, ports, {
      stack,
      site,
      copy: isolate({ project, copies }),
    });
  const image = runImage() + imageSuffixOf(guest);
  await buildImage(project, { file: fileWith([]), image }, context);
  onProgress(`creating a copy of ${stack.name} as the project ${project.name}`);
  const isShared = await engineHas(project.folder, { project, image });
  const transfer = { project, image, limitMB, isShared };
  const copies = await prepareCopies(transfer);
  const file = fileWith(copies);
  const origins = originsOf(workload);
  const members = guest.members.map(({ name }) => name);
  const writeOrigin = writeOriginOf(workload);
  const setup = { members, file, origins, writeOrigin, startMs, onProgress, signal };
  const application = new Application(project, setup);
  const cluster = clusterServicesOf(spec);
  await project.docker("volume", "create", ROOTS_VOLUME);
  await application.create(cluster);
  await copyFolders(copies, transfer);
  await context.onCreated?.({ project, image, application });
  await application.startEarly();
  onProgress("starting the cluster's containers");
  await startContainers(project, { file, services: cluster, members }, context.onControllerUp);
  return { project, image, file, clientPort: ports.outline.ports[0] ?? 0, application };
}
