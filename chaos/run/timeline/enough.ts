/** Ends a phase early once it has its evidence: enough replies to every probe. */
import type { Workload } from "../../../harness/rig/rig.ts";
import type { Plan } from "../../plan/plan.ts";
import type { Injections } from "./injections.ts";

/** Becomes true after `replies` more replies. It never does without a number or a count. */
export function afterReplies(workload: Workload | null, replies?: number): () => boolean {
  const from = workload?.probeReplies?.();
  if (from === undefined || replies === undefined) return () => false;
  return () => (workload?.probeReplies?.() ?? from) >= from + replies;
}

/**
 * The replies that prove a restored service, or undefined if the whole time is needed. That is so
 * while a fault other than a dead process is active, since it may take effect late, and for a limit
 * on availability, which is a share of that time.
 */
export function repliesAfterService(
  { workload, gates, expect }: Pick<Plan, "workload" | "gates" | "expect">,
  injections: Pick<Injections, "open">,
): number | undefined {
  const limits = [gates, expect, ...Object.values(expect.vms ?? {})];
  const isShareLimited = limits.some((it) => it?.minAvailability !== undefined);
  const mayActLate = injections.open().some(({ active }) => active.leavesDown === undefined);
  return isShareLimited || mayActLate ? undefined : workload.enough?.afterService;
}
