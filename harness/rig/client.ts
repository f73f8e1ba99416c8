/** The clients of a run. Their operations are the history that the checkers read. */
import type { HistoryLine, Micros } from "../record/types.ts";
import type { SiteName } from "./spec.ts";

export interface Client {
  /** A run has one workload. */
  startWorkload(spec: WorkloadSpec): Promise<Workload>;
  /** Absent where the history goes straight to the run folder. */
  readonly history?: readonly HistoryLine[];
  /** Absent where the bed has no addresses. Default: those of the first VM. */
  clients?(vm?: string): readonly ClientAddress[];
}

export interface WorkloadSpec {
  readonly kind: "reference" | "probe" | "none";
  readonly clients: number;
  readonly thinkMs: number;
  readonly warmUpMs: number;
  readonly calmMs: number;
  /** Seeds every choice of the clients. */
  readonly seed: number;
  /**
   * Where the clients are: each site has a probe of its own, the others are dealt out in turn. More than one needs as many switches, and
   * names the site (by its switch) in the history. Default: the first site alone.
   */
  readonly sites?: readonly SiteName[];
  /** `disjoint`: the clients of each site use keys of their own, so that what each side of a split brain acknowledged can be counted. Default: `shared`. */
  readonly keys?: "shared" | "disjoint";
  /** Size of every value that is written. Default 100. */
  readonly valueBytes?: number;
}

export interface Workload {
  /** Marks the phase in the history, stamped now. */
  phase(name: "calm" | "fault"): Promise<void>;
  /** Operations invoked and not yet ended right now. In `local` as last reported; exact in `sim`. */
  inFlightWrites(): number;
  /** Ends the load: clients finish or time out; then every key is read (role `readback`), and the history is complete. */
  finish(deadline: Micros): Promise<void>;
}

/** Where clients of a site reach the VM. */
export interface ClientAddress {
  readonly site: string;
  readonly address: string;
  readonly port: number;
}
