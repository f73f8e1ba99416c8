/** The result of one prerequisite check, which `faultline doctor` prints as one line. */
export interface Finding {
  readonly name: string;
  /** `warn`: runs work, but their timings may be unreliable. */
  readonly state: "ok" | "warn" | "missing";
  readonly found: string;
  /** What to do; null: nothing. */
  readonly hint: string | null;
}
