/**
 * Detects a disk that was restored from a snapshot or cloned. Such a disk looks consistent but
 * lacks acknowledged writes.
 *
 * Each host counts its starts in its persisted metadata (its page), and remembers its peer's count.
 * Each page also lists its past generations, like DRBD's history UUIDs. reconnect.ts compares those
 * records. Rule numbers refer to docs/internals/protocol.
 */

import { HISTORY_MAX, type Page } from "../../disk/page.ts";
import { type Generation, sameGeneration } from "../../identity.ts";

/**
 * Whether `peer` has fewer or different starts than `observer` remembers (reconnect case D4).
 *
 * If the peer has moved past the generation that the observer remembers, it is the observer that is
 * stale. In two cases the observer's own generation decides that instead: the peer was blank then,
 * or the observer is current and may remember a generation that only one host persisted.
 */
export function isStaleSnapshot(observer: Page, peer: Page): boolean {
  const remembered = observer.peer;
  if (remembered === null || peer.right === "none") return false;
  const hasPeerMovedOn = remembered.gen !== null && historyIndexOf(peer, remembered.gen) !== null;
  const isObserverCurrent = observer.copy === "in-sync" || observer.copy === "ahead";
  if (
    hasPeerMovedOn ||
    ((isObserverCurrent || remembered.gen === null) && hasSuperseded(peer, observer))
  )
    return false;
  const { starts, startId, lastStartId } = peer;
  const isOlder = starts <= remembered.starts && startId !== remembered.startId;
  const isClone = starts === remembered.starts + 1 && lastStartId !== remembered.startId;
  return isOlder || isClone;
}

/** Whether both hosts have shared a newer generation than that of `past`, according to `other`. */
export function hasSuperseded(other: Page, past: Page): boolean {
  const at = historyIndexOf(other, past.gen);
  return at !== null && other.history.slice(0, at).some(({ kind }) => kind === "joint");
}

/**
 * Position of the other copy's generation in this page's history. A former resync target (`ceded`)
 * may hold a generation that its source never persisted; then its parent counts.
 */
export function historyIndexOfCopy(page: Page, { gen, parent, right }: Page): number | null {
  return historyIndexOf(page, gen) ?? (right === "ceded" ? historyIndexOf(page, parent) : null);
}

/**
 * Position of `gen` in the history, newest first, or null. A generation older than a full history
 * counts as just past its end.
 */
export function historyIndexOf({ history }: Page, gen: Generation | null): number | null {
  const at = history.findIndex((left) => sameGeneration(left, gen));
  if (at !== -1) return at;
  const oldest = history[HISTORY_MAX - 1];
  return oldest !== undefined && gen !== null && gen.n < oldest.n ? HISTORY_MAX : null;
}
