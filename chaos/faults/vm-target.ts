/** Checks the `vm` field of a fault or operator command, for clusters with several VMs. */

import type { Topology } from "../../harness/rig/rig.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { indexOfVm } from "../../harness/vm/vm-view.ts";
import type { Fault } from "./fault.ts";

/** A fault or an operator command. Without `vm` it hits a host or link, whichever VM is named. */
export type VmScope = Pick<Fault, "name" | "vm">;

const COMMANDS_OF_ONE_VM = [
  "resolve",
  "force-boot",
  "switch-over",
  "migrate",
  "level",
  "protect",
  "unprotect",
];

export function scopeOfCommand(name: string): VmScope {
  return COMMANDS_OF_ONE_VM.includes(name) ? { name, vm: "one" } : { name };
}

/** @throws HarnessError BAD_SCENARIO if the VM does not exist, or one of several must be named */
export function checkVmTarget(step: VmScope, vm: string | undefined, topology: Topology): void {
  const { vms } = topology;
  if (vm === undefined) {
    if (vms === undefined || step.vm !== "one") return;
    throw new HarnessError("BAD_SCENARIO", `${step.name} must name one of the ${vms.length} VMs`, {
      hint: "Add --vm vm1, or `vm: vm1` to a step.",
    });
  }
  if (indexOfVm(vm, topology) === 0 || step.vm !== "first") return;
  throw new HarnessError("BAD_SCENARIO", `${step.name} can hit only the first VM`, {
    hint: "Use vm1, or rot-disk.",
  });
}
