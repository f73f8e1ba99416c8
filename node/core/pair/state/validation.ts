/**
 * The progress of the periodic health checks and of the scrub, which reads the disk in slices to
 * find corrupt blocks. This is plain data, which health/validation.ts and health/scrub.ts change.
 */

import type { ScrubSlice } from "../../disk/scrub.ts";
import type { Lba, Milliseconds } from "../../units.ts";
import type { ComponentHealth } from "../contract/health.ts";

/** Time between two rounds of checks. */
export const CHECK_EVERY: Milliseconds = 250;

export class ValidationState {
  /** Time since the last round. */
  waited: Milliseconds = 0;
  rounds = 0;
  /** The disk check in flight. */
  slice: ScrubSlice | null = null;
  /** Index into the configured volumes, and the next block there. */
  cursor: { readonly index: number; readonly lba: Lba } = { index: 0, lba: 0 };
  /** Blocks that the scrub's rate allows it to read. */
  credit = 0;
  /** The disk's latest commit when the previous check ended. */
  lastCommit = 0;
  /** Addresses that the scrub has yet to cover without its rate limit. */
  unverified = 0;
  /** On a resync source: the dirty blocks, and how long their number has not changed. */
  resyncProgress: { readonly blocksLeft: number; stalledFor: Milliseconds } | null = null;
  /** Rounds in a row in which each component had a problem. */
  readonly failing = new Map<string, number>();
  reported: readonly ComponentHealth[] = [];
  /** How the peer's settings differed at the last handshake. */
  settingsDiffer: string | null = null;
}
