/** Ends the warm-up or the baseline once it has its evidence: enough replies to every probe. */
import type { Workload } from "../../../harness/rig/rig.ts";

/** Becomes true after `replies` more replies. It never does without a number or a count. */
export function afterReplies(workload: Workload, replies?: number): () => boolean {
  const from = workload.probeReplies?.();
  if (from === undefined || replies === undefined) return () => false;
  return () => (workload.probeReplies?.() ?? from) >= from + replies;
}
