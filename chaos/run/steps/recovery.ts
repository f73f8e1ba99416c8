/**
 * Waits for recovery at the end of the fault phase, while the load continues. A system has
 * recovered when it is in the state that the plan requires and serves the probe steadily again
 * (harness/workload/probe/steadiness.ts).
 *
 * `budget: "inside"` means that the plan's faults are ones that the system promises to survive.
 */

import { pendingRetry } from "../../../harness/check/logs/announced-retry.ts";
import { eventsNamed } from "../../../harness/record/events.ts";
import type { Micros } from "../../../harness/record/types.ts";
import { TIMEOUT_MS } from "../../../harness/rig/connection.ts";
import type { Rig, Workload } from "../../../harness/rig/rig.ts";
import { systemOf } from "../../../harness/systems/registry.ts";
import { PROBES_AFTER_RELAPSE } from "../../../harness/workload/probe/steadiness.ts";
import type { Plan } from "../../plan/plan.ts";
import { describeHosts, waitForConvergence } from "./converge.ts";
import type { Injections } from "./injections.ts";
import { patienceUs } from "./spans.ts";

/** How long the measurement waits for a last reply, even after the deadline. */
const LAST_REPLY_WITHIN_US = 2_000_000;
/** Replies must continue for this long: a client that sends again has read the previous reply. */
const REPLYING_FOR_US = 20_000;
/** A recovery that misses its deadline is measured for this long, so the user can allow for it. */
const LATE_MAX_US = 20_000_000;

/** A restart may take this multiple of the first warm-up, since it also recovers the data. */
const RESTART_FACTOR = 1.5;

export interface RecoveryRun {
  readonly rig: Rig;
  readonly plan: Plan;
  readonly injections: Pick<Injections, "all" | "open">;
  /** Null if the run has no load. */
  readonly workload: Workload | null;
  readonly onProgress: (line: string, isLongWait?: boolean) => void;
}

/** The plan with its final deadline. A service that restarted may have to warm up again. */
export function withObservedDeadline(plan: Plan, rig: Rig): Plan {
  const hasRestarted = eventsNamed(rig.events(), "started").length > 0;
  if (plan.isDeadlineOpen !== true || !hasRestarted) return plan;
  const neededMs = 1_000 * Math.ceil((RESTART_FACTOR * (rig.firstWarmUpMs?.() ?? 0)) / 1_000);
  return neededMs > plan.deadlineMs ? { ...plan, deadlineMs: neededMs } : plan;
}

/** Reports `converged` or `not-converged`. False if the system is not in the plan's state. */
export async function awaitRecovery(run: RecoveryRun): Promise<boolean> {
  const { rig, plan, injections, workload, onProgress } = run;
  const settledAt = Math.max(rig.now(), ...injections.all.map(({ at }) => at));
  const repliesBefore = workload?.probeStatus?.()?.replies ?? 0;
  // A cluster that did not recover for the next step has had its deadline.
  const isDead = eventsNamed(rig.events(), "not-reached").some(
    ({ after }) => after === "recovered",
  );
  const deadline = settledAt + (isDead ? 0 : patienceUs(plan));
  if (plan.workload.spec.warmsEmulator === true) onProgress("waiting until the service is steady");
  let reached = await awaitUntil(run, settledAt, deadline);
  const extended = reached.isServed || isDead ? null : await deadlineAfterRetry(run, settledAt);
  if (extended !== null) reached = await awaitUntil(run, settledAt, extended);
  const { inStateAt, isServed } = reached;
  const late = isServed ? null : await awaitLateRecovery(run, settledAt);
  const found = { converge: plan.converge, hosts: describeHosts(rig) };
  if (late !== null) {
    rig.report("converged", { ...found, ...late });
    onProgress("recovered after the deadline");
    return true;
  }
  if (inStateAt === null) {
    rig.report("not-converged", found);
    const isStopped = rig.events().some(({ source }) => source === "invariant");
    onProgress(
      isStopped ? "a violation stopped the simulation" : "the cluster did not converge in time",
    );
    return false;
  }
  // The check `recovery` reports a service without any reply. A fault that is still in force may
  // rightly leave the service worse than before.
  const hasReplied = (workload?.probeStatus?.()?.replies ?? 0) > repliesBefore;
  const isUnsteady = !isServed && hasReplied && injections.open().length === 0;
  rig.report("converged", {
    ...found,
    convergedAtUs: inStateAt,
    ...(isUnsteady && { isUnsteady }),
  });
  onProgress(isServed ? "converged" : "the service was not steady in time");
  return true;
}

