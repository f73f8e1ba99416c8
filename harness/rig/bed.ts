/**
 * A test bed: the clock, processes and network that a system runs on. It knows nodes and links
 * only by the names that the system gives them. Calls are awaited one at a time. Those that inject
 * a fault return the run clock immediately before it.
 */

import type { ClockError, ClockFault, DiskFault } from "../../node/core/faults/hardware.ts";
import type { Endpoint } from "../../node/ports/process-file.ts";
import type { BedName } from "../record/beds.ts";
import type { FieldsOf } from "../record/events.ts";
import type { EventName, Micros, RunEvent } from "../record/types.ts";
import type { Geography } from "./spec.ts";

export interface Bed extends Clock, Processes, Network {
  readonly bed: BedName;
  /** Present where time is virtual. */
  readonly simulator?: Simulator | undefined;
  /** Present where the nodes are real processes. */
  readonly real?: RealFacilities | undefined;
  /**
   * How often each coverage point (a rare branch of the protocol) was reached, where the bed counts
   * them.
   */
  readonly marks?: ReadonlyMap<string, number> | undefined;
  /** Everything reported so far, ordered by `at` within a source. */
  events(): readonly RunEvent[];
  /** For a live cluster: drops the superseded events before the `recent` last ones. */
  compactEvents?(recent: number): void;
  /** Adds an event of source `harness`, stamped now. A real bed also takes an earlier time. */
  report<Name extends EventName>(what: Name, fields: FieldsOf<Name>, at?: Micros): void;
  /** Stops everything and names what it could not stop. Idempotent. */
  teardown(): Promise<readonly string[]>;
}

export interface Simulator {
  /** Steps so far. */
  steps(): number;
  /** `isOver` is asked before anything happens at `next`. Once it is true, time stops. */
  stopWhen(isOver: (next: Micros) => boolean): void;
  /**
   * Waits for the time that the unsent part of a transfer would add on this link, and then counts
   * its bytes as carried. The link's bandwidth or TCP's steady rate sets that time.
   */
  charge(link: string, sender: string, transfer: Transfer, done: () => void): void;
}

/** One burst on a link, of which only `sentBytes` are really sent. */
export interface Transfer {
  readonly bytes: number;
  readonly sentBytes: number;
}

/** What a live cluster, one that `faultline up` keeps running, needs of its bed. */
export interface RealFacilities {
  readonly runDir: string;
  /** Readable only by its owner. Removed when the run ends, even if the harness is killed. */
  readonly privateDir: string;
  /** The cluster number, which decides the addresses. */
  readonly number: number;
  /** The endpoint that is reserved for a live cluster's control server. */
  readonly control: Endpoint;
  geography(): Geography;
  /** Gives every link the delay of a new distance. Active faults stay on top of it. */
  move(geography: Geography): Promise<void>;
  /** Adjusts the proxy's delays until the links have the round trips of their distances. */
  calibrate(): Promise<void>;
  /** The milliseconds for which the proxy holds a round trip of this link, without faults. */
  delayOf(link: string): number;
  /**
   * The most bytes that a connection has sent within one round trip since the last call, on links
   * with `hasHandshake`.
   */
  takeLargestBurst?(): Promise<number>;
}

/** A virtual clock moves only inside `until` and `waitFor`. */
interface Clock {
  now(): Micros;
  until(at: Micros): Promise<void>;
  /** Runs until `condition` holds. False if `deadline` came first. */
  waitFor(condition: () => boolean, deadline: Micros): Promise<boolean>;
}

interface Processes {
  /** SIGKILL of these processes at one instant. Ignores dead ones. */
  kill(...processes: readonly string[]): Promise<Micros>;
  alive(process: string): boolean;
  /**
   * Restarts a dead process with the same addresses and data. The event `started` follows once it
   * accepts connections. Ignores a running process.
   */
  start(process: string): Promise<Micros>;
  /** SIGSTOP. Returns once the process has stopped. Throws BAD_SCENARIO for a dead one. */
  pause(process: string): Promise<Micros>;
  /** SIGCONT. Idempotent. */
  resume(process: string): Promise<void>;
  /** Observed from outside the process. */
  isPaused(process: string): boolean;
  exits(): readonly ProcessExit[];
}

interface Network {
  /** The proxy that carries the links, as the record names it. */
  readonly proxy: string;
  /** A second cut of a link replaces the first. */
  cut(links: readonly string[], kind: CutKind, direction: Direction): Promise<Micros>;
  /** Undoes `cut`. Idempotent. */
  mend(links: readonly string[]): Promise<void>;
  /** Bytes or connections that cuts of this link have stopped: the proof that they took effect. */
  stopped(link: string): number;
  /** Replaces any delay that was added before in the same direction. */
  delay(links: readonly string[], by: LinkDelay, direction: Direction): Promise<Micros>;
  /** Undoes `delay` in both directions. Idempotent. */
  undelay(links: readonly string[]): Promise<void>;
  /** How many frames or test pings the added delays of this link have held back. */
  delayed(link: string): number;
  /** Measures round trips over a link, in milliseconds. */
  roundTrips(link: string, count: number): Promise<readonly number[]>;
  /** A running count. Only differences between calls have a meaning. Null if the bed cannot tell. */
  carried?(link: string): Promise<Carried | null>;
}

