/** One line of `faultline doctor`. */
export interface Finding {
  readonly name: string;
  /** `warn`: runs work, but their timings may be unreliable. */
  readonly state: "ok" | "warn" | "missing";
  readonly found: string;
  /** What to do; null: nothing. */
  readonly hint: string | null;
}
