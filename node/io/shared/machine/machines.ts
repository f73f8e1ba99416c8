/**
 * Builds the machine of a VM, for the hosts of a pair and of a pool. Only this file knows the kinds
 * of guest. Everything else decides by the machine's traits.
 */
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { CheckpointClient } from "../../../checkpoint/checkpoint-client.ts";
import type { MachineBuild, MachineSpec } from "../../../core/machine/entry.ts";
import type { HostVolumes } from "../../../native/host-volumes.ts";
import { NativeClient } from "../../../native/native-client.ts";
import type { NativeHost } from "../../../native/native-machine.ts";
import type { Endpoint, NativeFile } from "../../../ports/process-file.ts";
import type { HostInput } from "../../host/host-links.ts";
import { codeOf, EndProcess } from "../process/end-process.ts";
import {
  createMachineClient,
  type MachineClient,
  type MachineClientOptions,
} from "./machine-client.ts";
import type { RouteLeases } from "./route-leases.ts";

export type MachineEvent = Extract<HostInput, { readonly kind: `machine-${string}` | "inject" }>;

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
  readonly openRoute: (guest: Endpoint) => Pick<RouteLeases, "grant" | "revoke">;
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
  const callbacks: Omit<MachineClientOptions, "wasm"> = {
    spec,
    ready: (vmBoot) => dispatch({ kind: "machine-ready", vmBoot }),
    result: (vmBoot, result) => dispatch({ kind: "machine-result", vmBoot, result }),
    frozen: (vmBoot) => dispatch({ kind: "machine-frozen", vmBoot }),
    part: (vmBoot, bytes) =>
      dispatch({ kind: "machine-part", vmBoot, bytes, isLast: bytes.length === 0 }),
    restored: (vmBoot, state) => dispatch({ kind: "machine-restored", vmBoot, state }),
    fatal,
  };
  if (native === undefined) {
    const wasm = readGuest(spec.guest);
    const build = { guest: hashOf(wasm), engine: `V8 ${process.versions.v8}` };
    return { machine: createMachineClient({ ...callbacks, wasm }), build };
  }

  const { checkpoints, imageBytes } = native;
  if (checkpoints !== undefined && imageBytes !== undefined) {
    const machine = new CheckpointClient(
      { ...native, checkpoints, imageBytes },
      { ...callbacks, ...devices, inject: (payloads) => dispatch({ kind: "inject", payloads }) },
    );
    const engine = `checkpoints of ${checkpoints.memoryBytes} bytes`;
    return { machine, build: { guest: hashOf(native.name), engine } };
  }
  const route = devices.openRoute(native.listen);
  const machine = new NativeClient(native, {
    ...callbacks,
    ...devices,
    grantRoute: (host, now) => route.grant(host, now),
    revokeRoute: () => route.revoke(),
    wake: () => dispatch({ kind: "inject", payloads: [{ kind: "tick" }] }),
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
