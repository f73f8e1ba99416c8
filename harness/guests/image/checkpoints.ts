/**
 * What a VM image can do and needs at Level 3, where it is replicated by checkpoints. The standby
 * then holds the VM's memory, but does not execute it.
 */
import { requireMemoryFileTools } from "../../bed/process/mount-tools.ts";
import type { StartContext } from "../../rig/definition.ts";
import type { ClusterSpec } from "../../rig/rig.ts";
import { HarnessError } from "../../support/errors.ts";
import type { Exceptions } from "../support.ts";

/** The largest VM that has been tested. */
export const MEMORY_MB_MAX = 2_048;
const ONE_MACHINE = "only one host executes it, so there are no two results to compare";
const NEEDS_LEVEL_3 = "its memory is copied only in a cluster that starts with --level 3";

export const UNSUPPORTED_AT_LEVEL_2 = { migrate: NEEDS_LEVEL_3, level: NEEDS_LEVEL_3 } as const;

const NEEDS_LOCKSTEP = {
  why: ONE_MACHINE,
  instead: "Use a WebAssembly guest, such as sqlite, which runs in lockstep.",
};

export const CHECKPOINTED = {
  comparedRelease: NEEDS_LOCKSTEP,
  stopOnMismatch: NEEDS_LOCKSTEP,
  dr: { why: "a checkpoint does not include the site's journal", instead: "Use --level 2." },
  steps: { "memory-bitflip": `a checkpoint would copy the error: ${ONE_MACHINE}` },
} as const satisfies Exceptions;

/** @throws HarnessError SERVER_NOT_FOUND */
export function requireCheckpointTools(env: StartContext["env"]): void {
  requireMemoryFileTools(env, "a VM image at Level 3");
}

/** @throws HarnessError BAD_SCENARIO for a VM at Level 3 that is too large for checkpoints */
export function refuseUnfitForCheckpoints(name: string, spec: ClusterSpec): void {
  const { options = {}, vms, level } = spec;
  if ((vms?.[0]?.level ?? level) !== 3) return;
  const memoryMB = Number(options["memoryMB"] ?? 0);
  if (memoryMB <= MEMORY_MB_MAX) return;
  const message = `the guest ${name} cannot run at Level 3 with ${memoryMB} MB of memory: checkpoints are tested up to ${MEMORY_MB_MAX} MB`;
  const hint = "Lower the option memoryMB, or use --level 2.";
  throw new HarnessError("BAD_SCENARIO", message, { hint });
}
