/** Repeats a measurement that a stall of this machine has spoilt. */

import { Incomplete } from "./clients.ts";
import type { Experiment } from "./experiment.ts";
import { countFailovers } from "./failovers.ts";
import { untilRedundant } from "./site-loss.ts";

const ATTEMPTS = 2;

/**
 * On a clean link within the timeouts, only a stalled host makes a cluster lose its redundancy.
 * Requests then go unmirrored or fail, so their times say nothing about the distance.
 *
 * @param prepare comes before each attempt
 * @returns null after a second stall
 * @throws Incomplete if the work does so without a stall, or the cluster does not recover
 */
export async function unlessStalled<Result>(
  { bed: { rig }, session, onStep }: Experiment,
  work: () => Promise<Result>,
  prepare?: () => Promise<void>,
): Promise<Result | null> {
  for (let attempt = 1; attempt <= ATTEMPTS; attempt += 1) {
    await prepare?.();
    const began = rig.now();
    const hasStalled = (): boolean => countFailovers(rig, began) > 0;
    try {
      const result = await work();
      if (!hasStalled()) return result;
    } catch (error: unknown) {
      if (!(error instanceof Incomplete && hasStalled())) throw error;
    }
    onStep?.(attempt < ATTEMPTS ? "a host stalled; measuring again" : "a host stalled again");
    await untilRedundant(session, "a false failover");
  }
  return null;
}
