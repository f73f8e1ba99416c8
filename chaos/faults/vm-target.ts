/** Which VM a fault or command means. */

import type { Topology } from "../../harness/rig/rig.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { indexOfVm } from "../../harness/systems/vm/vm-view.ts";

/** These act on exactly one VM. Others hit a host or link, and `vm` only says whose `active`. */
export const FOR_ONE_VM: ReadonlySet<string> = new Set([
  ...["pause-machine", "memory-bitflip", "crash-guest", "rot-disk"],
  ...["resolve", "force-boot", "switch-over", "migrate", "level", "protect", "unprotect"],
]);

/** @throws HarnessError BAD_SCENARIO if the VM does not exist, or one of several must be named */
export function checkVmTarget(step: string, vm: string | undefined, topology: Topology): void {
  const { vms } = topology;
  if (vm === undefined) {
    if (vms === undefined || !FOR_ONE_VM.has(step)) return;
    throw new HarnessError("BAD_SCENARIO", `${step} must name one of the ${vms.length} VMs`, {
      hint: "Add --vm vm1, or `vm: vm1` to a step.",
    });
  }
  if (indexOfVm(vm, topology) === 0 || step !== "misdirect-write") return;
  throw new HarnessError("BAD_SCENARIO", "misdirect-write can hit only the first VM", {
    hint: "Use vm1, or rot-disk.",
  });
}
