/** Chooses whether KVM or QEMU's emulator, `tcg`, executes a checkpointed VM on this host. */
import { closeSync, openSync } from "node:fs";
import type { Report } from "../native/supervisor.ts";
import type { Accelerator, CheckpointedFile } from "../ports/process-file.ts";
import { proveCheckpoints } from "./checkpoint-proof.ts";

const NO_ACCESS = "there is no access to /dev/kvm";

export interface Choice {
  /** Null if the VM must use KVM, and cannot. */
  readonly accelerator: Accelerator | null;
  /** Present if this machine has KVM, but its proof failed. */
  readonly proofFailure?: string;
}

export async function chooseAccelerator(file: CheckpointedFile): Promise<Choice> {
  const { kvm, tcg } = file.checkpoints.accelerators;
  const accelerator = tcg === undefined ? null : "tcg";
  if (kvm === undefined || !canOpenKvm()) return { accelerator };
  const proofFailure = await proveCheckpoints(file, "kvm");
  return proofFailure === null ? { accelerator: "kvm" } : { accelerator, proofFailure };
}

/**
 * Reports the choice for a boot.
 *
 * @throws Error if there is none
 */
export function requireChosen({ accelerator, proofFailure }: Choice, report: Report): Accelerator {
  report("guest-accelerator", { accelerator, ...(proofFailure !== undefined && { proofFailure }) });
  if (accelerator !== null) return accelerator;
  throw new Error(`KVM is required, but ${proofFailure ?? NO_ACCESS}`);
}

/** Why this host cannot continue a checkpoint that KVM has made. Null if it can. */
export function whyNoKvm({ accelerator, proofFailure }: Choice): string | null {
  return accelerator === "kvm" ? null : (proofFailure ?? NO_ACCESS);
}

/** A host's container may have the device's file on a machine without KVM. */
function canOpenKvm(): boolean {
  try {
    closeSync(openSync("/dev/kvm", "r+"));
    return true;
  } catch {
    return false;
  }
}
