/**
 * Waits for set-up containers that the compose file does not mark as jobs. After a fault, their
 * exit could not be told from that of a worker which gave up.
 */
import type { ContainerBed } from "../../bed/containers/bed.ts";
import { PORTS } from "../../bed/containers/holder/protocol.ts";
import type { Stack, StackNode } from "./file/stack.ts";
import { isTask, mayBeTask, WORKER } from "./setup/kinds.ts";

/** For a service that may just as well be a worker. */
const GRACE_MS = 15_000;
/** Most servers listen by then, and need no progress line. */
const QUIET_MS = 2_000;

/** They have outlasted the wait once, so later runs of this process skip it. */
const lasting = new WeakSet<StackNode>();

/** Returns the time that it took, in microseconds. */
export async function untilJobsEnd(
  bed: ContainerBed,
  { nodes }: Stack,
  onProgress: (line: string) => void,
): Promise<number> {
  const began = bed.now();
  const wait = async (node: StackNode): Promise<void> => {
    const container = bed.containers.of(node.name);
    const ports = node.networks.length === 0 ? [] : bed.network.holderOf(node.name).ports;
    const isKnown = (): boolean =>
      container.isFinished ||
      (!container.isRunning && !container.isRestarted) ||
      container.check !== null ||
      [...ports].some((it) => it !== PORTS.echo);
    const limitMs = Math.min(bed.setup.startMs, isTask(node) ? Infinity : GRACE_MS);
    if (await bed.waitFor(isKnown, began + 1_000 * QUIET_MS)) return;
    onProgress(
      `waiting up to ${limitMs / 1_000} s for ${node.name} to exit or listen (label faultline.job)`,
    );
    if (!(await bed.waitFor(isKnown, began + 1_000 * limitMs))) lasting.add(node);
  };
  const unsure = nodes.filter(
    (it) => mayBeTask(it) && !lasting.has(it) && (isTask(it) || !WORKER.test(it.service)),
  );
  await Promise.all(unsure.map(wait));
  return bed.now() - began;
}
