/**
 * The clients of a run. Their operations are the history that the checkers read.
 *
 * A slot is one scheduled write of the probe. `calm` is the baseline phase: load before the first
 * fault.
 */

import type { Socket } from "node:net";
import type { Dial, PingSession } from "../../node/native/ping/contract.ts";
import type { HistoryLine, KeyRead, Micros } from "../record/types.ts";
import type { Address, Clock, DialOptions, SystemSession } from "./connection.ts";
import type { Services } from "./services.ts";
import type { SiteName } from "./spec.ts";

export interface Client {
  /** A run has one workload. */
  /** As that of an `Endpoint`. */
  readonly lastReplyAt?: () => Micros;
  startWorkload(spec: WorkloadSpec, onProgress?: (line: string) => void): Promise<Workload>;
  /** Connects from a site, within the harness process. The history does not record its traffic. */
  connect(site: SiteName, options?: DialOptions, vm?: string): SystemSession;
  /** Present where the nodes have a network of their own, in which `to` is a host name. */
  readonly tunnel?: (site: SiteName, to: Address) => Socket;
  /** Present if the nodes are the services of a compose file. */
  readonly services?: Services | undefined;
  /** The time in which those connections run. */
  readonly clientClock: Clock;
  /** Absent where the history goes straight to the run folder. */
  readonly history?: readonly HistoryLine[];
  /** Absent where the bed has no addresses. Default: those of the first VM. */
  clients?(vm?: string): readonly ClientAddress[];
  /** Present for VMs on real processes. */
  ping?(): GuestPing;
}

/** Shows that a guest serves, without changing its data. */
export interface GuestPing {
  readonly open: (dial: Dial) => Promise<PingSession>;
  /** The ping is a connection without a request, which a guest that serves may ignore. */
  readonly isBare: boolean;
  readonly isEmulated: boolean;
  /** A wait for the disk of up to this length delays no ping, and is not reported. */
  readonly unseenWaitMs: number;
}

/** The probe first writes as fast as the system replies, until either limit is reached. */
export interface Burst {
  readonly writes: number;
  readonly withinMs: number;
}

export interface WorkloadSpec {
  /** The number of the probe's first key. Default 0. */
  readonly firstProbeKey?: number;
  readonly kind: "reference" | "probe" | "none";
  /** A built-in name, a loaded file or a URL (harness/workload/registry.ts). Default `reference`. */
  readonly workload?: string | undefined;
  /** The workload's options, with all defaults filled in. */
  readonly options?: Readonly<Record<string, string | number>> | undefined;
  readonly clients: number;
  /** Operations a second of all clients together, in an open loop. Default: a closed loop. */
  readonly rate?: number | undefined;
  /** How long a client waits for a reply. Default 2,000. */
  readonly timeoutMs?: number | undefined;
  /** Connections that send one ping when they open, and the next at the end. Default 0. */
  readonly idleClients?: number | undefined;
  readonly thinkMs: number;
  /** Precedes `warmUpMs`, which then lets the system settle at the true rate. Default: none. */
  readonly burst?: Burst | undefined;
  readonly warmUpMs: number;
  readonly calmMs: number;
  /** Seeds every choice of the clients. */
  readonly seed: number;
  /**
   * The client sites, named by their switches. Each has its own probe, and other clients are
   * assigned round-robin. Default: the first site.
   */
  readonly sites?: readonly SiteName[];
  /**
   * `disjoint` gives each site its own keys, to count each side of a split brain. Default `shared`.
   */
  readonly keys?: "shared" | "disjoint";
  /** Size of every value that is written. Default 100. */
  readonly valueBytes?: number;
  /** Time between two writes of each probe. */
  readonly probePeriodMs?: number | undefined;
  /** The probe is slower than `probePeriodMs` if the system does not sustain that rate. */
  readonly choosesRate?: boolean | undefined;
  /** The reads of a request file that are a `COUNT` or an `EXEC` are left out. */
  readonly skipsCommands?: boolean;
  /** An emulator runs the application, so the load warms it first, and opens few writes at once. */
  readonly warmsEmulator?: boolean;
  /** The probe then waits for as long as that took plus this, if `timeoutMs` is shorter. */
  readonly timeoutBeyondWarmUpMs?: number;
}

