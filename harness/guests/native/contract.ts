/**
 * The public API of a native guest: an unmodified program, such as a database, that the active host
 * runs on the mirrored disk. A file given with `--guest` exports a `GuestFile`.
 */
import type { NativeFile } from "../../../node/ports/process-file.ts";
import type { AdapterOptions, Requirements } from "../../servers/adapter/adapter.ts";
import type { Address, Client } from "../../workload/contract.ts";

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
  /**
   * Set for a program that refuses to run as root. It then runs as `nobody`, or with `data` as the
   * owner of its folder.
   */
  readonly unprivileged?: boolean;
  /** Runs once on a new volume. If interrupted, it runs again in an empty folder. */
  install?(node: GuestNode): readonly string[];
  /** The program and its arguments. It must stay in the foreground. */
  command(node: GuestNode): readonly string[];
  /** The program is ready once it replies to these bytes. Default: once it accepts a connection. */
  readonly ping?: string | Uint8Array;
  /** The reply must also match this. */
  readonly ready?: RegExp;
  /**
   * From a boot to being ready, with installation or crash recovery. By default a start may last
   * until it has made no progress for 60 s.
   */
  readonly startTimeoutMs?: number;
}

/** The real paths of the folder with the guest's file, and of its `data`. */
export interface GuestFolders {
  readonly workDir: string;
  readonly dataDir: string;
}

/** With `folders`, the program is isolated: each host gives it files and a network of its own. */
export interface HostedProgram extends NativeProgram {
  /** `startTimeoutMs` counts from its last progress. Default: true unless that is given. */
  readonly waitsForProgress?: boolean;
  readonly folders?: GuestFolders | undefined;
  readonly handshake?: NativeFile["handshake"];
}

/** Where the program runs. Without `data`, it must listen on `address`, which differs by host. */
export interface GuestNode extends Address {
  /** The folder on the mirrored volume: `data`, or else the working directory. */
  readonly dir: string;
  /** The defaults, overridden by `--option`. */
  readonly options: AdapterOptions;
}

/** A guest with its own client, whose command may depend on the host and the options. */
export interface NativeGuest extends NativeProgram {
  /**
   * The folder where the program keeps its data, relative to the guest's file. The volume appears
   * there, and starts with a copy of its contents. Each host then has its own files and network.
   */
  readonly data?: string;
  /** Opens a connection to the VM. After an error the harness closes it and opens another. */
  connect(vm: Address): Client | Promise<Client>;
  /** Methods of the client besides `read` and `write`. Workloads may need them. */
  readonly operations?: readonly string[];
  /** True if the error proves that a write had no effect. All other errors are indeterminate. */
  isRefusal?(error: Error): boolean;
}

/**
 * The default export of a guest's file. `name` defaults to the file's name. Without `client` or
 * `connect`, the workload must be a request file or bring its own client.
 */
export interface GuestFile extends Partial<Omit<NativeGuest, "command" | "install">> {
  readonly port: number;
  /** A built-in client in place of `connect`, such as `mysql://root@vm/app`. */
  readonly client?: string;
  /** An array needs `data`. The program then runs in the folder of the guest's file. */
  readonly command: readonly string[] | NativeGuest["command"];
  readonly install?: readonly string[] | NativeGuest["command"];
}
