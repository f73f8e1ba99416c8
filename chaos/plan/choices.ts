/**
 * Scenario values that the command line also offers. They are separate from the schemas so that
 * `--help` need not load those.
 */

export { BEDS, type BedName } from "../../harness/record/beds.ts";

/** How many quorum services and switches a cluster has. Each site has one switch. */
export const QUORUMS = ["one", "two", "none"] as const;
export const SWITCHES = ["one", "two"] as const;

/** The reference volume (64 MiB), in 4 KiB blocks. */
export const VOLUME_BLOCKS = 16_384;

/** At Level 3: what a reply waits for, and what happens if the two copies of the VM differ. */
export const RELEASES = ["received", "compared"] as const;
export const MISMATCHES = ["keep-active", "stop"] as const;

/** Longest round trip between any two sites, above that of any terrestrial route. */
export const RTT_MAX_MS = 500;
