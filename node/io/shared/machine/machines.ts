/**
 * Builds the machine of a VM, for the hosts of a pair and of a pool. Only this file knows the kinds
 * of guest. Everything else decides by the machine's traits.
 */
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { CheckpointClient } from "../../../checkpoint/checkpoint-client.ts";
import type { MachineBuild, MachineSpec } from "../../../core/machine/entry.ts";
import { BLOCK_SIZE } from "../../../core/units.ts";
import { callbacksFor, type MachineEvent } from "../../../machine/effects.ts";
import type { HostVolumes } from "../../../native/host-volumes.ts";
import { NativeClient, type Route } from "../../../native/native-client.ts";
import { type NativeHost, NativeMachine } from "../../../native/native-machine.ts";
import type { MachineClient, Timers } from "../../../ports/machine-client.ts";
import type { Endpoint, NativeFile } from "../../../ports/process-file.ts";
import { QemuEmulators } from "../../../qemu/emulators.ts";
import { acceptStopRequests } from "../../../qemu/stop-requests.ts";
import { codeOf, EndProcess } from "../process/end-process.ts";
import { createMachineClient, type MachineClientOptions } from "./machine-client.ts";

const TIMERS: Timers = {
  after(delay, act) {
    const timer = setTimeout(act, delay);
    return () => clearTimeout(timer);
  },
  defer: (act) => setImmediate(act),
};

export interface MachineWiring {
  readonly spec: MachineSpec;
  /** Set for an unmodified program or a VM image. */
  readonly native?: NativeFile | undefined;
  readonly dispatch: (event: MachineEvent) => void;
  readonly fatal: MachineClientOptions["fatal"];
  readonly devices: MachineDevices;
}

export interface MachineDevices {
  readonly openVolume: HostVolumes["open"];
  /** @param guest where the guest listens */
  readonly openRoute: (guest: Endpoint) => Route;
  readonly report: NativeHost["report"];
  /** The checksums of the guest's volume. Set if the VM has a recovery site. */
  readonly siteChecksums?: (() => ArrayLike<number>) | undefined;
}

export interface BuiltMachine {
  readonly machine: MachineClient;
  /** What the peer's machine must have in common with it. */
  readonly build: Pick<MachineBuild, "guest" | "engine">;
}

export function createMachine({
  spec,
  native,
  dispatch,
  fatal,
  devices,
}: MachineWiring): BuiltMachine {
  const callbacks = { ...callbacksFor(dispatch), spec };
  if (native === undefined) {
    const wasm = readGuest(spec.guest);
    const build = { guest: hashOf(wasm), engine: `V8 ${process.versions.v8}` };
    return { machine: createMachineClient({ ...callbacks, wasm, fatal }), build };
  }

  const shared = { ...callbacks, ...devices, timers: TIMERS };
  const { checkpoints } = native;
  if (checkpoints !== undefined) {
    // A compose guest has all blocks but the label, as at Level 2.
    const { imageBytes = ((spec.volumes[0]?.blocks ?? 1) - 1) * BLOCK_SIZE } = native;
    const emulators = new QemuEmulators({ ...native, checkpoints, imageBytes }, devices.report);
    const machine = new CheckpointClient({ ...shared, emulators });
    if (native.isContainer === true)
      acceptStopRequests({ role: () => machine.role, shutDown: () => emulators.stopMembers() });
    const engine = `checkpoints of ${checkpoints.memoryBytes} bytes`;
    return { machine, build: { guest: hashOf(native.name), engine } };
  }
  const machine = new NativeClient({
    ...shared,
    route: devices.openRoute(native.listen),
    createProgram: (boot) =>
      new NativeMachine(native, boot.shape, boot.stored, { ...boot, report: devices.report }),
  });
  return { machine, build: { guest: hashOf(native.name), engine: "native" } };
}

function hashOf(guest: Uint8Array | string): string {
  return createHash("sha256").update(guest).digest("hex");
}

function readGuest(path: string): Uint8Array {
  try {
    return new Uint8Array(readFileSync(path));
  } catch (error: unknown) {
    throw new EndProcess("badFile", `guest ${path}: ${codeOf(error)}`, error);
  }
}
