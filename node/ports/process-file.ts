/**
 * The file that a bed writes for each process, with every address and name that it needs. A process
 * never derives an address itself. JSON, mode 0600.
 */

import type { DrConfig } from "../core/dr/contract/messages.ts";
import type { HostId, ServiceId, VmId } from "../core/identity.ts";
import type { VolumeShape } from "../core/machine/entry.ts";
import type { SwitchId } from "../core/pair/contract/contract.ts";
import type { Level, PathId } from "../core/pair/contract/frames.ts";
import type { Policy } from "../core/pair/contract/policy.ts";
import type { PoolConfig } from "../core/pool/contract.ts";
import type { SiteNumber } from "../core/switch/home.ts";
import type { Timing } from "../core/timing.ts";

export interface Endpoint {
  /** Numeric address. */
  readonly address: string;
  readonly port: number;
}

interface ProcessFileBase {
  readonly schema: 1;
  readonly cluster: string;
  /** File with the run's 128-bit secret as 32 hexadecimal digits; mode 0600. */
  readonly secretFile: string;
  /**
   * Where the harness attaches (docs/internals/protocol/wire.md, "Control channel"); not through a
   * proxy.
   */
  readonly control: Endpoint;
  /** The process's own log, NDJSON. */
  readonly logFile: string;
}

/** An unmodified program that a host runs on the mirrored volume, in place of a `.wasm`. */
export interface NativeFile {
  /** Labels the volume. */
  readonly name: string;
  /** Runs once on a new volume. */
  readonly install?: readonly string[] | undefined;
  readonly command: readonly string[];
  /** Set for a VM's image: nothing is mounted, and both commands get the disk as NBD on fd 3. */
  readonly imageBytes?: number | undefined;
  /** Its PATH. */
  readonly path: string;
  readonly isUnprivileged: boolean;
  /** Where it listens on this host. */
  readonly listen: Endpoint;
  /**
   * It is ready once it replies to these bytes (hexadecimal), or if empty, accepts a connection.
   */
  readonly ping: string;
  /** A regular expression that the reply, read as Latin-1, must match. */
  readonly ready: { readonly source: string; readonly flags: string } | null;
  /** Deadline from the boot to being ready. */
  readonly startMs: number;
  /** Its stdout and stderr are appended here. */
  readonly logFile: string;
}

export interface VmFile {
  readonly vm: VmId;
  readonly hosts: readonly [HostId, HostId];
  readonly volumes: readonly VolumeShape[];
  /** Path of the guest's `.wasm`. */
  readonly guest: string;
  /** Hosts with different names refuse each other. Absent: the key-value guest. */
  readonly guestName?: string | undefined;
  /** If present, `guest` is not read. */
  readonly native?: NativeFile | undefined;
  readonly memoryPages: number;
  readonly preferred: HostId;
  /** The host on which `protect` was requested, or null. */
  readonly protect: HostId | null;
  readonly peerLoss: "preferred" | "continue";
  readonly release: "received" | "compared";
  readonly mismatch: "keep-active" | "stop";
  readonly level: Level;
  readonly bootDelayMs: number;
  readonly policy?: Policy | undefined;
  /** Each VM has its own file. Default: the host's `diskFile`. */
  readonly diskFile?: string | undefined;
  /** A new VM runs on one host until an operator protects it. */
  readonly startsUnprotected?: boolean | undefined;
}

/** What a host offers its VMs. Defaults come from the real machine. */
export interface Hardware {
  readonly memoryMiB?: number | undefined;
  readonly diskMiB?: number | undefined;
  readonly processor?: string | undefined;
}

export interface WanFile extends DrConfig {
  readonly recoveryHost: HostId;
  /** Where the recovery host listens. For a host of the pair, the proxy that leads there. */
  readonly endpoint: Endpoint;
}

export interface HostFile extends ProcessFileBase {
  readonly role: "host";
  readonly host: HostId;
  readonly diskFile: string;
  /**
   * Seeds the choice of cached sectors that reach the file before a flush, so that killing the
   * process has the effect of a power failure.
   */
  readonly destageSeed: number;
  readonly timing: Timing;
  readonly dr?: WanFile | undefined;
  readonly vms: readonly VmFile[];
  readonly hardware?: Hardware | undefined;
  /**
   * Paths to the peer, in order. Those that the peer dials have `listen`. The others have `dial`, a
   * proxy's address.
   */
  readonly paths: readonly {
    readonly id: PathId;
    readonly role: "alink" | "mgmt";
    readonly peer: HostId;
    readonly listen: Endpoint | null;
    readonly dial: Endpoint | null;
    /** Local address to dial from, or null for any. */
    readonly from: string | null;
  }[];
  readonly services: readonly { readonly id: ServiceId; readonly dial: Endpoint }[];
  readonly switches: readonly { readonly id: SwitchId; readonly dial: Endpoint }[];
}

export interface QuorumFile extends ProcessFileBase {
  readonly role: "quorum";
  readonly service: ServiceId;
  readonly storeFile: string;
  /** After a start, grant nothing until both hosts have confirmed or the pair has registered. */
  readonly confirmAfterRestart: boolean;
  readonly listen: Endpoint;
}

/** One end of the trunk: exactly one of `listen` and `dial` (a proxy's address). */
export interface TrunkFile {
  readonly peer: SwitchId;
  readonly listen: Endpoint | null;
  readonly dial: Endpoint | null;
}

export interface SwitchFile extends ProcessFileBase {
  readonly role: "switch";
  readonly switch: SwitchId;
  /** From 1 to 15, and unique among the cluster's switches. */
  readonly site: SiteNumber;
  /** The link to the other site's switch; null with only one site. */
  readonly trunk: TrunkFile | null;
  /** Where hosts connect. */
  readonly listen: Endpoint;
  /** The VMs' client-facing addresses at this site. */
  readonly vms: readonly { readonly vm: VmId; readonly client: Endpoint }[];
}

/** One end of a link: exactly one of `listen` and `dial`. Channel `lan` leads to a switch. */
export interface PoolLink {
  readonly peer: string;
  readonly channel: string;
  readonly listen: Endpoint | null;
  readonly dial: Endpoint | null;
}

/** A pool host, or the pool's storage. */
export interface PoolFile extends ProcessFileBase {
  readonly role: "pool";
  readonly name: string;
  readonly pool: PoolConfig;
  readonly guest: string;
  /** Empty on a host. */
  readonly disks: readonly { readonly vm: VmId; readonly file: string }[];
  readonly destageSeed: number;
  readonly links: readonly PoolLink[];
}

export type ProcessFile = HostFile | QuorumFile | SwitchFile | PoolFile;
