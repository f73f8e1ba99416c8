/** The types that the generators of random plans return. plan.ts puts them on a timeline. */

/**
 * A randomly chosen fault or operator command, without its time. The plan's schema completes and
 * validates it.
 */
export type DrawnStep = Readonly<Record<string, unknown>>;

/** Steps that belong together, each `afterMs` after the previous one. */
export interface Episode {
  readonly steps: readonly {
    readonly afterMs: number;
    readonly step: DrawnStep;
    /** An event to wait for instead of a fixed time. */
    readonly when?: DrawnStep;
  }[];
}