async function awaitUntil(
  run: RecoveryRun,
  settledAt: Micros,
  deadline: Micros,
): Promise<{ readonly inStateAt: Micros | null; readonly isServed: boolean }> {
  const inStateAt = await waitForConvergence(run.rig, run.plan, deadline);
  const isServed =
    inStateAt !== null && (await awaitService(run, { settledAt, inStateAt, deadline }));
  return { inStateAt, isServed };
}

/**
 * A service cannot notice the heal before its next attempt. If its log says when that is, and the
 * user has set no deadline, the deadline counts from then. Null if that gains no time.
 */
async function deadlineAfterRetry(
  { rig, plan, injections, onProgress }: RecoveryRun,
  settledAt: Micros,
): Promise<Micros | null> {
  if (plan.isDeadlineOpen !== true || rig.readLogs === undefined) return null;
  const from = injections.all[0]?.at ?? settledAt;
  const retry = pendingRetry(await rig.readLogs(), { from, to: settledAt });
  const deadline = (retry?.dueAtUs ?? 0) + patienceUs(plan);
  if (retry === undefined || deadline <= rig.now()) return null;
  rig.report("retry-announced", retry);
  const seconds = Math.ceil((deadline - rig.now()) / 1e6);
  onProgress(`waiting up to ${seconds} s more for a retry that ${retry.process} has logged`, true);
  return deadline;
}

/** Every probe that was sent before `settledAt` has ended, and the service is steady. */
export function isSteadyAfter(workload: Workload | null, settledAt: Micros): boolean {
  const status = workload?.probeStatus?.() ?? null;
  return status === null || (status.isSteady && status.settledTo >= settledAt);
}

/**
 * The deadline applies to the first reply of the steady period, and leaves out the time that the
 * probe's own backlog may have cost. True also where the plan requires no service.
 */
async function awaitService(
  { rig, plan, workload }: RecoveryRun,
  times: Readonly<Record<"settledAt" | "inStateAt" | "deadline", Micros>>,
): Promise<boolean> {
  if (workload === null) return true;
  // On a busy machine, a scheduling stall at the end would look like a service that never returned.
  const isReplying = (): boolean =>
    rig.hasRepliedSince?.(times.inStateAt + REPLYING_FOR_US) ?? true;
  const lastReplyBy = rig.now() + LAST_REPLY_WITHIN_US;
  if (plan.budget !== "inside" || plan.converge === "safety-only") {
    await rig.waitFor(isReplying, lastReplyBy);
    return true;
  }
  const isBack = (): boolean => isReplying() && isSteadyAfter(workload, times.settledAt);
  const deadline = Math.max(times.deadline, lastReplyBy);
  if (await rig.waitFor(isBack, deadline)) return true;
  const status = workload.probeStatus?.() ?? null;
  if (status === null) return false;
  const { periodUs, backlogUs } = status;
  const dueAt = deadline + backlogUs;
  if (!(await rig.waitFor(isBack, deadline + steadyWithinUs(plan, workload)))) return false;
  return (workload.probeStatus?.()?.servedSince ?? 0) <= dueAt + periodUs;
}

/** How long a service that is back may need to work off the probe's backlog and prove steady. */
export function steadyWithinUs({ workload: load }: Plan, workload: Workload): Micros {
  const { periodUs = 0, backlogUs = 0 } = workload.probeStatus?.() ?? {};
  const timeoutUs = 1_000 * (load.probeTimeoutMs ?? load.spec.timeoutMs ?? TIMEOUT_MS);
  return backlogUs + PROBES_AFTER_RELAPSE * periodUs + timeoutUs;
}

/** Null if the system still does not recover, or has no deadline of its own to adjust. */
async function awaitLateRecovery(
  { rig, plan, workload }: RecoveryRun,
  settledAt: Micros,
): Promise<{ readonly convergedAtUs: Micros; readonly lateAfterMs: number } | null> {
  if (systemOf(plan.topology).timing.recoverMs === undefined || plan.budget !== "inside")
    return null;
  const missedAt = rig.now();
  const isBack = (): boolean =>
    (rig.hasRepliedSince?.(missedAt) ?? true) &&
    isSteadyAfter(workload, settledAt) &&
    (plan.converge === "service" || rig.isRedundant());
  if (!(await rig.waitFor(isBack, missedAt + LATE_MAX_US))) return null;
  const lateAfterMs = Math.round((rig.now() - settledAt) / 1_000);
  const convergedAtUs = await waitForConvergence(rig, plan, rig.now());
  return convergedAtUs === null ? null : { convergedAtUs, lateAfterMs };
}
