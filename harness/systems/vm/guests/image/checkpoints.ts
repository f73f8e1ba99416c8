/**
 * What a VM image can do and needs at Level 3, where it is replicated by checkpoints. The standby
 * then holds the VM's memory, but does not execute it.
 */
import { requireMemoryFileTools } from "../../../../bed/process/mount-tools.ts";
import type { StartContext } from "../../../../rig/definition.ts";
import type { ClusterSpec } from "../../../../rig/rig.ts";
import { HarnessError } from "../../../../support/errors.ts";
import type { GuestDefinition } from "../guest.ts";

/** The largest VM that has been tested. */
const MEMORY_MB_MAX = 2_048;
const ONE_MACHINE = "only one host executes it, so there are no two results to compare";
const NEEDS_LEVEL_3 = "its memory is copied only in a cluster that starts with --level 3";

export const UNSUPPORTED_AT_LEVEL_2 = { migrate: NEEDS_LEVEL_3, level: NEEDS_LEVEL_3 } as const;

export const CHECKPOINTED: NonNullable<GuestDefinition["checkpointed"]> = {
  unsupported: { "memory-bitflip": `a checkpoint would copy the error: ${ONE_MACHINE}` },
  joinMs: 120_000,
};

/** @throws HarnessError SERVER_NOT_FOUND */
export function requireCheckpointTools(env: StartContext["env"]): void {
  requireMemoryFileTools(env, "a VM image at Level 3");
}

/** @throws HarnessError BAD_SCENARIO for a cluster at Level 3 that checkpoints cannot serve */
export function refuseUnfitForCheckpoints(name: string, spec: ClusterSpec): void {
  const { release, mismatch, options = {}, vms, level } = spec;
  if ((vms?.[0]?.level ?? level) !== 3) return;
  const refuse = (what: string, why: string, hint: string): never => {
    const message = `the guest ${name} cannot run at Level 3 with ${what}: ${why}`;
    throw new HarnessError("BAD_SCENARIO", message, { hint });
  };
  const inLockstep = "Use a WebAssembly guest, such as sqlite, which runs in lockstep.";
  if (release === "compared") refuse("release: compared", ONE_MACHINE, inLockstep);
  if (mismatch === "stop") refuse("mismatch: stop", ONE_MACHINE, inLockstep);
  if (spec.dr !== undefined)
    refuse("a recovery site", "a checkpoint does not include the site's journal", "Use --level 2.");
  const memoryMB = Number(options["memoryMB"] ?? 0);
  if (memoryMB > MEMORY_MB_MAX) {
    const why = `checkpoints are tested up to ${MEMORY_MB_MAX} MB`;
    refuse(`${memoryMB} MB of memory`, why, "Lower the option memoryMB, or use --level 2.");
  }
}
