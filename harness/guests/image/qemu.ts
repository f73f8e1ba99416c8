/** The QEMU commands that copy an image onto the mirrored volume and boot from it. */
import { statSync } from "node:fs";
import { VOLUME_BLOCKS_MAX } from "../../../node/core/units.ts";
import type { Accelerators } from "../../../node/ports/process-file.ts";
import type { Requirements } from "../../servers/adapter/adapter.ts";
import type { GuestNode } from "../native/contract.ts";
import { checkpointedKvm, hasKvmAccess, KVM } from "./accelerator.ts";
import type { Image } from "./header.ts";

export const QEMU: Requirements = {
  programs: ["qemu-system-x86_64", "qemu-img", "setpriv"],
  install: "Run apt install qemu-system-x86 qemu-utils.",
};

/** For an image that does not start under emulation. */
export const EMULATED_PROCESSOR =
  "Without KVM the processor is x86-64-v2, so a system that needs v3, such as RHEL 10, cannot boot.";

/** The members of a guest's definition that suit an emulated VM. */
export const EMULATED_PACE = {
  isEmulated: true,
  // It competes with its host for a whole processor, and serves few requests.
  defaults: { volumeBlocks: VOLUME_BLOCKS_MAX, failureTimeout: 1_000 },
  probePeriodMs: 50,
  // These clients overwrite their keys. Beside so slow a probe, faster ones would leave most
  // writes impossible to read back.
  thinkMs: 200,
  // A login on a cold, emulated processor takes seconds.
  clientTimeoutMs: 20_000,
} as const;

const NOBODY = 65_534;
const VOLUME = "driver=nbd,server.type=fd,server.str=3";
/** The kernel kills the process when its host ends, also by SIGKILL. */
const WITH_HOST = ["--pdeathsig", "KILL", "--"];

export function acceleratorsOf(isCheckpointed: boolean): Accelerators {
  return {
    kvm: isCheckpointed ? checkpointedKvm("host") : ["-accel", "kvm", "-cpu", "host"],
    // Nehalem (x86-64-v2) is the oldest processor that most distributions accept, and the fastest
    // to emulate. EMULATED_PROCESSOR tells the user of the others.
    tcg: ["-accel", "tcg,tb-size=128", "-cpu", "Nehalem"],
  };
}

/** Opens the image read-only. An interrupted copy is repeated over the same bytes. */
export function copyCommand({ path, format }: Image): readonly string[] {
  const source = `driver=${format},file.driver=file,file.filename=${path.replaceAll(",", ",,")}`;
  return [
    ...["setpriv", ...WITH_HOST, "qemu-img", "convert", "-n", "--target-is-zero"],
    ...["--image-opts", source, "--target-image-opts", VOLUME],
  ];
}

/**
 * The only way in or out of the VM is `guestPort`, forwarded from the node's address. A checkpointed
 * VM gets its network from its host instead. The flags of an accelerator are still to be added.
 */
export function bootCommand(
  { address, port, options }: GuestNode,
  guestPort: number,
  isCheckpointed: boolean,
): readonly string[] {
  const group = hasKvmAccess() ? statSync(KVM).gid || NOBODY : NOBODY;
  const user =
    process.getuid?.() === 0 ? [`--reuid=${NOBODY}`, `--regid=${group}`, "--clear-groups"] : [];
  const network = `user,id=net,restrict=on,ipv6=off,hostfwd=tcp:${address}:${port}-:${guestPort}`;
  return [
    ...["setpriv", ...user, ...WITH_HOST, "qemu-system-x86_64", "-nodefaults", "-no-user-config"],
    // A reboot needs a new process: one that was resumed from a checkpoint has no firmware.
    ...["-sandbox", "on", "-display", "none", "-serial", "stdio", "-no-reboot"],
    // The firmware then writes to the serial console, and gives up at once without a boot loader.
    ...["-machine", "q35,graphics=off", "-boot", "reboot-timeout=0"],
    ...["-m", String(options["memoryMB"]), "-smp", String(options["cpus"])],
    ...["-blockdev", `${VOLUME},node-name=disk`],
    ...["-device", "virtio-blk-pci,drive=disk,bootindex=0"],
    ...(isCheckpointed ? [] : ["-netdev", network]),
    ...["-device", "virtio-net-pci,netdev=net,romfile="],
    // Some boot loaders hang without a screen.
    ...["-device", "VGA", "-device", "virtio-rng-pci"],
  ];
}
