/** Chooses the copy to keep when two in-sync copies differ and no VM runs (P19). */

import type { HelloView } from "../contract/frames.ts";

/**
 * Undamaged in-sync copies both hold every acknowledged write, so either would do. The order only
 * serves to avoid a damaged one, strongest evidence first. Returns null if there is none.
 */
export function sourceOf(
  low: HelloView,
  high: HelloView,
  elected: HelloView | null,
): HelloView | null {
  const lesser = (measure: (view: HelloView) => number): HelloView | null => {
    const difference = measure(low) - measure(high);
    if (difference === 0) return null;
    return difference < 0 ? low : high;
  };
  const running = neverRestarted(low, high);
  return (
    lesser(({ filled }) => (filled === 0 ? 1 : 0)) ??
    lesser(({ rotten }) => Math.min(rotten.length, 1)) ??
    lesser(({ torn }) => torn) ??
    // Moving the election takes time, so a mere restart of the elected host does not.
    (elected === null || elected === running ? running : null) ??
    lesser(({ filled }) => -filled) ??
    elected ??
    newer(low, high)
  );
}

/**
 * After a restart the standby may lack even acknowledged writes, for example if its disk was
 * restored. Those are not resent, and can hide in extents whose intent bit is set.
 */
export function hasRestarted(runner: HelloView, standby: HelloView): boolean {
  const memory = runner.page.peer;
  return memory !== null && memory.startId !== standby.page.startId;
}

/**
 * The only host that has not restarted since the last session. The other may have lost flushed data
 * with its power, and its corrupt blocks look like torn writes.
 */
export function neverRestarted(low: HelloView, high: HelloView): HelloView | null {
  // Recorded at the first restart during a mismatch halt.
  const worn = low.page.hold?.worn ?? high.page.hold?.worn;
  if (worn !== undefined) return worn === low.host ? high : low;
  const isLowAnew = hasRestarted(high, low);
  if (isLowAnew === hasRestarted(low, high)) return null;
  return isLowAnew ? high : low;
}

/** The copy of the newer boot, or with more of its writes; null: they cannot be told apart. */
function newer(low: HelloView, high: HelloView): HelloView | null {
  const [lowN, highN] = [low.page.vmBoot?.n ?? 0, high.page.vmBoot?.n ?? 0];
  if (lowN !== highN) return lowN > highN ? low : high;
  if (low.applied === high.applied) return null;
  return low.applied > high.applied ? low : high;
}
