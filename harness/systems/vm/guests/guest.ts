/**
 * The contract of a guest, the application that a protected VM runs. registry.ts finds a guest's
 * definition by name, and the systems read it to start the guest, connect clients and check the
 * run.
 */

import type { MachineTraits } from "../../../../node/core/machine/traits.ts";
import type { Endpoint, NativeFile } from "../../../../node/ports/process-file.ts";
import type { CheckResult } from "../../../record/types.ts";
import type { SystemRecord } from "../../../rig/definition.ts";
import type { ClusterSpec } from "../../../rig/rig.ts";
import type { GuestClient } from "../../../workload/contract.ts";
import type { HostedProgram } from "./native/contract.ts";
import type { Support } from "./support.ts";

export interface GuestDefinition extends Support {
  /** Also identifies the data on its volume: hosts and data folders refuse another name. */
  readonly name: string;
  /** One line for `faultline list`. */
  readonly summary: string;
  /** Path of its WebAssembly module. A native guest has none. */
  wasm?(): string;
  /** Set for a stand-in, which the simulator runs in place of a machine with these traits. */
  readonly simulatedAs?: MachineTraits;
  /**
   * The program of a native guest, which runs unmodified on the mirrored disk. Absent if only a
   * stored plan names the guest.
   */
  readonly program?: HostedProgram;
  /** Set for a disk image, which `program` boots. The size of its disk. */
  readonly imageBytes?: number;
  /** The members that depend on the options. `configuredGuestOf` applies it. */
  withOptions?(
    options: Readonly<Record<string, unknown>>,
    isCheckpointed: boolean,
  ): Partial<GuestDefinition>;
  /**
   * Set if a cluster that starts at Level 3 replicates it by checkpoints. These members then replace
   * its own. `guestAtLevel` applies them.
   */
  readonly checkpointed?: Pick<GuestDefinition, "unsupported" | "joinMs">;
  /** What its hosts need to take checkpoints. It depends on the options. */
  readonly checkpoints?: NativeFile["checkpoints"];
  /** How long copying its memory to the standby may take. The start's deadline allows for it. */
  readonly joinMs?: number;
  /** A command with which a user can connect to it. Default: `redis-cli`. Null: there is none. */
  readonly clientCommand?: (vm: Endpoint) => string | null;
  /** For the topology fields that the user leaves out. `failureTimeout` is a minimum. */
  readonly defaults?: { readonly volumeBlocks: number; readonly failureTimeout: number };
  /** How long its own recovery may take. Deadlines allow for it at every boot. */
  readonly bootMs?: number;
  /** How long clients may need to reconnect after a boot. A converged state must last so long. */
  readonly warmUpMs?: number;
  /** Overrides the time between two writes of the probe, the client that measures downtime. */
  readonly probePeriodMs?: number;
  /** The shortest pause between the operations of a reference client. */
  readonly thinkMs?: number;
  /** Replaces the usual time that clients wait for a reply. */
  readonly clientTimeoutMs?: number;
  /** The faults and operator commands that it cannot take, with the reason. */
  readonly unsupported?: Readonly<Record<string, string>>;
  /** How clients talk to it. Default: the commands of the key-value guest. */
  readonly client?: GuestClient;
  /** Throws BAD_SCENARIO for a cluster that the guest cannot run on. */
  validate?(spec: ClusterSpec): void;
  /** The guest's own checkers. They run on every record. */
  check?(record: SystemRecord): readonly CheckResult[];
}

/** Null if Faultline knows no client program for this guest. */
export function clientCommandOf({ clientCommand }: GuestDefinition, vm: Endpoint): string | null {
  return clientCommand === undefined
    ? `redis-cli -h ${vm.address} -p ${vm.port}`
    : clientCommand(vm);
}
