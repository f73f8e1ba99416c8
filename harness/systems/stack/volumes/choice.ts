/**
 * Decides which services of a compose file get their volumes on simulated disks, and whether this
 * machine can provide those.
 */
import { mounterHere } from "../../../bed/process/mount-tools.ts";
import type { DeviceNeeds } from "../../../rig/definition.ts";
import type { MissingDevices } from "../../../rig/system.ts";
import { HarnessError } from "../../../support/errors.ts";
import { requireDevices } from "../../adapter/devices/choice.ts";
import type { Stack, StackNode } from "../file/stack.ts";

/** Why a stack that was started without disk faults in its plan cannot take one. */
export const NO_DEVICES: MissingDevices = {
  why: "this stack was started with ordinary volumes",
  hint: "Put the fault in a scenario, or run the cell power/<service> or full/<service>.",
};

const PURPOSE = "volumes on a simulated disk";

/** @throws HarnessError NO_VOLUME_DISK if the plan has a disk fault that cannot run here */
export function requireVolumeDisks({ env, diskFaults = [] }: DeviceNeeds): void {
  if (diskFaults.length === 0) return;
  // Docker can mount a loop device, but not the FUSE file system that other users get.
  if (process.platform !== "linux" || mounterHere() !== "loop") {
    const hint = "Run Faultline with sudo, on the Linux machine of the Docker engine.";
    throw new HarnessError("NO_VOLUME_DISK", `${PURPOSE} need root on Linux`, { hint });
  }
  try {
    requireDevices(env, PURPOSE);
  } catch (cause: unknown) {
    if (!(cause instanceof HarnessError)) throw cause;
    // The adapters' hints name the packages and modules, which are the same.
    throw new HarnessError("NO_VOLUME_DISK", cause.message, { hint: cause.hint, cause });
  }
}

/** The nodes that a step's `on` can hit. A role, such as `active`, may become any of them. */
export function nodesHitBy(on: string, { nodes }: Pick<Stack, "nodes">): readonly StackNode[] {
  const services = nodes.filter(({ isJob }) => !isJob);
  const words = on.split(",").map((word) => word.trim());
  const isNamed = words.every((word) => services.some(({ name }) => name === word));
  return isNamed ? services.filter(({ name }) => words.includes(name)) : services;
}
