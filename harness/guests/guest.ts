/**
 * The contract of a guest, the application that a protected VM runs. registry.ts finds a guest's
 * definition by name, and the systems read it to start the guest, connect clients and check the
 * run.
 */

import type { ObjectEntries } from "valibot";
import type { MachineTraits } from "../../node/core/machine/traits.ts";
import type { Endpoint, NativeFile } from "../../node/ports/process-file.ts";
import type { GuestVolume } from "../check/native/volume-blocks.ts";
import type { CheckResult } from "../record/types.ts";
import type { SystemRecord } from "../rig/definition.ts";
import type { ClusterSpec } from "../rig/rig.ts";
import type { GuestClient } from "../workload/contract.ts";
import type { GuestSource } from "./compose/read/source.ts";
import type { HostedProgram } from "./native/contract.ts";
import type { Support } from "./support.ts";

export type GuestDefinition = WasmGuest | SimulatedGuest | NativeGuest;

/** Runs unmodified on the mirrored disk, outside its host's process. */
export type NativeGuest = ProgramGuest | ImageGuest | ServiceGuest;

/** A deterministic module, which the host's process executes. */
export interface WasmGuest extends GuestBase {
  readonly kind: "wasm";
  /** The path of the module. */
  wasm(): string;
  /** Absent for a user's module, which may take any request for a write. */
  readonly handshake?: NativeFile["handshake"];
}

/** A stand-in, which the simulator runs in place of a native guest. */
export interface SimulatedGuest extends GuestBase {
  readonly kind: "simulated";
  readonly simulatedAs: MachineTraits;
  /** Its program has the habits of sim/program/erratic.ts. */
  readonly isErratic?: true;
  /** The path of the module that a simulated emulator executes. */
  wasm?(): string;
}

/** A program that is installed on this machine. */
export interface ProgramGuest extends GuestBase {
  readonly kind: "program";
  /** Absent if only a stored plan names the guest. */
  readonly program?: HostedProgram;
}

/** A disk image, which QEMU boots. The optional members are absent until its file is loaded. */
export interface ImageGuest extends GuestBase {
  readonly kind: "image";
  readonly program?: HostedProgram;
  /** The size of its disk. */
  readonly imageBytes?: number;
  /** The members that depend on the options. `configuredGuestOf` applies it. */
  withOptions?(
    options: Readonly<Record<string, unknown>>,
    isCheckpointed: boolean,
  ): Pick<ImageGuest, "program" | "checkpoints" | "client" | "clientCommand">;
}

/** Services of a user's compose file. The optional members are absent until it is loaded. */
export interface ServiceGuest extends GuestBase {
  readonly kind: "service";
  readonly program?: HostedProgram;
  withOptions?(
    options: Readonly<Record<string, unknown>>,
    isCheckpointed: boolean,
  ): Pick<
    ServiceGuest,
    | "program"
    | "checkpoints"
    | "ports"
    | "privateSocketOf"
    | "volumes"
    | "supervised"
    | "client"
    | "clientCommand"
  >;
}

/** What every kind has. The optional members replace defaults that suit the key-value guest. */
interface GuestBase extends Support {
  /** Also identifies the data on its volume: hosts and data folders refuse another name. */
  readonly name: string;
  /** One line for `faultline list`. */
  readonly summary: string;
  /** A command with which a user can connect to it. Default: `redis-cli`. Null: there is none. */
  readonly clientCommand?: (vm: Endpoint) => string | null;
  /** For the topology fields that the user leaves out. `failureTimeout` is a minimum. */
  readonly defaults?: { readonly volumeBlocks: number; readonly failureTimeout: number };
  /** How long its own recovery may take. Deadlines allow for it at every boot. */
  readonly bootMs?: number;
  /** How long clients may need to reconnect after a boot. A converged state must last so long. */
  readonly warmUpMs?: number;
  /** Overrides the time between two writes of the probe. */
  readonly probePeriodMs?: number;
  /** The shortest pause between the operations of a reference client. */
  readonly thinkMs?: number;
  /** Replaces the usual time that clients wait for a reply. */
  readonly clientTimeoutMs?: number;
  /** QEMU runs it, so it is many times slower than a real server. */
  readonly isEmulated?: true;
  /** What its hosts need to take checkpoints. It depends on the options. */
  readonly checkpoints?: NativeFile["checkpoints"];
  /** Present if Level 3 replicates it by checkpoints. These members then replace its own. */
  readonly atLevel3?: Support & Partial<GuestBase>;
  /** How clients talk to it. Default: the commands of the key-value guest. */
  readonly client?: GuestClient;
  /** Requests reach the services of a compose file by name, from one site. */
  readonly hasApplication?: true;
  /** That compose file. Absent in the controller's container, and for a stored run. */
  readonly source?: GuestSource;
  /** Its options, besides those of its program. */
  readonly options?: ObjectEntries;
  /** Switches accept clients on these TCP ports in place of their own. The client's is the first. */
  readonly ports?: readonly number[];
  /** Its VM has one more port, for which each switch accepts clients only on this Unix socket. */
  readonly privateSocketOf?: (switchName: string) => string;
  /** The folders on its disk that a result can name. */
  readonly volumes?: readonly GuestVolume[];
  /** Present if a supervisor runs its members, and stores their data by name. */
  readonly supervised?: Pick<NativeFile, "isContainer" | "clientMember" | "loginFile" | "holdFile">;
  /** Throws BAD_SCENARIO for a size or an option that is out of the guest's range. */
  validate?(spec: ClusterSpec): void;
  /** The guest's own checkers. They run on every record. */
  check?(record: SystemRecord): readonly CheckResult[];
}

export function isNative(guest: GuestDefinition | undefined): guest is NativeGuest {
  return guest?.kind === "program" || guest?.kind === "image" || guest?.kind === "service";
}

/** The program that hosts start, if the guest is native and its file has been loaded. */
export function programOf(guest: GuestDefinition): HostedProgram | undefined {
  return isNative(guest) ? guest.program : undefined;
}

/** The path of the WebAssembly module that the guest executes, if any. */
export function moduleOf(guest: GuestDefinition): string | undefined {
  return isNative(guest) ? undefined : guest.wasm?.();
}

export function isErratic(guest: GuestDefinition): boolean {
  return guest.kind === "simulated" && guest.isErratic === true;
}

export function simulatedTraitsOf(guest: GuestDefinition): MachineTraits | undefined {
  return guest.kind === "simulated" ? guest.simulatedAs : undefined;
}

/** Null if Faultline knows no client program for this guest. */
export function clientCommandOf({ clientCommand }: GuestDefinition, vm: Endpoint): string | null {
  return clientCommand === undefined
    ? `redis-cli -h ${vm.address} -p ${vm.port}`
    : clientCommand(vm);
}
