/**
 * The cluster that a run asks for, as plain data: its system, distances, timeouts and settings.
 *
 * The default system is the pair: two hosts that mirror a VM's disk (Level 2) or also run the VM in
 * lockstep (Level 3). A switch forwards clients to the active host. The guest is the application in
 * the VM.
 */

import type { Policy } from "../../node/core/pair/contract/policy.ts";
import type { Hardware } from "../../node/ports/process-file.ts";

export type SiteName = "a" | "b";

/** Distances and timeouts of a cluster (sites.ts). Times are milliseconds and may be fractional. */
export interface Geography {
  /** One-way delay between the sites; of every link in a cluster with one switch. */
  readonly linkDelayMs: number;
  /** The site of each quorum service. Default: `third`. */
  readonly quorumSite?: readonly (SiteName | "third")[] | undefined;
  /** Round trip from either site to the third. Default: the one between the sites. */
  readonly quorumRtt?: number | undefined;
  /** The round trip that timeouts are sized for. Default: the real one. */
  readonly assumedRtt?: number | undefined;
  /** Silence after which a host suspects its peer. */
  readonly failureTimeout?: number | undefined;
  /** How long an acknowledged heartbeat lets the active host serve. */
  readonly lease?: number | undefined;
}

/** What every system is started with. */
export interface SystemSpec extends Geography {
  /** A built-in system, or the path of an adapter file. Absent: the pair. */
  readonly system?: string | undefined;
  /** The system's own options, validated by its definition and with defaults filled in. */
  readonly options?: Readonly<Record<string, unknown>> | undefined;
  readonly seed: number;
}

/** With the settings of Faultline's own systems. Plans store this, whatever their system. */
export interface ClusterSpec extends SystemSpec {
  /** A built-in guest, or the path of a guest's file. Absent: the key-value guest. */
  readonly guest?: string | undefined;
  /** Round trip to the recovery site in milliseconds. Absent: there is none. */
  readonly dr?: number | undefined;
  /** Quorum services: `q1`, preferred by both hosts, and `q2`. */
  readonly quorum: "one" | "two" | "none";
  /**
   * `s1` is at host a's site and `s2` at host b's, joined by a trunk. A single switch serves both.
   */
  readonly switches: "one" | "two";
  /** A restarted quorum service grants nothing until both hosts confirm or the pair registers. */
  readonly confirmAfterRestart: boolean;
  /** Host that runs the VM first, and where `protect` is asked for. */
  readonly preferred: "a" | "b";
  readonly memoryPages: number;
  readonly volumeBlocks: number;
  readonly peerLoss: "preferred" | "continue";
  /**
   * At Level 3, output waits until the standby has logged its input, or until both machines agree.
   */
  readonly release: "received" | "compared";
  /** On a mismatch the active machine continues, or both halt until an operator chooses. */
  readonly mismatch: "keep-active" | "stop";
  /** Level of protection that is wanted at the start. */
  readonly level: 2 | 3;
  readonly bootDelayMs: number;
  readonly policy?: Policy | undefined;
  /** The longest random stall of a guest's thread, in `sim` only; 0 for none. */
  readonly stallMs: number;
  /** `vm1`, `vm2` and so on. Default: one protected VM. */
  readonly vms?: readonly VmSpec[] | undefined;
  /** By host. `protect` checks a VM's needs against it. */
  readonly hardware?: Readonly<Record<string, Hardware | undefined>> | undefined;
}

/** How one VM differs from the cluster's settings. */
interface VmSpec {
  readonly level?: 2 | 3 | undefined;
  readonly preferred?: "a" | "b" | undefined;
  readonly protected?: boolean | undefined;
}