/** Bytes on the wire in each direction of a link, with packet headers. */
export interface Carried {
  readonly forward: number;
  readonly backward: number;
}

/** One disk per host, in Faultline's format. */
export interface Disks {
  // Each VM has a file on a host's disk. Without `vm`, `saveDisk` and `replaceDisk` cover all
  // files and the other calls the first.
  disks(vm?: string): readonly DiskSource[];
  /** Saves what a power loss at this instant would leave. The host may be running. */
  saveDisk(host: string): Promise<SavedDisk>;
  /** `saveDisk` would pause the host for so long that its peer takes over. */
  isSlowToSave?(host: string): boolean;
  /**
   * Gives a dead host a saved image, or a blank disk for `null`. Returns the number of 4 KiB blocks
   * that changed. Throws BAD_SCENARIO while the host runs.
   */
  replaceDisk(host: string, by: SavedDisk | null, vm?: string): Promise<number>;
  /**
   * Gives a dead host a new disk whose last `blocks` hold other data, so that a resync has much to
   * copy without a guest that writes it first. Returns the number of blocks that changed.
   */
  giveUsedDisk?(host: string, blocks: number): number;
  /** Silently flips one bit at each offset. The host may be running. */
  rotDisk(host: string, offsets: readonly number[], vm?: string): Promise<Micros>;
  /** Zeroes whole sectors. A `length` of null truncates the disk of a dead host at `offset`. */
  eraseDisk(
    host: string,
    range: { readonly offset: number; readonly length: number | null },
    vm?: string,
  ): Promise<void>;
  readonly brokenDisks: BrokenDisks;
}

/** Disks of any format, which can fail or be replaced by blank ones. */
export type Drives = Pick<Disks, "brokenDisks" | "replaceDisk">;

/** Hosts' clocks and drive bays, and the quorum services' stores. */
export interface Hardware {
  /** Replaces the host's clock fault, which outlasts restarts. The host may be dead. */
  setClock(host: string, fault: ClockFault): Promise<Micros>;
  /** Measured on the readings that the host really used. */
  clockError(host: string): ClockError;
  /** Gives a running host a blank disk, which fails until the host reopens it. */
  swapDisk(host: string): Promise<void>;
  /** Backs up a quorum service's store. The result's `host` is the service. */
  saveStore(service: string): Promise<SavedDisk>;
  /** The service must be dead. False if the store already equals the backup. */
  restoreStore(backup: SavedDisk): Promise<boolean>;
}

/** Bytes from the connecting node to the listening node, the other way, or both. */
export type Direction = "forward" | "backward" | "both";

/** `refuse` closes connections, `blackhole` drops bytes, and `jam` queues them until healed. */
export type CutKind = "refuse" | "blackhole" | "jam";

/** Extra delay on a link: latency ± uniform jitter for each frame. */
export interface LinkDelay {
  /** Unit: milliseconds. */
  readonly latencyMs: number;
  /** Unit: milliseconds. The total delay never falls below zero. */
  readonly jitterMs: number;
  /** The jitter applies to each packet of a frame. Toxiproxy cannot do that. */
  readonly isPerPacket?: boolean | undefined;
  /** Limit for each connection and direction, in whole 1,000 bytes a second; 0 for none. */
  readonly rateKBps: number;
  /** Share of the packets that are lost. Their messages are late, and later ones wait behind them. */
  readonly lossPercent?: number | undefined;
  /** The tail of the delay: each holds back its share of the messages for `minMs` to `maxMs`. */
  readonly spikes?:
    | readonly { readonly percent: number; readonly minMs?: number; readonly maxMs: number }[]
    | undefined;
  /** New connections wait for their handshake. Only the embedded proxy can do that. */
  readonly hasHandshake?: boolean | undefined;
}

/** A disk snapshot, valid only in the running system that took it. */
export interface SavedDisk {
  readonly host: string;
  readonly at: Micros;
}

/** A fault of the disk device. */
export type { DiskFault };

export interface BrokenDisks {
  /** Replaces the current fault, also on a dead host. Returns the run clock just before. */
  set(host: string, fault: DiskFault): Promise<Micros>;
  /** The number of disk calls that faults have affected, as evidence that they took effect. */
  bitten(host: string): number;
}

/** A disk as the audit reads it. */
export interface DiskSource {
  readonly host: string;
  readonly size: number;
  /** Bytes past the end read as zeros. Never writes. */
  read(offset: number, length: number): Uint8Array;
  /** Whether a range holds only zeros. Unlike `read`, it allocates nothing. */
  isZero?(offset: number, length: number): boolean;
  close(): void;
}

export interface ProcessExit {
  readonly process: string;
  readonly status: number | null;
  readonly signal: string | null;
  /** The harness ended it on purpose. */
  readonly expected: boolean;
}
