/** A recovery that misses its deadline is still measured, so that the user can allow for it. */
import type { Micros } from "../../../harness/record/types.ts";
import type { Rig } from "../../../harness/rig/rig.ts";
import { systemOf } from "../../../harness/systems/registry.ts";
import type { Plan } from "../../plan/plan.ts";
import { waitForConvergence } from "./converge.ts";

const LATE_MAX_US = 20_000_000;

/**
 * Call it after the wait for convergence and for a reply.
 * @returns null if the system recovered in time, or still does not
 */
export async function awaitLateRecovery(
  rig: Rig,
  plan: Plan,
  { convergedAt, last }: { readonly convergedAt: Micros | null; readonly last: Micros },
): Promise<{ readonly convergedAtUs: Micros; readonly lateAfterMs: number } | null> {
  const hasReplied = (since: Micros): boolean => rig.hasRepliedSince?.(since) ?? true;
  if (systemOf(plan.topology).recoverMs === undefined || plan.budget !== "inside") return null;
  if (convergedAt !== null && hasReplied(convergedAt)) return null;
  const missedAt = rig.now();
  const isBack = (): boolean =>
    hasReplied(missedAt) && (plan.converge === "service" || rig.isRedundant());
  if (!(await rig.waitFor(isBack, missedAt + LATE_MAX_US))) return null;
  const lateAfterMs = Math.round((rig.now() - last) / 1_000);
  const convergedAtUs = await waitForConvergence(rig, plan, rig.now());
  return convergedAtUs === null ? null : { convergedAtUs, lateAfterMs };
}
