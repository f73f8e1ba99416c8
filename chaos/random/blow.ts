/** A step without its time. The plan's schema completes and validates it. */
export type DrawnStep = Readonly<Record<string, unknown>>;

/** A burst of steps, each `afterMs` after the previous one. */
export interface Blow {
  readonly steps: readonly {
    readonly afterMs: number;
    readonly step: DrawnStep;
    /** An event to wait for instead of a fixed time. */
    readonly when?: DrawnStep;
  }[];
}
