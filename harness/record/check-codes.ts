/** The codes of check results. Code that depends on a result reads these, never its wording. */

/** Tells apart results with the same name and verdict. */
export const CHECK_CODES = [
  /** The check failed, and so passes, because the scenario expects that. */
  "violated-as-expected",
  /** `convergence`: the system recovered, but after the deadline. */
  "recovered-late",
  /** `invariants`: the invariant in `rule` did not hold. */
  "rule-broken",
  /** `invariants`: a process found one of its own invariants broken, and exited. */
  "process-aborted",
  /** `durability`: acknowledged writes are missing. */
  "writes-lost",
  /** `durability`: writes are missing, and one made after the faults did not appear either. */
  "writes-stalled",
  /** `durability`: the reads of some writes keep failing, while a newer write can be read. */
  "writes-destroyed",
  /** `durability`: the read could not show the missing writes, even if they are stored. */
  "writes-unreadable",
  /** The check passes, but only because the `@allow` lines of a request file accept some writes. */
  "allowed",
  /** `retries`: some writes are stored whole, but the application never acknowledges them. */
  "refused-for-good",
] as const;
export type CheckCode = (typeof CHECK_CODES)[number];
