/** Creates a stack's containers, and starts the holders and then the services. */
import { randomBytes } from "node:crypto";
import { HarnessError } from "../../support/errors.ts";
import { CLIENT_NODES } from "../../systems/stack/file/stack.ts";
import type { StackBed } from "./bed.ts";
import type { Container } from "./engine/containers.ts";
import { holderImage } from "./engine/image.ts";
import { removeAbandoned } from "./engine/leftovers.ts";
import { copiesOf, copyFiles, copyFolders } from "./engine/mounts.ts";
import type { StackProject } from "./engine/project.ts";
import { hasFixedAddress, rewrite } from "./engine/rewrite.ts";
import { PORTS } from "./holder/protocol.ts";
import { Gateway } from "./network/gateway.ts";
import { StackNetwork } from "./network/network.ts";

const ENGINE_WITHIN_MS = 20_000;
const LOG_LINES = 12;

/**
 * Returns once every service is healthy, with the run clock at which the time for that ends.
 * @throws HarnessError NO_DOCKER, COMPOSE_FAILED, PROCESS_EXITED, PROCESS_NOT_READY
 */
export async function bringUp(bed: StackBed, onProgress: (line: string) => void): Promise<number> {
  const { project, stack, topology, containers } = bed;
  await requireEngine(project);
  for (const name of await removeAbandoned(project.env))
    onProgress(`removed ${name}, which an earlier run had left`);
  const image = await holderImage(project, onProgress);
  const clients = Object.values(CLIENT_NODES).filter((name) => topology.sites?.[name]);
  const token = randomBytes(16).toString("hex");
  const copies = copiesOf(stack);
  const file = rewrite({ project, image, token, clients, copies });
  onProgress(`creating a copy of ${stack.name} as the project ${project.name}`);
  const limitMB = bed.options.copyMB;
  copyFiles(project, copies, limitMB);
  await project.compose(file, "up", "--no-start");
  await Promise.all([
    containers.follow(),
    copyFolders(project, copies, { image, limitMB }),
    startHolders(project, clients),
  ]);
  const published = await project.docker(
    "port",
    project.holderOf(CLIENT_NODES.a),
    `${PORTS.gateway}`,
  );
  const gateway = new Gateway(Number(/\d+$/.exec(published)?.[0]), token);
  await bed.wire(new StackNetwork(stack, gateway), clients);
  onProgress(`starting ${topology.hosts.join(", ")}`);
  const deadline = bed.now() + 1_000 * bed.options.startMs;
  await untilHealthy(
    bed,
    project.compose(file, "up", "-d", "--no-recreate", "--no-build"),
    deadline,
  );
  containers.begin();
  return deadline;
}

async function requireEngine(project: StackProject): Promise<void> {
  const within = { withinMs: ENGINE_WITHIN_MS };
  const format = "{{.Endpoints.docker.Host}}";
  const [version, context] = await Promise.all([
    project.attempt(["docker", "version"], within),
    project.attempt(["docker", "context", "inspect", "--format", format], within),
  ]);
  const host = project.env["DOCKER_HOST"] || context.stdout.trim();
  if (/^(ssh|tcp):\/\/(?!localhost|127\.)/.test(host)) {
    throw new HarnessError("NO_DOCKER", "the Docker engine is on another machine", {
      hint: "Run Faultline there, or choose a local engine.",
    });
  }
  if (version.isOk) return;
  throw new HarnessError("NO_DOCKER", "no Docker engine answers", {
    hint: "Start Docker, and check it with `docker version`.",
  });
}

/** Fixed addresses are claimed first, or Docker could give them to another holder. */
async function startHolders(project: StackProject, clients: readonly string[]): Promise<void> {
  const held = project.stack.nodes.filter(({ networks }) => networks.length > 0);
  const start = (names: readonly string[]): Promise<unknown> =>
    Promise.all(names.map((name) => project.docker("start", project.holderOf(name))));
  const namesOf = (isFixed: boolean): readonly string[] =>
    held.flatMap((node) => (hasFixedAddress(node) === isFixed ? node.name : []));
  await start(namesOf(true));
  await start([...clients, ...namesOf(false)]);
}

/** @param starting Compose, which starts each service once its dependencies allow */
async function untilHealthy(
  bed: StackBed,
  starting: Promise<void>,
  deadline: number,
): Promise<void> {
  const { containers } = bed;
  const compose = { hasEnded: false, failure: null as Error | null };
  void starting
    .catch((error: unknown) => {
      compose.failure = error instanceof Error ? error : new Error(String(error));
    })
    .finally(() => {
      compose.hasEnded = true;
    });
  const hasFailed = ({ health, status, isRunning, isRestarted }: Container): boolean =>
    health === "unhealthy" || (!isRunning && !isRestarted && (status ?? 0) !== 0);
  const isReady = (): boolean =>
    compose.hasEnded && containers.all.every((it) => containers.isReady(it));
  await bed.waitFor(
    () => isReady() || compose.failure !== null || containers.all.some(hasFailed),
    deadline,
  );
  // Docker's event may arrive after Compose's own complaint.
  if (compose.failure !== null)
    await bed.waitFor(() => containers.all.some(hasFailed), bed.now() + 500_000);
  if (compose.failure === null && isReady()) return;
  const isAtFault = (it: Container): boolean =>
    compose.failure === null ? it.lives > 0 && !containers.isReady(it) : (it.status ?? 0) !== 0;
  const culprit = containers.all.find(hasFailed) ?? containers.all.find(isAtFault);
  if (culprit !== undefined) throw await notReady(bed, culprit, whyOf(culprit, bed));
  const hint = "Allow more time with --option startMs=5m.";
  throw (
    compose.failure ?? new HarnessError("PROCESS_NOT_READY", "Compose did not finish", { hint })
  );
}

function whyOf({ health, status, isRunning, node }: Container, { options }: StackBed): string {
  if (health === "unhealthy") return "failed its health check";
  if (status !== null && status !== 0 && !isRunning) return `exited with status ${status}`;
  return `did not ${node.isJob ? "complete" : "become healthy"} within ${options.startMs / 1_000} s`;
}

/** The error for a service that did not start, with the end of its log. */
export async function notReady(
  bed: StackBed,
  container: Container,
  why: string,
): Promise<HarnessError> {
  const { project, containers } = bed;
  const { node, name, isRunning } = container;
  const format = "{{with .State.Health}}{{range .Log}}{{println .Output}}{{end}}{{end}}";
  const health = await project.attempt(["docker", "inspect", "--format", format, name]);
  const check = container.health === "healthy" ? "" : project.excerpt(health.stdout, 1);
  const log = project.excerpt(await containers.logOf(name), LOG_LINES);
  const message = [
    `${node.name} ${why}`,
    ...(check === "" ? [] : [`Its last health check printed:${check}`]),
    log === "" ? "Its log is empty." : `Its log ends:${log}`,
  ].join("\n");
  const hint = [
    "A run starts with empty volumes and no route to the outside.",
    ...(container.health === "unhealthy" ? ["For more time, raise the check's retries."] : []),
    ...(why.includes(" within ") ? ["For more time: --option startMs=5m"] : []),
  ].join(" ");
  return new HarnessError(isRunning ? "PROCESS_NOT_READY" : "PROCESS_EXITED", message, { hint });
}
