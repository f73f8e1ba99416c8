/**
 * A running system under test: its nodes and links, which node is primary, and its health.
 *
 * Each system implements `System`, and `createRig` (rig.ts) joins it with its test environment into
 * the rig that faults use. A machine is one host's instance of the VM.
 */

import type { FlushWatch } from "../../node/core/machine/flush-watch.ts";
import type { OperatorCommand as HostCommand } from "../../node/core/pair/contract/contract.ts";
import type { Checker } from "../check/checker.ts";
import type { LogLine } from "../check/logs/announced-retry.ts";
import type { DivergenceSample } from "../record/divergence.ts";
import type { DrStatus } from "../record/dr.ts";
import type { Micros } from "../record/types.ts";
import type { Hardware } from "./bed.ts";
import type { Geography, SiteName } from "./spec.ts";

export interface System {
  readonly topology: Topology;
  /** What a live cluster's status calls the service. Default: the name of the first VM. */
  readonly serviceName?: string;
  /** Present in a system of Faultline VMs. */
  readonly runsVms?: true;
  /** The protection level that each VM started with. */
  readonly vmLevels?: Readonly<Record<string, number>>;
  /** `vm` defaults to the first VM, here and in `resolve`. `onVm` fills it in. */
  hosts(vm?: string): readonly HostView[];
  /** Resolves a target word now. Throws BAD_SCENARIO for a name that does not exist. */
  resolve(target: TargetWord, vm?: string): string;
  /** The system serves with all of its protection. A run starts in this state. */
  isRedundant(vm?: string): boolean;
  /** Present where clients can be served without a primary. */
  isServed?(): boolean;
  /** The `machines` of one of several VMs. */
  machinesOf?(vm: string): MachineFaults;
  /** Boots a VM image that has powered itself off on `host`. False if it has not. */
  powerOnGuest?(host: string): Promise<boolean>;
  /** Present for a native program or compose guest on real hosts, unless it runs in a VM. */
  readonly guestCache?: GuestCache;
  /** Replaces the watch of a native guest's flushes, or with null ends it. False if it cannot. */
  readonly watchFlushes?: (host: string, watch: FlushWatch | null) => Promise<boolean>;
  /** A host's internal state, which `replay --until` prints. */
  inspect?(host: string): HostDetails;
  /** Present in a system that places VMs on hosts with spare memory. */
  capacity?(): Capacity;
  /** In a live cluster: the processes that run but do not reply to the harness. */
  unreachable?(): readonly Unreachable[];
  /** Present with a recovery site. */
  readonly drStatus?: (() => DrStatus) | undefined;
  /** For a pair of real processes: reports how far the copies are apart, now and at each change. */
  readonly followDivergence?: (listener: (vm: string, sample: DivergenceSample) => void) => void;
  /** Whether clients got a reply after `at`. Absent where a serving system always replies. */
  hasRepliedSince?(at: Micros): boolean;
  /** How long the first start took from healthy to steady service. Null before the baseline. */
  firstWarmUpMs?(): number | null;
  /** What the services have logged so far. Present where that reaches the events only at the end. */
  readLogs?(): Promise<readonly LogLine[]>;
  /** Stops accepting work and writes out what is queued, so that stored data can be inspected. */
  quiesce(): Promise<void>;
  /** Undoes `quiesce`. Idempotent. */
  release(): Promise<void>;
  /**
   * Reports the events that the system's own checkers need. Called while quiesced, as `divergence`
   * when the fault phase ends and as `divergence-at-end` after the final reads.
   */
  audit?(name: string): Promise<void>;
  /** Reports what each node replies after the final reads. Present where clients reach nodes. */
  readonly examine?: (asked: Examination) => Promise<void>;
  /**
   * As `kill`, but unflushed writes are lost too. Absent where `kill` does that, or nothing can.
   */
  readonly cutPower?: (...processes: readonly string[]) => Promise<Micros>;
  /**
   * The capability `signals`: sends SIGTERM to each running node's main process, and marks its exit
   * as expected. Does not wait for the exit.
   */
  readonly terminate?: (...processes: readonly string[]) => Promise<Micros>;
  /** As `kill`, but a restart policy acts on it. Absent where nodes have no supervisor. */
  readonly crash?: (...processes: readonly string[]) => Promise<Micros>;
  /** The capability `containers`. */
  readonly containers?: ContainerFaults;
  /** Present for servers whose time of day can be set from outside. */
  readonly clocks?: WallClocks;
  /** Present for servers whose files can be reached. */
  readonly dataFiles?: DataFiles;
  /** Present where nodes keep data in the machine's own page cache, which no fault can drop. */
  readonly withoutDevices?: MissingDevices;
  /** Absent for a system that no adapter runs. Throws for an unknown name. */
  readonly node?: (name: string) => NodePlace;
}

