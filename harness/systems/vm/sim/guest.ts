/** The guest of simulated hosts. */

import { readFileSync } from "node:fs";
import { createMachineFactory } from "../../../../node/machine/machine.ts";
import type { MachineFactory } from "../../../../node/ports/machine.ts";
import type { ClusterSpec } from "../../../rig/rig.ts";
import { wasmOf } from "../guests/registry.ts";
import { volumesOf } from "../vms.ts";

let compiled: { readonly key: string; readonly factory: MachineFactory } | null = null;

/** Compiled once for all runs of a process. */
export function builtFactory(spec: ClusterSpec): MachineFactory {
  const key = `${spec.guest}/${spec.memoryPages}/${spec.volumeBlocks}/${spec.release}/${spec.dr === undefined}`;
  if (compiled?.key !== key) {
    const guest = wasmOf(spec);
    const factory = createMachineFactory(readFileSync(guest), {
      guest,
      memoryPages: spec.memoryPages,
      volumes: volumesOf(spec),
      isEachSummed: spec.release === "compared",
    });
    compiled = { key, factory };
  }
  return compiled.factory;
}
