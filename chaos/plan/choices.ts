/**
 * Scenario values that the command line also offers. They are separate from the schemas so that
 * `--help` need not load those.
 */

export { BEDS, type BedName } from "../../harness/record/beds.ts";

/** Quorum services, and sites' switches. */
export const QUORUMS = ["one", "two", "none"] as const;
export const SWITCHES = ["one", "two"] as const;

/** The reference volume (64 MiB), in 4 KiB blocks. */
export const VOLUME_BLOCKS = 16_384;

/** What an output waits for at Level 3, and what follows when the machines differ. */
export const RELEASES = ["received", "compared"] as const;
export const MISMATCHES = ["keep-active", "stop"] as const;

/** Longest round trip between any two sites, above that of any terrestrial route. */
export const RTT_MAX_MS = 500;
