/** The part of a run's record that the timeline is made from. */
import type { BedName } from "../../record/beds.ts";
import type { HistoryLine, Micros, Recovery, RunEvent } from "../../record/types.ts";
import type { Gap } from "../recovery/gaps.ts";
import type { Operation } from "../shared/operations.ts";

export interface TimedRecord {
  readonly plan: {
    readonly bed: BedName;
    readonly swarm: boolean;
    readonly topology: { readonly bootDelayMs: number; readonly linkDelayMs: number };
    readonly workload: { readonly spec: { readonly sites: readonly string[] } };
  };
  readonly setup: Readonly<Record<"failoverMs" | "failureTimeoutMs", number>> &
    Readonly<Record<"hostsVms" | "isEmulated", boolean>>;
  readonly lines: readonly HistoryLine[];
  readonly events: readonly RunEvent[];
  readonly eventsOfAllVms?: readonly RunEvent[];
  readonly injected: readonly TimedStep[];
  readonly convergedAt: Micros | null;
  readonly watchedTo: Micros | null;
  readonly isBeyondPromises: boolean;
  /** These three are absent for the checks that cover several VMs at once. */
  readonly operations?: readonly Operation[];
  readonly figures?: { readonly recovery: readonly Recovery[] };
  readonly calmGapMs?: number;
}

export interface TimedStep {
  /** Its fault or operator command. */
  readonly name: string;
  readonly target: string;
  readonly at: Micros;
  /** It is a fault, and its proof shows that it had no effect. */
  readonly isIdle: boolean;
  /** Only the end of the run heals it. */
  readonly isLasting: boolean;
  /** The site that it took away from its clients. */
  readonly takenSite: string | null;
}

/** A time in which a cause acted, including the failover that it may have led to. */
export interface Stretch extends Gap {
  /** The evidence, for a message. */
  readonly detail?: string;
  /** The part of that time which the cause took away, if not all. */
  readonly share?: number;
}
