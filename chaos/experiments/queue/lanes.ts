/**
 * Names the BullMQ queues that `--queue` uses. A lane is the queue of one system's simulated or
 * real runs. A worker listens only on the lanes of its systems, so it never receives a job that it
 * cannot run.
 */

import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { isModulePath } from "../../../harness/support/user-module.ts";
import { systemOf } from "../../../harness/systems/registry.ts";

export interface Lane {
  /** As `keyOf` returns it. */
  readonly system: string;
  readonly isReal: boolean;
}

/**
 * Names a loaded system without a path. A file is known by its content, so that machines may keep
 * it anywhere, and two versions of it are never mixed in one report.
 */
export function keyOf(system: string | undefined): string {
  const { name, stack } = systemOf({ system });
  const files = stack?.files;
  if (system === undefined || !isModulePath(system)) return name;
  const hash = createHash("sha256");
  for (const file of files ?? [system]) hash.update(readFileSync(file));
  return `${name.replaceAll(/[^\w-]/g, "-")}-${hash.digest("hex").slice(0, 8)}`;
}

export function laneName({ system, isReal }: Lane): string {
  return `${system}-${isReal ? "real" : "sim"}`;
}

/**
 * The name includes the build, a hash of Faultline's code, so that a worker with other code can
 * never receive a job.
 */
export function queueName(build: string, lane: Lane): string {
  return lane.system === keyOf(undefined) && !lane.isReal ? build : `${build}-${laneName(lane)}`;
}

/**
 * The lane for a profile of random plans: that of the shared-storage pool for `pool`, otherwise
 * that of the mirrored pair.
 */
export function laneOfProfile(profile: string): Lane {
  return { system: keyOf(profile === "pool" ? profile : undefined), isReal: false };
}
