/**
 * The types of disaster recovery (DR) in a verdict and in a cluster's status. A recovery site keeps
 * an asynchronous copy of the VM's disk. A promotion makes a site active and starts a new epoch.
 */

/** The process name of the recovery site's host. */
export const RECOVERY_HOST = "dr";
/** Its events have their own source, because it is not a host of the pair. */
export const RECOVERY_SOURCE = `site ${RECOVERY_HOST}`;

export interface Promotion {
  readonly epoch: number;
  /** The site that became active: `primary` or `recovery`. */
  readonly site: string;
  readonly isForced: boolean;
  /** Acknowledged writes that the promoted copy provably lacks. */
  readonly rpoWrites: number;
  /** From the last acknowledged write that it holds to the last one that it lacks. */
  readonly rpoMs: number;
  /** From the command to the new site's first reply. Null: none was seen. */
  readonly firstAnswerMs: number | null;
}

export interface DrFigures {
  readonly promotions: readonly Promotion[];
  /** When the alert `dr-copy-stale` was first raised. Absent if it was not. */
  readonly staleAtMs?: number;
  /** The highest lag of each 250 ms. Percentiles cover the baseline, `max` the faults too. */
  readonly lagMs: {
    readonly n: number;
    readonly p50: number | null;
    readonly p95: number | null;
    readonly max: number | null;
  };
}

export type DrSiteName = "primary" | "recovery";

export interface DrStatus {
  /** The latest promotion. It starts at 1. */
  readonly epoch: number;
  /** The site and host that run the guest. Null: none does. */
  readonly active: { readonly site: DrSiteName; readonly host: string } | null;
  /** `active`, `released`, `replica`, `down`, or `stale` for a replaced site that still runs. */
  readonly sites: Readonly<Record<DrSiteName, string>>;
  /** `streaming`, `catching-up` or `disconnected`. */
  readonly link: string;
  /** Age of the oldest write that the replica has not confirmed. Null: no report in this epoch. */
  readonly lagMs: number | null;
  /** Nothing was confirmed since the cluster started on its stored disks, so the lag may be higher. */
  readonly isLagLowerBound?: true;
  /** Files with the unshipped writes of a replaced site. */
  readonly saved: readonly string[];
}

/** One site runs the guest, and the other is following its writes. */
export function isReplicating({ active, sites, link }: DrStatus): boolean {
  return active !== null && link === "streaming" && Object.values(sites).includes("replica");
}
