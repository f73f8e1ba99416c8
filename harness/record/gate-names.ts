/** The gates: limits on a run's figures (docs/reference/results.md). */

export const GATE_NAMES = [
  "maxDowntimeMs",
  "maxRedundancyMs",
  "minAvailability",
  "maxWriteLatencyMs",
  "maxLostWrites",
  "maxRpoMs",
  "maxDivergenceBlocks",
] as const;
export type GateName = (typeof GATE_NAMES)[number];

/** Limits on a run's figures. `minAvailability` is a share from 0 to 1. */
export type Gates = { readonly [Name in GateName]?: number };
