/**
 * Writes a native guest's old data back, as Linux does by default. The kernel under the cluster may
 * have been set to wait much longer.
 */
import type { GuestCache } from "../../../harness/rig/system.ts";

/** The default of `vm.dirty_expire_centisecs`. */
const EVERY_MS = 30_000;

/** Returns a function that stops it. */
export function keepWritingBack(cache: Pick<GuestCache, "writeBack"> | undefined): () => void {
  if (cache === undefined) return () => undefined;
  const timer = setInterval(() => void cache.writeBack(EVERY_MS), EVERY_MS).unref();
  return () => clearInterval(timer);
}
