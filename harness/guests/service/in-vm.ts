/** How hosts run a compose guest at Level 3: in a VM, which checkpoints replicate. */
import * as v from "valibot";
import { DATA_DIR } from "../../../node/block/sandbox-script.ts";
import type { NativeFile } from "../../../node/ports/process-file.ts";
import type { ClusterSpec } from "../../rig/rig.ts";
import { wholeNumber } from "../../support/input/quantities.ts";
import { MIB } from "../../support/input/text-file.ts";
import { SCRIPTS } from "../compose/manifest/layout.ts";
import { levelOf, type Options } from "../compose/read/members.ts";
import { checkpointedKvm } from "../image/accelerator.ts";
import { MEMORY_MB_MAX } from "../image/checkpoints.ts";
import type { HostedProgram } from "../native/contract.ts";

/** QEMU's model for each level of the architecture. The older one is faster to emulate. */
const PROCESSORS = { "x86-64-v2": "Nehalem", "x86-64-v3": "max,la57=off" } as const;
/** The kernel cannot unpack itself in less. */
const MEMORY_MB_MIN = 128;

/** None has a default here, so that a plan holds only those that were given. */
export const VM_OPTIONS = {
  memoryMB: v.optional(wholeNumber(MEMORY_MB_MIN, MEMORY_MB_MAX)),
  processor: v.optional(v.picklist(["x86-64-v2", "x86-64-v3"])),
};

/** They are not refused at another level, since one command may run both. */
export function notesOnVmOptions(spec: ClusterSpec): readonly string[] {
  const unused = levelOf(spec) === 3 ? [] : Object.keys(VM_OPTIONS);
  return unused
    .filter((name) => spec.options?.[name] !== undefined)
    .map((name) => `The option ${name} applies only at Level 3.`);
}

export function inVm(
  program: HostedProgram,
  [guestPort = 0, ...otherPorts]: readonly number[],
  options: Options,
): { readonly program: HostedProgram; readonly checkpoints: NativeFile["checkpoints"] } {
  const { memoryMB = 1_024, processor = "x86-64-v2" } = v.parse(v.object(VM_OPTIONS), options);
  const model = PROCESSORS[processor];
  const qemu = (boot: "members" | "disk"): readonly string[] => [
    ...["sh", `${SCRIPTS}/vm/qemu.sh`, boot],
    ...["-m", String(memoryMB)],
  ];
  return {
    program: {
      ...program,
      install: () => ["env", "FAULTLINE_BOOT=set-up", "sh", `${SCRIPTS}/boot.sh`, DATA_DIR],
      command: () => qemu("members"),
    },
    checkpoints: {
      accelerators: {
        kvm: checkpointedKvm(model),
        tcg: ["-accel", "tcg,tb-size=256", "-cpu", model],
      },
      proofCommand: qemu("disk"),
      memoryBytes: memoryMB * MIB,
      guestPort,
      otherPorts,
    },
  };
}