/** How the probe is being served. harness/workload/probe/steadiness.ts defines steady service. */
export interface ProbeStatus {
  /** Time between two slots. */
  readonly periodUs: number;
  /** Slots that were served, since the probe began. */
  readonly replies: number;
  /** Slots that ended otherwise. */
  readonly failures: number;
  /** Those failures that a rate limit caused. */
  readonly rateLimited: number;
  /** Those failures that were timeouts. */
  readonly timedOut: number;
  readonly isSteady: boolean;
  /** The first reply since the latest failures. Null while they are still recent. */
  readonly servedSince: Micros | null;
  /** Every probe that was sent until this time has ended. */
  readonly settledTo: Micros;
  /** The lowest latency of the latest probes. Null if none was served. */
  readonly fastestUs: Micros | null;
  /** The time to work off the requests that the probe gave up, plus its writes' waits for reads. */
  readonly backlogUs: Micros;
  /** Absent if the probe does not write. */
  readonly crowd?: CrowdState | undefined;
  /** Present while the probe is paused, and no write is in flight. */
  readonly lone?: LoneStatus | undefined;
}

/** Pauses the probe, sends one write in the pause, or ends it (harness/workload/probe/lone-writer.ts). */
export const LONE_COMMANDS = ["pause", "write", "resume"] as const;
export type LoneCommand = (typeof LONE_COMMANDS)[number];

export interface LoneStatus {
  /** When the probe stopped sending. */
  readonly stoppedAt: Micros;
  /** When the probe's own writes had ended. */
  readonly pausedAt: Micros;
  /** What the next write will store. */
  readonly nextValue: string;
  /** The latest write of this pause. */
  readonly last?: { readonly endedAt: Micros; readonly isServed: boolean } | undefined;
}

/** Of the clients that write just before a fault (harness/workload/probe/crowd.ts). */
export type CrowdState = "off" | "changing" | "full";

export interface Workload {
  /** The timeout that the probe has started with, if not the usual one. */
  readonly probeTimeoutMs?: number | undefined;
  /** Marks the phase in the history, stamped now. */
  phase(name: "calm" | "fault"): Promise<void>;
  /** Exact in `sim`; as last reported in `local`. */
  inFlightWrites(): number;
  /** Successful writes of the probe that has had the fewest, as last reported. */
  probeReplies?(): number;
  /** Of the probe that is served worst, as last reported. Null without a probe. */
  probeStatus?(): ProbeStatus | null;
  /** How long the system may take to serve steadily. Default: as long as for its first reply. */
  readonly warmUpWithinMs?: number;
  /** Halves the probe's rate. Only before the first fault. */
  slowDown?(): void;
  /** Starts the crowd, which announces a further fault, or stops it. */
  crowd?(isOn: boolean): void;
  /** Present where a fault can be aimed at a flush. */
  lone?(command: LoneCommand): void;
  /** The commonest errors so far, as text for the user. Empty if there are none. */
  commonestErrors?(): Promise<string>;
  /** Present where the clients run in this process, against external servers. */
  readonly live?: LiveHistory | undefined;
  /** Stops the load and closes its history without reading back. Absent in `sim`. */
  stop?(): Promise<void>;
  /**
   * Stops the load and waits for the operations in flight. Present where an audit holds the clients
   * for real time, in which they could time out.
   */
  drain?(deadline: Micros): Promise<void>;
  /**
   * Stops the load, then reads every key with role `readback` to complete the history. A
   * request file watches for late copies until some time after `lastFaultAt`.
   */
  finish(
    deadline: Micros,
    onProgress?: (line: string) => void,
    lastFaultAt?: Micros,
  ): Promise<void>;
}

/** Lets a run check its history while the load continues. */
export interface LiveHistory {
  /** Calls the listener with every line so far, and then with each new one. */
  follow(listener: (line: HistoryLine) => void): void;
  /**
   * Performs these reads beside the load, until the deadline.
   * @returns how many succeeded
   */
  read(reads: readonly KeyRead[], deadline: Micros): Promise<number>;
}

/** Where clients of a site reach the VM. */
export interface ClientAddress {
  readonly site: string;
  readonly address: string;
  readonly port: number;
}
