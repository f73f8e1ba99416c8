/**
 * The interface between node/main.ts and the role that a process plays: host, quorum service,
 * switch or member of a shared-storage pool. A role starts from `RoleOptions` and returns a
 * `RunningRole`, which serves the harness's requests on the control channel.
 */
import type { OperatorCommand } from "../../../core/pair/contract/contract.ts";
import type { MachineClient } from "../../../ports/machine-client.ts";
import type { ProcessFile } from "../../../ports/process-file.ts";
import type { ControlChecksums } from "../../../wire/control.ts";
import type { HostHardware } from "../disk/host-hardware.ts";
import type { Self } from "../net/handshake-server.ts";
import type { Fields, Reporter } from "../process/reporter.ts";

/**
 * Start-up options of every role. The control channel is already bound, so no other process with
 * this name is running.
 */
export interface RoleOptions<File extends ProcessFile> {
  readonly file: File;
  readonly self: Self;
  readonly reporter: Reporter;
  /** Ends the process. For asynchronous errors that have no caller to throw to. */
  readonly fatal: (error: unknown) => void;
}

/** A running role, as the control channel sees it. */
export interface RunningRole {
  /** Sends the checksums of every disk, and then their changes. It replaces an earlier `send`. */
  readonly feedChecksums?: (send: (message: ControlChecksums) => void) => void;
  status(vm?: string): Fields;
  /** Calls `done` once nothing of this process is in flight. Absent if there is nothing to drain. */
  quiesce?(done: (fields: Fields) => void): void;
  /** Undoes `quiesce`. */
  release?(): void;
  /** Switches only: the links that have neither distance nor a fault. */
  setClearLinks?(links: readonly string[]): void;
  /** Returns false for an unknown VM. */
  operate?(command: OperatorCommand, vm?: string): boolean;
  /** Fault injection targets. Only hosts have them. */
  machine?(
    vm?: string,
  ):
    | Pick<
        MachineClient,
        "flip" | "crash" | "pause" | "resume" | "flush" | "watchFlushes" | "powerOn"
      >
    | undefined;
  readonly hardware?: HostHardware;
  /** Emits any unreported events just before the process exits. */
  beforeExit?(): void;
}
