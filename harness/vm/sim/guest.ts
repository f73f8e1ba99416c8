/**
 * Compiles the guest, the WebAssembly application that simulated VMs run, once per process. A
 * system passes the resulting factory to each `SimMachine`.
 */
import { readFileSync } from "node:fs";
import { compileGuest } from "../../../node/machine/abi.ts";
import { factoryOf } from "../../../node/machine/machine.ts";
import type { MachineFactory } from "../../../node/ports/machine.ts";
import { moduleOf } from "../../guests/guest.ts";
import { guestOf, wasmOf } from "../../guests/registry.ts";
import type { ClusterSpec } from "../../rig/rig.ts";
import { volumesOf } from "../vms.ts";

/** By path. A module keeps its optimised code, so all runs of a process share it. */
const compiled = new Map<string, WebAssembly.Module>();

/** Null for a simulated native program, which has no module. */
export function moduleFactoryOf(spec: ClusterSpec): MachineFactory | null {
  return moduleOf(guestOf(spec)) === undefined ? null : builtFactory(spec);
}

/** Returns a factory of VM instances that run the spec's guest. */
export function builtFactory(spec: ClusterSpec): MachineFactory {
  const guest = wasmOf(spec);
  const module = compiled.get(guest) ?? compileGuest(readFileSync(guest));
  compiled.set(guest, module);
  return factoryOf(module, {
    guest,
    memoryPages: spec.memoryPages,
    volumes: volumesOf(spec),
    isEachSummed: spec.release === "compared",
  });
}
