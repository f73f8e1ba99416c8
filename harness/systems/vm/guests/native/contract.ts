/**
 * The public API of a native guest: an unmodified program, such as a database, that the active host
 * runs on the mirrored disk. A file given with `--guest` exports a `NativeGuest`.
 */
import type { Address, Client } from "../../../../workload/contract.ts";
import type { AdapterOptions, Requirements } from "../../../adapter/adapter.ts";

/** How a host runs the program. See docs/guides/guests.md. */
export interface NativeProgram {
  /** Lower-case letters, digits and `-`. It identifies the data on the volume. */
  readonly name: string;
  /** One line for `faultline list`. */
  readonly summary?: string;
  /** The TCP port that the program listens on. Clients use the VM's address instead. */
  readonly port: number;
  /** A default for each option. A list gives the allowed values, the default first. */
  readonly options?: Readonly<Record<string, string | number | readonly string[]>>;
  /** As in an `Adapter`. */
  readonly requires?: Requirements;
  /** Set for a program that refuses to run as root. It then runs as `nobody`. */
  readonly unprivileged?: boolean;
  /** Runs once on a new volume. If interrupted, it runs again in an empty folder. */
  install?(node: GuestNode): readonly string[];
  /** The program and its arguments. It must stay in the foreground. */
  command(node: GuestNode): readonly string[];
  /** The program is ready once it replies to these bytes. Default: once it accepts a connection. */
  readonly ping?: string | Uint8Array;
  /** The reply must also match this. */
  readonly ready?: RegExp;
  /** From a boot to being ready, with installation or crash recovery. Default: 60,000. */
  readonly startTimeoutMs?: number;
}

/** Where the program runs. `address` is the IP address to listen on, and differs by host. */
export interface GuestNode extends Address {
  /** The working directory, on the mirrored volume. Only the program can see it. */
  readonly dir: string;
  /** The defaults, overridden by `--option`. */
  readonly options: AdapterOptions;
}

/** The default export of a guest's file. */
export interface NativeGuest extends NativeProgram {
  /** Opens a connection to the VM. After an error the harness closes it and opens another. */
  connect(vm: Address): Client | Promise<Client>;
  /** Methods of the client besides `read` and `write`. Workloads may need them. */
  readonly operations?: readonly string[];
  /** True if the error proves that a write had no effect. All other errors are indeterminate. */
  isRefusal?(error: Error): boolean;
}
