/**
 * Handles set-up containers, such as migrations, that the compose file does not mark as jobs
 * (containers that run once and exit). While one runs, it looks like a worker.
 *
 * The start waits only for a service that is named like a job or was seen to be one (`untilJobsEnd`).
 * The load starts as soon as the application serves it (`startAfterJobs`). If a possible job ends
 * later, `lateJobsAmong` tells it from a worker that a fault has ended.
 */
import type { ContainerBed } from "../../bed/containers/bed.ts";
import { PORTS } from "../../bed/containers/holder/protocol.ts";
import { isTask, mayBeTask, WORKER } from "../../docker/file/kinds.ts";
import type { Stack, StackNode } from "../../docker/file/stack.ts";
import { HarnessError } from "../../support/errors.ts";
import type { FreshCopy } from "./fresh-copy.ts";

/** A job that its restart policy has started this often since the last fault has failed. */
const LOOP_CRASHES = 3;

/** The first wait before refused requests are tried again. Each further one is twice as long. */
const RETRY_US = 1_000_000;
/** Most servers listen by then, and need no progress line. */
const QUIET_MS = 2_000;

/** Nodes that have outlasted the wait once. Later runs of this process do not wait for them. */
const lasting = new WeakSet<StackNode>();
/** Nodes that have ended during a run. Later starts of this process wait for them. */
const awaited = new WeakSet<StackNode>();

const mayBeJob = (node: StackNode): boolean =>
  mayBeTask(node) && (isTask(node) || !WORKER.test(node.service));

/** Whether the node has a health check, or has ever listened on a port. */
function isServer(bed: ContainerBed, node: StackNode): boolean {
  const ports = node.networks.length === 0 ? [] : bed.network.holderOf(node.name).ports;
  const hasCheck = bed.containers.of(node.name).check !== null;
  return hasCheck || [...ports].some((port) => port !== PORTS.echo);
}

/** Whether the node has exited for good, or has shown that it is a server. */
function isKnown(bed: ContainerBed, node: StackNode): boolean {
  const { isFinished, isRunning, isRestarted } = bed.containers.of(node.name);
  return isFinished || (!isRunning && !isRestarted) || isServer(bed, node);
}

/** The running nodes that may be either jobs or workers. */
export function possibleJobs(bed: ContainerBed, { nodes }: Stack): readonly StackNode[] {
  return nodes.filter((node) => mayBeJob(node) && !isKnown(bed, node));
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
    const limitMs = bed.setup.startMs;
    if (await bed.waitFor(isOver, began + 1_000 * QUIET_MS)) return;
    onProgress(
      `waiting up to ${limitMs / 1_000} s for ${node.name} to exit or listen (label faultline.job)`,
    );
    if (!(await bed.waitFor(isOver, began + 1_000 * limitMs))) lasting.add(node);
  };
  const likely = nodes.filter((node) => mayBeJob(node) && (isTask(node) || awaited.has(node)));
  await Promise.all(likely.filter((node) => !lasting.has(node)).map(wait));
  for (const node of likely) if (awaited.has(node) && isServer(bed, node)) lasting.add(node);
  return bed.now() - began;
}

/**
 * Starts the load. If the application refuses its requests while a possible job is still running,
 * tries again until it accepts them or that service has ended.
 * @throws the refusal, which names the services that are still running
 */
export async function startAfterJobs(
  start: () => Promise<void>,
  bed: ContainerBed,
  stack: Stack,
  onProgress: (line: string) => void,
): Promise<void> {
  const deadline = bed.now() + 1_000 * bed.setup.startMs;
  for (let waitUs = RETRY_US; ; waitUs *= 2) {
    const running = possibleJobs(bed, stack);
    try {
      return await start();
    } catch (error: unknown) {
      const isRefused = error instanceof HarnessError && error.code === "BAD_REQUESTS";
      if (!isRefused || running.length === 0) throw error;
      const names = running.map(({ name }) => name).join(", ");
      const limit = `${Math.max(0, Math.round((deadline - bed.now()) / 1_000_000))} s`;
      if (waitUs === RETRY_US)
        onProgress(`the requests are refused; retrying for up to ${limit} while ${names} runs`);
      const hasEnded = (): boolean => running.some((node) => isKnown(bed, node));
      await bed.waitFor(hasEnded, Math.min(deadline, bed.now() + waitUs));
      if (hasEnded() || bed.now() < deadline) continue;
      const advice = "If it sets the application up, raise --option startMs.";
      const hint = `Still running: ${names}. ${advice} Otherwise: ${error.hint}`;
      throw new HarnessError(error.code, error.message, { hint });
    }
  }
}

/**
 * Names the jobs that were still running under the load. A service that ended after a fault is a job
 * unless it keeps running in a copy of the stack that has no fault.
 * @param possible the possible jobs at the start of the load
 */
export async function lateJobsAmong(
  possible: readonly StackNode[],
  bed: ContainerBed,
  copy: FreshCopy,
  onProgress: (line: string) => void,
): Promise<readonly string[]> {
  const { containers } = bed;
  const hasEnded = ({ name }: StackNode): boolean =>
    containers.of(name).isFinished ||
    containers.of(name).crashesSinceFault >= LOOP_CRASHES ||
    containers.exits.some(({ process, expected }) => process === name && !expected);
  const ended = possible.filter(
    (node) => hasEnded(node) && !isServer(bed, node) && !lasting.has(node),
  );
  for (const node of ended) awaited.add(node);
  const unproven = ended.flatMap(({ name }) => (containers.of(name).isFinished ? [] : name));
  if (unproven.length > 0) {
    const limit = `${bed.setup.startMs / 1_000} s`;
    onProgress(
      `waiting up to ${limit} to see whether ${unproven.join(", ")} also ends without a fault (label faultline.job)`,
    );
    // The copy's start waits for them. If it fails, the start of the run's repeat decides.
    await copy.start().catch(() => undefined);
    await copy.stop();
  }
  return ended.flatMap((node) => (lasting.has(node) ? [] : node.name));
}