/** The page cache of a native guest, which a failover loses. */
export interface GuestCache {
  /** False if the host that runs the guest did not finish in time. */
  writeBack(withinMs: number): Promise<boolean>;
  /** Follows the changes to a compose guest's files from now until its next crash. */
  watchFiles(): Promise<void>;
  /** Reports `files-damaged` for those that a reboot since then has undone. */
  reportDamagedFiles(): Promise<void>;
}

/** What faults can do only to the services of a compose file. */
export interface ContainerFaults {
  /** The node, and the others that use its network, as the containers of a pod do. */
  sharingNetwork(node: string): readonly string[];
  /**
   * Destroys a dead node's connections without telling their peers. Its links must be cut.
   * @returns how many are left
   */
  forgetConnections(node: string): Promise<number>;
  /** Gives a dead node other IP addresses. Null if the compose file fixes its address. */
  changeAddress(node: string): Promise<{ readonly from: string; readonly to: string } | null>;
  /** Calls `start` for each node, in an order that a reboot of the machine can bring. */
  startAfterReboot(nodes: readonly string[], start: (node: string) => Promise<void>): Promise<void>;
  /** Takes all free space of the nodes' volumes. Returns once their files have stopped growing. */
  fillVolumes(nodes: readonly string[]): Promise<FilledVolumes>;
}

export interface FilledVolumes {
  readonly at: Micros;
  /** Each volume's path in its container, and whether it refused a test write for lack of space. */
  readonly volumes: readonly { readonly path: string; readonly isFull: boolean }[];
  /** Returns the space. Idempotent. */
  free(): Promise<void>;
}

export interface Examination {
  /** Absent if the copies are not compared. With `consistent` a copy may stay behind. */
  readonly copies?: "equal" | "consistent" | undefined;
  /** Those with an `ask`. */
  readonly checkers: readonly Checker[];
  readonly dirOf: (node: string) => string | undefined;
}

/** They ignore the `rate` of a clock fault. */
export interface WallClocks extends Pick<Hardware, "setClock" | "clockError"> {
  /** Throws BAD_SCENARIO if the host's clock is out of reach. */
  requireClock(host: string): void;
}

export interface DataFiles {
  /** The hosts that were ever damaged. Nothing shows when a server has repaired a file. */
  readonly damaged: ReadonlySet<string>;
  /** The host must be dead. Says what was done, or null if no such file holds data. */
  damage(host: string, damage: FileDamage): Promise<string | null>;
}

export interface FileDamage {
  readonly how: "flip" | "zero" | "truncate";
  /** A glob. Default: the files that the server has written. */
  readonly file?: string | undefined;
  /** The position in the data of those files, from 0 to below 1. */
  readonly share: number;
}

/** Why the nodes are not on block devices, and what to do about it. */
export interface MissingDevices {
  readonly why: string;
  readonly hint: string;
}

export type HostDetails = Readonly<Record<string, string | number | boolean | null>>;

