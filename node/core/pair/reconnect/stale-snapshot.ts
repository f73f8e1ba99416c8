/** Detects a disk that was restored from a snapshot or cloned. */
import { HISTORY_MAX, type Page } from "../../disk/page.ts";
import { type Generation, sameGeneration } from "../../identity.ts";

/**
 * D4: `seen` has fewer or different starts than `watcher` remembers. If `seen` has left the
 * remembered generation, it is the watcher that is stale. The watcher's own generation is used when
 * the peer was blank, or when the watcher is current and may remember a half-persisted pairing.
 */
export function isStaleSnapshot(watcher: Page, seen: Page): boolean {
  const memory = watcher.peer;
  if (memory === null || seen.right === "none") return false;
  const isAnnouncedInPast = memory.gen !== null && historyIndexOf(seen, memory.gen) !== null;
  const isWhole = watcher.copy === "in-sync" || watcher.copy === "ahead";
  if (isAnnouncedInPast || ((isWhole || memory.gen === null) && hasLeft(seen, watcher)))
    return false;
  const { starts, startId, lastStartId } = seen;
  const isOlder = starts <= memory.starts && startId !== memory.startId;
  const isClone = starts === memory.starts + 1 && lastStartId !== memory.startId;
  return isOlder || isClone;
}

/** Whether `other` has passed through a joint generation newer than that of `past`. */
export function hasLeft(other: Page, past: Page): boolean {
  const at = historyIndexOf(other, past.gen);
  return at !== null && other.history.slice(0, at).some(({ kind }) => kind === "joint");
}

/**
 * Position of the other copy's generation in this page's history. A ceded copy may hold a pairing
 * that its source never persisted; then its parent counts.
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
