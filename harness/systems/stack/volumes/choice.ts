/**
 * Decides which services of a compose file get their volumes on simulated disks, and whether this
 * machine can provide those.
 */

import { hostname } from "node:os";
import { mounterHere } from "../../../bed/process/mount-tools.ts";
import { readEngineName } from "../../../docker/engine.ts";
import type { Stack, StackNode } from "../../../docker/file/stack.ts";
import type { DeviceNeeds } from "../../../rig/definition.ts";
import type { MissingDevices } from "../../../rig/system.ts";
import { requireDevices } from "../../../servers/adapter/devices/choice.ts";
import { AS_ROOT, quoted } from "../../../support/command-line.ts";
import { HarnessError } from "../../../support/errors.ts";

/** Why a stack that was started without disk faults in its plan cannot take one. */
export const NO_DEVICES: MissingDevices = {
  why: "this stack was started with ordinary volumes",
  hint: "Put the fault in a scenario, or run the cell power/<service> or full/<service>.",
};

const PURPOSE = "volumes on a simulated disk";
/** A table asks once for each of its disk cells. */
const engineNames = new WeakMap<DeviceNeeds["env"], string>();

/**
 * A container or a VM has a host name of its own. Where the names do not tell, the trial mount in
 * volumes.ts does.
 */
function isEngineElsewhere(env: DeviceNeeds["env"]): boolean {
  const name = engineNames.get(env) ?? readEngineName(env);
  engineNames.set(env, name);
  return name !== "" && name !== hostname();
}

/** This process's command as root. sudo resets PATH, and drops the variables of a compose file. */
function sudoCommand(): string {
  const words = [process.execPath, ...process.argv.slice(1)].map(quoted);
  return `${AS_ROOT} ${words.join(" ")}`;
}

/** @throws HarnessError NO_VOLUME_DISK if the plan has a disk fault that cannot run here */
export function requireVolumeDisks({ env, diskFaults = [] }: DeviceNeeds): void {
  if (diskFaults.length === 0) return;
  if (process.platform !== "linux" || isEngineElsewhere(env)) {
    const message = `${PURPOSE} need the Docker engine's own machine`;
    const hint =
      "Run Faultline as root on a Linux machine with Docker Engine, outside any container.";
    throw new HarnessError("NO_VOLUME_DISK", message, { hint });
  }
  // Docker can mount a loop device, but not the FUSE file system that other users get.
  if (mounterHere() !== "loop") {
    const hint = `Root will own the output folder until you chown it. Run \`${sudoCommand()}\``;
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
