/**
 * Warms the system up and measures its baseline. Without a healthy baseline, an outage after a
 * fault would say nothing about that fault, so the baseline is repeated until it is healthy.
 *
 * `calm` is the baseline phase's name in plans and histories.
 */

import { hasQueueChanged } from "../../../harness/check/clients/queueing.ts";
import { RATE_LIMIT_ADVICE } from "../../../harness/check/clients/rate-limit.ts";
import { WRITE_BACK_MS } from "../../../harness/check/requests/allowances.ts";
import type { Micros } from "../../../harness/record/types.ts";
import type { ProbeStatus } from "../../../harness/rig/client.ts";
import type { Rig, Workload } from "../../../harness/rig/rig.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { FAILED_SHARE_MAX } from "../../../harness/workload/probe/steadiness.ts";
import { readyMsOf } from "../../../harness/workload/readiness.ts";
import { traitsOf } from "../../../harness/workload/traits.ts";
import type { Plan } from "../../plan/plan.ts";

/**
 * The end of a warm-up can spoil one baseline. A second `partial` or `limited` one in a row means
 * that the probe's rate is too high.
 */
const PARTIAL_BASELINES_MAX = 2;

export interface BaselineRun {
  readonly rig: Pick<Rig, "now" | "waitFor" | "report">;
  readonly load: Pick<Plan["workload"], "spec" | "enough" | "choosesRate">;
  readonly workload: Workload;
  readonly onProgress: (line: string) => void;
  /** Writes the guest's unsynced data back, first when the service has begun to reply. */
  readonly writeBack?: (() => Promise<void>) | undefined;
  /** Runs at the end of the baseline that was healthy. */
  readonly lastly?: (() => Promise<void>) | undefined;
}

/**
 * `partial`: some probes were served, but others failed or a queue grew or drained.
 * `limited`: most of its failures were due to the application's rate limit.
 * `cold`: no probe was served, or the baseline began before the first reply.
 */
type Health = "healthy" | "partial" | "limited" | "cold";

/**
 * Returns at the start of the fault phase.
 * @throws HarnessError WORKLOAD_FAILED if no baseline was healthy in time
 */
export async function takeBaseline(run: BaselineRun, startedAt: Micros): Promise<void> {
  const { rig, load, workload, onProgress } = run;
  const { spec, enough } = load;
  const withinMs = workload.warmUpWithinMs ?? readyMsOf(spec);
  const { burst } = spec;
  if (burst !== undefined) {
    const isWarm = (): boolean => (workload.probeReplies?.() ?? 0) >= burst.writes;
    await rig.waitFor(isWarm, rig.now() + 1_000 * burst.withinMs);
  }
  await runFor(run, spec.warmUpMs, enough?.warmUp);
  // The wait for the first reply has used some of the time, but one baseline always fits.
  const deadline = Math.max(
    startedAt + 1_000 * (withinMs + spec.warmUpMs + spec.calmMs),
    rig.now() + 1_000 * (spec.calmMs + Math.min(withinMs, readyMsOf(spec))),
  );
  let partialBaselines = 0;
  let measuredAt: Micros | null = null;
  let health = await measure(run, deadline);
  if (health !== "healthy")
    onProgress(`warming up for up to ${withinMs / 1_000} s, until the service is steady`);
  for (; health !== "healthy"; health = await measure(run, deadline)) {
    // A violated invariant stops the simulator's clock. The verdict reports it.
    if (rig.now() === measuredAt) break;
    measuredAt = rig.now();
    if (rig.now() >= deadline) throw await noBaseline(run, health, withinMs);
    partialBaselines = health === "cold" ? 0 : partialBaselines + 1;
    const isLasting = partialBaselines >= PARTIAL_BASELINES_MAX;
    if (!isLasting && health !== "limited") continue;
    if (slowDown(run)) partialBaselines = 0;
    else if (isLasting && health === "limited") throw await noBaseline(run, health, withinMs);
  }
  await outlastAllowedLoss(run);
  await run.lastly?.();
  await workload.phase("fault");
}

