/**
 * Waits for set-up containers, such as migrations, that the compose file does not mark as jobs
 * (containers that run once and exit). After a fault, their exit could not be told from that of a
 * worker which gave up. Before a fault, the application may refuse requests until they are done.
 * start.ts calls `untilJobsEnd` at start-up, and servers.ts starts the load with `startAfterJobs`.
 */
import type { ContainerBed } from "../../bed/containers/bed.ts";
import { PORTS } from "../../bed/containers/holder/protocol.ts";
import { HarnessError } from "../../support/errors.ts";
import type { Stack, StackNode } from "./file/stack.ts";
import { isTask, mayBeTask, WORKER } from "./setup/kinds.ts";

/** How long to wait for a service that may be either a job or a long-running worker. */
const GRACE_MS = 15_000;
/** Most servers listen by then, and need no progress line. */
const QUIET_MS = 2_000;

/** Nodes that have outlasted the wait once. Later runs of this process do not wait for them. */
const lasting = new WeakSet<StackNode>();

const mayBeJob = (node: StackNode): boolean =>
  mayBeTask(node) && (isTask(node) || !WORKER.test(node.service));

/** Whether the node has exited, or has shown by a health check or a port that it is a server. */
function isKnown(bed: ContainerBed, node: StackNode): boolean {
  const container = bed.containers.of(node.name);
  const ports = node.networks.length === 0 ? [] : bed.network.holderOf(node.name).ports;
  return (
    container.isFinished ||
    (!container.isRunning && !container.isRestarted) ||
    container.check !== null ||
    [...ports].some((port) => port !== PORTS.echo)
  );
}

/** Returns the time that the wait took, in microseconds. */
export async function untilJobsEnd(
  bed: ContainerBed,
  { nodes }: Stack,
  onProgress: (line: string) => void,
): Promise<number> {
  const began = bed.now();
  const wait = async (node: StackNode): Promise<void> => {
    const isOver = (): boolean => isKnown(bed, node);
    const limitMs = Math.min(bed.setup.startMs, isTask(node) ? Infinity : GRACE_MS);
    if (await bed.waitFor(isOver, began + 1_000 * QUIET_MS)) return;
    onProgress(
      `waiting up to ${limitMs / 1_000} s for ${node.name} to exit or listen (label faultline.job)`,
    );
    if (!(await bed.waitFor(isOver, began + 1_000 * limitMs))) lasting.add(node);
  };
  await Promise.all(nodes.filter((node) => mayBeJob(node) && !lasting.has(node)).map(wait));
  return bed.now() - began;
}

/**
 * Starts the load. If the application refuses its requests while a possible job is still running,
 * waits for that service and starts again.
 * @throws the refusal, which names the services that are still running
 */
export async function startAfterJobs(
  start: () => Promise<void>,
  bed: ContainerBed,
  { nodes }: Stack,
  onProgress: (line: string) => void,
): Promise<void> {
  const deadline = bed.now() + 1_000 * bed.setup.startMs;
  for (;;) {
    const running = nodes.filter((node) => mayBeJob(node) && !isKnown(bed, node));
    try {
      return await start();
    } catch (error: unknown) {
      const isRefused = error instanceof HarnessError && error.code === "BAD_REQUESTS";
      if (!isRefused || running.length === 0) throw error;
      const names = running.map(({ name }) => name).join(", ");
      const limit = `${Math.max(0, Math.round((deadline - bed.now()) / 1_000_000))} s`;
      onProgress(`the requests are refused; waiting up to ${limit} for ${names} to exit`);
      if (await bed.waitFor(() => running.some((node) => isKnown(bed, node)), deadline)) continue;
      const advice = "If it sets the application up, raise --option startMs.";
      const hint = `Still running: ${names}. ${advice} Otherwise: ${error.hint}`;
      throw new HarnessError(error.code, error.message, { hint });
    }
  }
}
