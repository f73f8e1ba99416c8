/** The disaster recovery figures of a verdict. */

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
  /** The highest lag of each 250 ms. Percentiles cover the baseline, `max` the first epoch. */
  readonly lagMs: {
    readonly n: number;
    readonly p50: number | null;
    readonly p95: number | null;
    readonly max: number | null;
  };
}