/** If the file allows the loss of young writes, some must be older than that at the first fault. */
async function outlastAllowedLoss(run: BaselineRun): Promise<void> {
  const { rig, load, onProgress } = run;
  const lossMs = traitsOf(load.spec.workload).requests?.allowedLossMs();
  if (lossMs === undefined) return;
  onProgress(`waiting ${lossMs / 1_000} s, so that some writes are older than @allow loss accepts`);
  const until = rig.now() + 1_000 * lossMs;
  // By default Linux persists writes of that age, but this machine may be set to wait much longer.
  if (lossMs >= WRITE_BACK_MS) {
    // As in any run, a baseline's worth of writes stays at risk.
    await rig.waitFor(() => false, until - 1_000 * load.spec.calmMs);
    await run.writeBack?.();
  }
  await rig.waitFor(() => false, until);
}

/** False if the user has set the rate, or it is the lowest. */
function slowDown({ load, workload }: BaselineRun): boolean {
  const periodUs = workload.probeStatus?.()?.periodUs;
  if (load.choosesRate === true) workload.slowDown?.();
  return workload.probeStatus?.()?.periodUs !== periodUs;
}

/** Ends early after `replies` more replies, if the workload counts them. */
async function runFor({ rig, workload }: BaselineRun, ms: number, replies?: number): Promise<void> {
  await rig.waitFor(afterReplies(workload, replies), rig.now() + ms * 1_000);
}

/** Becomes true after `replies` more replies. Never true if `replies` or the count is missing. */
function afterReplies(workload: Workload, replies?: number): () => boolean {
  const from = workload.probeReplies?.();
  if (from === undefined || replies === undefined) return () => false;
  return () => (workload.probeReplies?.() ?? from) >= from + replies;
}

/** One baseline. It lasts its planned time, and then until the service is steady or has failed. */
async function measure(run: BaselineRun, deadline: Micros): Promise<Health> {
  const { rig, load, workload } = run;
  const before = workload.probeStatus?.() ?? null;
  // A baseline that begins without replies measures the start-up.
  const wasCold = before?.fastestUs === null && load.spec.warmUpMs > 0;
  if (!wasCold && run.writeBack !== undefined) await run.writeBack();
  const began = rig.now();
  await workload.phase("calm");
  await runFor(run, load.spec.calmMs, load.enough?.calm);
  if (before === null) return "healthy";
  const status = (): ProbeStatus => workload.probeStatus?.() ?? before;
  const hasFailed = (): boolean => {
    const failures = status().failures - before.failures;
    return failures > FAILED_SHARE_MAX * (failures + status().replies - before.replies);
  };
  const isDecided = (): boolean => status().isSteady || hasFailed();
  if (!isDecided()) await rig.waitFor(isDecided, deadline);
  const after = status();
  const fastestUs = after.fastestUs ?? 0;
  const isQueueing = hasQueueChanged(before.fastestUs ?? fastestUs, fastestUs, rig.now() - began);
  const isServedWell = after.isSteady && !hasFailed() && !isQueueing;
  if (isServedWell && !wasCold) return "healthy";
  // A baseline of no length would not move the clock.
  await rig.waitFor(() => false, began + after.periodUs);
  const limited = after.rateLimited - before.rateLimited;
  if (!isServedWell && 2 * limited > after.failures - before.failures) return "limited";
  return isServedWell || after.replies === before.replies ? "cold" : "partial";
}

async function noBaseline(run: BaselineRun, health: Health, withinMs: number): Promise<Error> {
  const errors = (await run.workload.commonestErrors?.()) ?? "";
  const { backlogUs = 0, timedOut = 0 } = run.workload.probeStatus?.() ?? {};
  const unsteady = timedOut > 0 ? `${timedOut} × timeout` : "the probe was not served steadily";
  const found = errors === "" ? unsteady : errors;
  const isOverloaded = health === "partial" || backlogUs > 0;
  const advice = [
    isOverloaded ? ". If the load is too high, lower --rate" : "",
    timedOut > 0 ? ". If each request is slow, raise --client-timeout" : "",
  ].join("");
  const waited = ` (waited ${withinMs / 1_000} s)`;
  const orRate = run.load.choosesRate === true ? "" : ", or lower --rate";
  const next = health === "limited" ? `. ${RATE_LIMIT_ADVICE}${orRate}` : `${waited}${advice}`;
  const why = `too few probes succeeded before the first fault: ${found}${next}`;
  run.rig.report("no-baseline", { why });
  const hint = "Check the client's write(), and the servers' logs in the run folder.";
  return new HarnessError("WORKLOAD_FAILED", why, { hint });
}
