/** The clients of a run. Their operations are the history that the checkers read. */

import type { HistoryLine, Micros } from "../record/types.ts";
import type { Connection, ConnectionEvents } from "./connection.ts";
import type { SiteName } from "./spec.ts";

export interface Client {
  /** A run has one workload. */
  startWorkload(spec: WorkloadSpec): Promise<Workload>;
  /** Connects from a site, within the harness process. The history does not record its traffic. */
  connect(site: SiteName, events?: ConnectionEvents): Connection;
  /** Absent where the history goes straight to the run folder. */
  readonly history?: readonly HistoryLine[];
  /** Absent where the bed has no addresses. Default: those of the first VM. */
  clients?(vm?: string): readonly ClientAddress[];
}

export interface WorkloadSpec {
  readonly kind: "reference" | "probe" | "none";
  readonly clients: number;
  /** Connections that send one ping when they open, and the next at the end. Default 0. */
  readonly idleClients?: number | undefined;
  readonly thinkMs: number;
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
  /** Time between two writes of each probe on real processes. */
  readonly probePeriodMs?: number | undefined;
}

export interface Workload {
  /** Marks the phase in the history, stamped now. */
  phase(name: "calm" | "fault"): Promise<void>;
  /** Exact in `sim`; as last reported in `local`. */
  inFlightWrites(): number;
  /** Stops the load, then reads every key with role `readback` to complete the history. */
  finish(deadline: Micros): Promise<void>;
}

/** Where clients of a site reach the VM. */
export interface ClientAddress {
  readonly site: string;
  readonly address: string;
  readonly port: number;
}
