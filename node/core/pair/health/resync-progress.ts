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
export function watchResync(host: HostState): void {
  const { session, dirty, validation } = host;
  const resync = session.kind === "open" ? session.resync : null;
  const last = validation.resyncProgress;
  const isCopying = resync?.side === "source" && resync.phase === "copying" && !dirty.isEmpty;
  const blocksLeft = isCopying ? dirty.count : host.corrupt.count;
  if (!isCopying && !isWaitingForRepair(host)) validation.resyncProgress = null;
  else if (last === null || blocksLeft !== last.blocksLeft)
    validation.resyncProgress = { blocksLeft, stalledFor: 0 };
  else last.stalledFor += CHECK_EVERY;
}

function isWaitingForRepair({ session, corrupt }: HostState): boolean {
  const resync = session.kind === "open" ? session.resync : null;
  return resync?.side === "source" && resync.phase === "unready" && corrupt.count > 0;
}

/** Null unless this host is the source of a stalled resync. */
export function whyResyncStalls(host: HostState): string | null {
  const { validation, policy, corrupt, config } = host;
  const progress = validation.resyncProgress;
  // A rate limit spaces the batches of copies. One kB/s is one byte per millisecond.
  const batchInterval = policy.resyncKBps > 0 ? (COPY_MAX * BLOCK_SIZE) / policy.resyncKBps : 0;
  if (progress === null || progress.stalledFor < STALLED_AFTER + batchInterval) return null;
  if (isWaitingForRepair(host))
    return `the resync of host ${config.peer} does not begin, so its older copy stays whole: this disk has ${counted(corrupt.count, "corrupt block")}`;
  const left = counted(progress.blocksLeft, "block");
  const cause =
    corrupt.count > 0 ? `; this disk has ${counted(corrupt.count, "corrupt block")}` : "";
  return `the resync of host ${config.peer} makes no progress, with ${left} left${cause}`;
}
