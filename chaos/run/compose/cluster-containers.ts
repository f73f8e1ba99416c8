/** Starts the containers of a cluster with a compose guest, and quotes one that exits. */
import { createInterface } from "node:readline";
import { PROJECT_LABEL } from "../../../harness/docker/leftovers.ts";
import type { Origin, RunProject } from "../../../harness/docker/project.ts";
import { handOverName } from "../../../harness/guests/compose/project/hand-over.ts";
import { SETUP } from "../../../harness/guests/compose/read/shipped.ts";
import { HarnessError } from "../../../harness/support/errors.ts";

const SERVICE_LABEL = "com.docker.compose.service";
const LOG_LINES = 12;

interface Cluster {
  /** The text of the run's compose file. */
  readonly file: string;
  readonly services: readonly string[];
  readonly members: readonly string[];
}

/**
 * Compose starts one container at a time, and polls for the end of a one-off service. So the
 * hand-overs run beside it. The containers must exist.
 * @throws HarnessError COMPOSE_FAILED, PROCESS_EXITED
 */
export async function startContainers(
  project: RunProject<Origin>,
  { file, services, members }: Cluster,
  onControllerUp?: (project: RunProject<Origin>) => void,
): Promise<void> {
  const start = (names: readonly string[]): Promise<string> =>
    project.compose(file, "up", "-d", "--no-deps", "--no-recreate", "--no-build", ...names);
  const hosts = services.filter((name) => name.startsWith("host-"));
  const handOver = async (): Promise<void> => {
    await runOnce(project, SETUP);
    await Promise.all(members.map((member) => runOnce(project, handOverName(member))));
  };
  await Promise.all([start(services.filter((name) => !hosts.includes(name))), handOver()]);
  onControllerUp?.(project);
  await start(hosts);
}

function projectFilter({ name }: RunProject<Origin>): string {
  return `--filter=label=${PROJECT_LABEL}=${name}`;
}

/** Returns its id. */
export function containerOfService(project: RunProject<Origin>, service: string): Promise<string> {
  const filters = [projectFilter(project), `--filter=label=${SERVICE_LABEL}=${service}`];
  return project.docker("ps", "--all", "--quiet", ...filters);
}

async function runOnce(project: RunProject<Origin>, service: string): Promise<void> {
  const container = await containerOfService(project, service);
  const { isOk, status, all } = await project.attempt(["docker", "start", "--attach", container]);
  if (!isOk) throw exitError(service, String(status), project.excerpt(all, LOG_LINES));
}

/** Reports each of these services that has exited or exits, until the returned function is called. */
export function watchExits(
  project: RunProject<Origin>,
  services: readonly string[],
  onExit: (error: HarnessError) => void,
): () => void {
  const format = `{{.Actor.ID}} {{index .Actor.Attributes "${SERVICE_LABEL}"}} {{.Actor.Attributes.exitCode}}`;
  const filters = ["--since=1", "--filter=event=die", projectFilter(project)];
  const events = project.spawn(["docker", "events", "--format", format, ...filters]);
  const report = async (line: string): Promise<void> => {
    const [container = "", service = "", status = ""] = line.split(" ");
    if (!services.includes(service)) return;
    const { all } = await project.attempt(["docker", "logs", container]);
    onExit(exitError(service, status, project.excerpt(all, LOG_LINES)));
  };
  // The project may be removed before the log is read.
  createInterface({ input: events.stdout }).on("line", (line) => {
    report(line).catch(() => undefined);
  });
  return () => void events.kill();
}

function exitError(service: string, status: string, log: string): HarnessError {
  const quote = log === "" ? "Its log is empty." : `Its log ends:${log}`;
  const message = `container ${service} exited with status ${status}\n${quote}`;
  const hint = "If the log gives no cause, check Docker's memory limit and free disk space.";
  return new HarnessError("PROCESS_EXITED", message, { hint });
}
