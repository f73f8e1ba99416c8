/** Which of KVM and QEMU's emulator, `tcg`, a VM may use. A checkpointed VM's hosts choose among them. */
import { accessSync, constants, existsSync, statSync } from "node:fs";
import type { Accelerator, Accelerators } from "../../../node/ports/process-file.ts";
import type { StartContext } from "../../rig/definition.ts";
import { UsageError } from "../../support/usage-error.ts";

type Env = StartContext["env"];

export const ACCELERATOR = "FAULTLINE_ACCELERATOR";
export const KVM = "/dev/kvm";
const SETTINGS = ["auto", "kvm", "emulator"] as const;
const UNTRIED = "which has not been tried on real hardware";
/** KVM writes the pages of these paravirtual features at any time, which a checkpoint might miss. */
const WRITTEN_BY_KVM = ["asyncpf", "asyncpf-int", "steal-time", "pv-eoi", "pv-tlb-flush"];

/**
 * Undefined if the user has not chosen. Level 3 then uses the emulator, and a VM image at a lower
 * level uses KVM if it can.
 *
 * @throws UsageError
 */
export function acceleratorSettingIn(env: Env): (typeof SETTINGS)[number] | undefined {
  const text = env[ACCELERATOR] ?? "";
  if (text === "") return undefined;
  const setting = SETTINGS.find((name) => name === text);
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
 * That of a VM image below Level 3.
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
export function describeAccelerators(env: Env, device = inspectKvm()): string {
  const setting = acceleratorSettingIn(env);
  if (setting === "emulator") return `the emulator, as ${ACCELERATOR} asks`;
  if (setting === "kvm" && device !== "open") throw noKvm();
  if (device === "absent") return `the emulator: there is no ${KVM}`;
  const images =
    device === "open"
      ? "Below Level 3, VM images use KVM."
      : `VM images are emulated: there is no access to ${KVM}.`;
  const level3 =
    setting === undefined
      ? `Level 3 uses the emulator. ${ACCELERATOR}=auto or kvm selects KVM, ${UNTRIED}.`
      : `Level 3 uses KVM, ${UNTRIED}.`;
  return `${level3} ${images}`;
}

function inspectKvm(): "open" | "closed" | "absent" {
  if (hasKvmAccess()) return "open";
  return existsSync(KVM) ? "closed" : "absent";
}

/** Those of a VM at Level 3. @throws UsageError */
export function allowedOf({ kvm, tcg }: Accelerators, env: Env): Accelerators {
  const setting = acceleratorSettingIn(env) ?? "emulator";
  return { auto: { kvm, tcg }, kvm: { kvm }, emulator: { tcg } }[setting];
}

/**
 * The flags for KVM under checkpoints. The guest keeps kvmclock, whose page a restore registers again.
 * Without it, Linux would take a pause for a faulty TSC, and change to a clock that exits to QEMU.
 */
export function checkpointedKvm(processor: string): readonly string[] {
  const hidden = WRITTEN_BY_KVM.map((feature) => `kvm-${feature}=off`);
  return ["-accel", "kvm", "-cpu", [processor, ...hidden].join(",")];
}