export interface Capacity {
  /** Simultaneous host failures, by the planner. Negative if a VM with a reservation cannot run. */
  readonly tolerates: number;
  readonly required: number;
  readonly hostMemoryMiB: number;
  readonly vms: readonly {
    readonly vm: string;
    readonly priority: string;
    readonly memoryMiB: number;
  }[];
}

export interface NodePlace {
  readonly name: string;
  /** Its working directory, which survives restarts. */
  readonly dir: string;
  /** The IP address at which clients reach it. */
  readonly address: string;
}

export interface PairOperator {
  /** The host replies with an `operator` event. Throws BAD_SCENARIO for a dead host. */
  operator(host: string, command: OperatorCommand, vm?: string): Promise<Micros>;
}

/** A symbolic target. The rig resolves it at injection, and the record stores the result. */
export type TargetWord =
  | "active"
  | "standby"
  | "quorum"
  | "site-a"
  | "site-b"
  | "random"
  /** Name of a process: a host, a quorum service, a switch. */
  | (string & {});

export interface Topology {
  readonly hosts: readonly string[];
  readonly services: readonly string[];
  readonly switches: readonly string[];
  /** Further nodes that only their name targets, such as the host of a recovery site. */
  readonly others?: readonly string[];
  /** Absent unless there are several. */
  readonly vms?: readonly string[];
  readonly quorumSite?: Geography["quorumSite"];
  /** Event source prefix of a process that is not a `host`, `quorum` or `switch`. */
  readonly roles?: Readonly<Record<string, string>> | undefined;
  /** Overrides the site that follows from a process's position in the lists above. */
  readonly sites?: Readonly<Record<string, SiteName | "third">> | undefined;
  /** All proxied links. An `id` is `dialler>listener/channel`, such as `a>b/alink0`. */
  readonly links: readonly LinkName[];
  /**
   * From the clients of a site to a node, such as `clients-a>b/lan`. Only a fault that names these
   * links hits them. Absent where clients connect to a switch, or directly.
   */
  readonly clientLinks?: readonly LinkName[];
}

export interface LinkName {
  readonly id: string;
  readonly dialler: string;
  readonly listener: string;
  readonly channel: string;
  /** One-way delay. Default: what follows from the sites of its ends. */
  readonly delayMs?: number;
}

/** A host's last reported state. Fields are null before its first report and after its exit. */
export interface HostView {
  readonly host: string;
  /** Its process runs. */
  readonly alive: boolean;
  /** The state that its last `state` event names, such as `duplex`. */
  readonly derived: string | null;
  /** What it may do without its peer, as persisted: `right` in docs/internals/protocol/disk-format.md. */
  readonly right: string | null;
  /** The VM runs here: this host has announced it to the switches, and not withdrawn that. */
  readonly runs: boolean;
  /** The VM runs here but accepts no input, because its host may not serve at the moment. */
  readonly suspended: boolean;
}

type WithoutWall<Command> = Command extends unknown ? Omit<Command, "wallMs"> : never;

/** An operator command. The bed adds the wall-clock time where it is needed. */
export type OperatorCommand = WithoutWall<HostCommand>;

/** Faults of a host's machine. All but `resume` throw BAD_SCENARIO for a dead host. */
export interface MachineFaults {
  /**
   * Flips a bit of byte `at`, modulo the memory size. Returns the run clock; null without a
   * machine.
   */
  flip(host: string, at: number): Promise<Micros | null>;
  /** Makes the guest trap at its next input. Null: there is no machine. */
  crash(host: string): Promise<Micros | null>;
  /** Hangs the machine's thread after its current work. Returns the run clock just before. */
  pause(host: string): Promise<Micros>;
  /** Idempotent, and nothing for a dead host. */
  resume(host: string): Promise<void>;
  /** The thread confirmed the pause and has not been resumed. */
  isPaused(host: string): boolean;
}

export interface Unreachable {
  readonly name: string;
  /** The age of its last report; null if it has sent none. */
  readonly silentMs: number | null;
}
