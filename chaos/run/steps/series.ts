/**
 * The waits around each fault of a series of failovers (chaos/plan/failovers.ts). They wait for
 * states and replies, because each fixed time would be paid once for every failover.
 *
 * The crowd is a few more clients, which write only just before a fault
 * (harness/workload/probe/crowd.ts).
 */
import type { Micros } from "../../../harness/record/types.ts";
import type { CrowdState } from "../../../harness/rig/client.ts";
import type { Rig, Workload } from "../../../harness/rig/rig.ts";
import { forkRandom } from "../../../harness/workload/random/forked-random.ts";
import type { Plan } from "../../plan/plan.ts";
import { isServed } from "./converge.ts";
import type { Injection, Injections } from "./injections.ts";
import { isSteadyAfter, steadyWithinUs, withObservedDeadline } from "./recovery.ts";
import { patienceUs, unnoticedUs } from "./spans.ts";

const SHARES = 1_000;

export interface SeriesRun {
  readonly rig: Rig;
  readonly plan: Plan;
  readonly injections: Injections;
  readonly workload: Workload;
}

/**
 * Ends the last fault once the service has survived it, and waits until the system is redundant and
 * serves steadily. False if either misses the plan's deadline.
 */
export async function awaitRepair(run: SeriesRun): Promise<boolean> {
  const { rig, plan, injections, workload } = run;
  await injections.untilHealed();
  const last = injections.all.at(-1);
  if (last !== undefined && !last.isHealed && !(await awaitSurvival(last, run))) return false;
  if (last !== undefined) await injections.restore(last);
  const healedAt = rig.now();
  const deadline = deadlineOf(run);
  // Until then the hosts may still report their state from before the heal.
  await injections.until(healedAt + unnoticedUs(plan.topology));
  const isRedundant = (): boolean => rig.isRedundant() && isServed(rig);
  if (!(await injections.waitFor(isRedundant, deadline))) return false;
  const isBack = (): boolean => isRedundant() && isSteadyAfter(workload, healedAt);
  return (
    (await injections.waitFor(isBack, deadline)) ||
    injections.waitFor(isBack, deadline + steadyWithinUs(plan, workload))
  );
}

/** True once the fault has taken effect, and a write was acknowledged with the fault in force. */
async function awaitSurvival({ active, at }: Injection, run: SeriesRun): Promise<boolean> {
  const { rig, plan, injections, workload } = run;
  const deadline = deadlineOf(run);
  // The check `faults` reports a fault that never takes effect.
  await injections.waitFor(() => active.isSettled?.() ?? true, deadline);
  await injections.until(at + unnoticedUs(plan.topology));
  // Outside the fault budget, the service may need the heal.
  if (plan.budget !== "inside" || active.isOneShot === true) return true;
  const replies = (): number | undefined => workload.probeStatus?.()?.replies;
  const before = replies();
  const hasReplied = (): boolean => before === undefined || replies() !== before;
  return injections.waitFor(() => isServed(rig) && hasReplied(), Math.max(deadline, rig.now()));
}

/**
 * Returns at a random instant at which the crowd is writing and the system is redundant. The caller
 * stops the crowd after the fault. False if the system lost its redundancy and did not regain it.
 */
export async function awaitInstant(run: SeriesRun, stepNumber: number): Promise<boolean> {
  const { rig, plan, injections, workload } = run;
  const deadline = deadlineOf(run);
  const share = forkRandom(plan.seed, `instant of step ${stepNumber}`).below(SHARES) / SHARES;
  for (;;) {
    const began = rig.now();
    await setCrowd(run, "full");
    // The crowd became full with a reply. The fault must not always follow one.
    await injections.until(rig.now() + Math.round(share * (rig.now() - began)));
    if (rig.isRedundant()) return true;
    workload.crowd?.(false);
    if (rig.now() >= deadline || !(await awaitRepair(run))) return false;
  }
}

/**
 * Lets the crowd write once in the baseline. The waits that it causes before each fault then count
 * as the system's usual ones, and not as downtime.
 */
export async function rehearseCrowd(run: SeriesRun): Promise<void> {
  const { rig, injections, workload } = run;
  await setCrowd(run, "full");
  await setCrowd(run, "off");
  const endedAt = rig.now();
  await injections.waitFor(() => isSteadyAfter(workload, endedAt), deadlineOf(run));
}

async function setCrowd(run: SeriesRun, wanted: Exclude<CrowdState, "changing">): Promise<void> {
  const { injections, workload } = run;
  workload.crowd?.(wanted === "full");
  const isReached = (): boolean => (workload.probeStatus?.()?.crowd ?? wanted) === wanted;
  await injections.waitFor(isReached, deadlineOf(run));
}

export function deadlineOf({ rig, plan }: SeriesRun): Micros {
  return rig.now() + patienceUs(withObservedDeadline(plan, rig));
}
