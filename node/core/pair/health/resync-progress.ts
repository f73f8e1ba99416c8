/**
 * Detects a resync that makes no progress. On the host that sends the blocks, each round of health
 * checks calls `watchResync`, and the `redundancy` component reports what `whyResyncStalls`
 * returns. Progress is measured by the dirty map, which lists the blocks that the peer lacks.
 */

import { BLOCK_SIZE, type Milliseconds } from "../../units.ts";
import { counted } from "../../wording.ts";
import { COPY_MAX } from "../contract/frames.ts";
import type { HostState } from "../state/host-state.ts";
import { CHECK_EVERY } from "../state/validation.ts";

/** Several times as long as a slow disk or link may delay a copy before the session ends. */
const STALLED_AFTER: Milliseconds = 10_000;

/** While blocks are copied, writes to clean blocks are mirrored, so the dirty map only shrinks. */
export function watchResync({ session, dirty, validation }: HostState): void {
  const resync = session.kind === "open" ? session.resync : null;
  const last = validation.resyncProgress;
  if (resync?.side !== "source" || resync.phase !== "copying" || dirty.isEmpty)
    validation.resyncProgress = null;
  else if (last === null || dirty.count !== last.blocksLeft)
    validation.resyncProgress = { blocksLeft: dirty.count, stalledFor: 0 };
  else last.stalledFor += CHECK_EVERY;
}

/** Null unless this host is the source of a stalled resync. */
export function whyResyncStalls({ validation, policy, corrupt, config }: HostState): string | null {
  const progress = validation.resyncProgress;
  // A rate limit spaces the batches of copies. One kB/s is one byte per millisecond.
  const batchInterval = policy.resyncKBps > 0 ? (COPY_MAX * BLOCK_SIZE) / policy.resyncKBps : 0;
  if (progress === null || progress.stalledFor < STALLED_AFTER + batchInterval) return null;
  const left = counted(progress.blocksLeft, "block");
  const cause =
    corrupt.count > 0 ? `; this disk has ${counted(corrupt.count, "corrupt block")}` : "";
  return `the resync of host ${config.peer} makes no progress, with ${left} left${cause}`;
}
