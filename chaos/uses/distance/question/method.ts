/** What to measure at each point of a sweep. A point is one distance at one protection level. */

import type { LinkDelay } from "../../../../harness/rig/bed.ts";
import type { Objective } from "../../../../reports/limits/objective.ts";
import type { Basis, Measurement } from "../../../../reports/limits/sweep.ts";
import type { AskedLoad } from "../load/load.ts";
import type { Flushes } from "./flush/flush.ts";

/**
 * A trial is an extra measurement for a point, on a cluster of its own. It times a resync to
 * extrapolate to `dataBytes`, replays link outages, or only counts the bytes that the load sends.
 */
export type Trial = ResyncTrial | { readonly outages: Outages } | { readonly isCountOnly: true };

export interface ResyncTrial {
  readonly dataBytes: number;
  /** Copies this many times as much as usual, to check the extrapolation. */
  readonly scale?: number;
}

export interface Outages {
  /** Longest first. */
  readonly lengthsMs: readonly number[];
  /** The cluster's failure timeout. */
  readonly timeoutMs: number;
}

/** What to measure. It is plain data, because it may be sent to a worker in a container. */
export interface Method extends AskedLoad {
  /** Jitter, loss and bandwidth limit between the sites. */
  readonly impairment: LinkDelay | null;
  /** Latency samples to take of each kind: writes, reads and requests. */
  readonly samples: number;
  /** Takes fewer samples where the objectives do not need them. */
  readonly isAdaptive?: boolean;
  /** The user asked about this one distance, so sampling goes on while it can change the answer. */
  readonly isAsked?: boolean;
  readonly objectives?: readonly Objective[];
  /** Without one, the point has only the bed's own latencies. */
  readonly basis?: Basis | undefined;
  /** The round trips, if another point of this level has counted them. */
  readonly counts?: Measurement["counts"];
  /** Also counts a workload's round trips from the standby's site. */
  readonly countsFromOtherSite?: boolean;
  readonly flush?: Flushes | undefined;
  /** Counts the bytes between the sites, even if that takes another proxy. */
  readonly isCounted?: boolean;
  /** Takes the place of the usual experiment. */
  readonly trial?: Trial;
  /** The deadline, as a `Date.now()` value. The point then ends with the samples that it has. */
  readonly endsAt?: number | undefined;
  /** Leaves out the throughput and the site loss. */
  readonly isLatencyOnly?: boolean;
}
