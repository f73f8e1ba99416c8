/** Which of KVM and QEMU's emulator, `tcg`, a VM may use. A checkpointed VM's hosts choose among them. */
import { accessSync, constants, existsSync, statSync } from "node:fs";
import type { Accelerator, Accelerators } from "../../../node/ports/process-file.ts";
import type { StartContext } from "../../rig/definition.ts";
import { UsageError } from "../../support/usage-error.ts";

type Env = StartContext["env"];

export const ACCELERATOR = "FAULTLINE_ACCELERATOR";
export const KVM = "/dev/kvm";
const SETTINGS = ["auto", "kvm", "emulator"] as const;

/** @throws UsageError */
export function acceleratorSettingIn(env: Env): (typeof SETTINGS)[number] {
  const text = env[ACCELERATOR] ?? "";
  const setting = text === "" ? "auto" : SETTINGS.find((name) => name === text);
  if (setting !== undefined) return setting;
  throw new UsageError(
    `${ACCELERATOR} must be auto, kvm or emulator, got ${JSON.stringify(text)}`,
    `Example: ${ACCELERATOR}=emulator`,
  );
}

/** Whether a VM image's QEMU can open the device. Under root it runs as `nobody`, in the device's group. */
export function hasKvmAccess(): boolean {
  try {
    accessSync(KVM, constants.R_OK | constants.W_OK);
    const { mode, gid } = statSync(KVM);
    const isOpen = process.getuid?.() !== 0 || (mode & (gid === 0 ? 0o002 : 0o020)) !== 0;
    return isOpen && process.arch === "x64";
  } catch {
    return false;
  }
}

/**
 * That of a VM image. At Level 3 its hosts may still fall back on the emulator.
 *
 * @throws UsageError
 */
export function acceleratorOfImage(env: Env): Accelerator {
  const setting = acceleratorSettingIn(env);
  if (setting !== "emulator" && hasKvmAccess()) return "kvm";
  if (setting === "kvm") throw noKvm();
  return "tcg";
}

function noKvm(): UsageError {
  return new UsageError(
    `${ACCELERATOR} is kvm, but there is no access to ${KVM}`,
    `Join the device's group on an x86-64 machine, or unset ${ACCELERATOR}.`,
  );
}

/**
 * For `doctor`. The hosts of a compose guest are root, so they need no access of the user's.
 *
 * @throws UsageError
 */
export function describeAccelerators(env: Env): string {
  const setting = acceleratorSettingIn(env);
  if (setting === "emulator") return `the emulator, as ${ACCELERATOR} asks`;
  const proven = "KVM, which Level 3 tests at each start";
  if (hasKvmAccess()) return proven;
  if (setting === "kvm") throw noKvm();
  if (!existsSync(KVM)) return `the emulator: there is no ${KVM}`;
  return `for compose guests ${proven}; for VM images the emulator: no access to ${KVM}`;
}

/** @throws UsageError */
export function allowedOf({ kvm, tcg }: Accelerators, env: Env): Accelerators {
  return { auto: { kvm, tcg }, kvm: { kvm }, emulator: { tcg } }[acceleratorSettingIn(env)];
}

/**
 * The flags for KVM under checkpoints. Its paravirtual devices are hidden, because KVM writes their
 * pages from the kernel, where a checkpoint might miss that.
 */
export function checkpointedKvm(processor: string): readonly string[] {
  return ["-accel", "kvm", "-cpu", `${processor},kvm=off`];
}
