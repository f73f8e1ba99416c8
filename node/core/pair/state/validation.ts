/** Progress of the periodic component checks and of the scrub. Written in health/. */

import type { ScrubSlice } from "../../disk/scrub.ts";
import type { Lba, Milliseconds } from "../../units.ts";
import type { ComponentHealth } from "../contract/health.ts";

/** Time between two rounds of checks. */
export const CHECK_EVERY: Milliseconds = 250;

export interface ValidationState {
  /** Counted time since the last round. */
  waited: Milliseconds;
  rounds: number;
  /** The disk check in flight. */
  slice: ScrubSlice | null;
  /** Index into the configured volumes, and the next block there. */
  cursor: { readonly index: number; readonly lba: Lba };
  /** Blocks that the scrub's rate allows it to read. */
  credit: number;
  /** Rounds in a row in which each component had a problem. */
  readonly failing: Map<string, number>;
  reported: readonly ComponentHealth[];
  /** How the peer's settings differed at the last handshake. */
  settingsDiffer: string | null;
}

export function newValidation(): ValidationState {
  return {
    waited: 0,
    rounds: 0,
    slice: null,
    cursor: { index: 0, lba: 0 },
    credit: 0,
    failing: new Map(),
    reported: [],
    settingsDiffer: null,
  };
}
