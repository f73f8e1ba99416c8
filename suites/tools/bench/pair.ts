/** The reference pair of every row that starts a cluster of its own, and what the rows wait for. */

import { VOLUME_BLOCKS } from "../../../chaos/plan/choices.ts";
import { workloadFor } from "../../../chaos/plan/workloads.ts";
import type { ClusterSpec, PairRig, WorkloadSpec } from "../../../harness/rig/rig.ts";
import { isRedundant } from "../../../harness/systems/pair/pair-state.ts";
import { BASE_SPEC } from "../../support/spec.ts";

export const REFERENCE: ClusterSpec = { ...BASE_SPEC, volumeBlocks: VOLUME_BLOCKS };

/** The reference workload of a bed; equal seeds give equal choices of the clients. */
export function referenceLoad(bed: "local" | "sim", seed: number): WorkloadSpec {
  return workloadFor("reference", {
    bed,
    seed,
    swarm: false,
    clients: { sites: ["a"], keys: "shared" },
  }).spec;
}

/** From a start or restart to a redundant pair. Unit: microseconds. */
const REDUNDANT_WITHIN_US = 30_000_000;

export function isPairRedundant(rig: PairRig): boolean {
  return isRedundant(rig.hosts(), REFERENCE);
}

/** @throws Error naming `what` when it does not come about */
export async function until(rig: PairRig, what: string, condition: () => boolean): Promise<void> {
  if (await rig.waitFor(condition, rig.now() + REDUNDANT_WITHIN_US)) return;
  const views = rig.hosts().map(({ host, derived }) => `${host} ${derived ?? "dead"}`);
  throw new Error(`not ${what} within ${REDUNDANT_WITHIN_US / 1e6} s: ${views.join(", ")}`);
}

export function untilRedundant(rig: PairRig): Promise<void> {
  return until(rig, "redundant", () => isPairRedundant(rig));
}
