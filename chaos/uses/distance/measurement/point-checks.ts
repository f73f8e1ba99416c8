/**
 * Copies the checkers' results for one point of a sweep (one distance at one protection level) into
 * its `Measurement`: downtime, lost writes, divergent blocks and safety violations.
 */

import { sum } from "simple-statistics";
import { concernOf } from "../../../../harness/check/concerns.ts";
import { checkConsistentPrefix } from "../../../../harness/check/dr/consistent-prefix.ts";
import { checkDurability } from "../../../../harness/check/durability/durability.ts";
import { operationsOf } from "../../../../harness/check/shared/operations.ts";
import { isSimulated, usesRealSites } from "../../../../harness/record/beds.ts";
import type {
  CheckResult,
  HistoryLine,
  VerdictDocument,
} from "../../../../harness/record/types.ts";
import { has } from "../../../../harness/rig/rig.ts";
import { HarnessError } from "../../../../harness/support/errors.ts";
import { wasStarved } from "../../../../harness/support/starvation.ts";
import type { Measurement } from "../../../../reports/limits/sweep.ts";
import type { RunSession } from "../../../run/session.ts";

/** These checks have nothing to verify at a point without a site loss. */
const AFTER_FAULT = ["recovery", "convergence"];

/**
 * @param timedLost the lost writes of the latency phase. Null if they were not all checked
 * @throws HarnessError if the harness failed, or the system bypassed the proxies
 */
export function addFigures(
  point: Measurement,
  run: VerdictDocument,
  { rig, plan }: RunSession,
  timedLost: number | null,
): void {
  const { checks, broken, recovery, lost, divergence, dr } = run;
  if (broken !== null) throw new HarnessError("RUN_FOLDER", broken.message, { hint: broken.hint });
  const proxied = checks.find(({ name }) => name === "proxied");
  if (proxied !== undefined && proxied.verdict !== "pass") {
    const hint = "Without the proxies there is no distance. See docs/guides/adapters.md.";
    throw new HarnessError("ADAPTER_FAILED", proxied.why, { hint });
  }
  const isMoot = ({ name, verdict }: CheckResult): boolean =>
    plan.steps.length === 0 && verdict === "unknown" && AFTER_FAULT.includes(name);
  for (const check of checks) if (!isMoot(check)) addCheck(point, check);
  if (usesRealSites(rig.bed)) point.outages = [...(run.system?.warnings ?? [])];
  const isViolated = checks.some(
    ({ name, verdict }) => name === "invariants" && verdict === "fail",
  );
  if (isViolated && isSimulated(rig.bed))
    point.incomplete = "the simulation stopped at the violation; writes in flight may differ";
  const isJudged = (name: string): boolean =>
    checks.some((check) => check.name === name && check.verdict !== "unknown");
  // The clients of the lost site wait for its return, so only the last site's downtime counts.
  point.downtimeMs =
    recovery.findLast(({ fault }) => fault === recovery[0]?.fault)?.interruptionMs ?? null;
  point.lostWrites = totalLost([timedLost, isJudged("durability") ? lost.acknowledged : null]);
  if (point.downtimeMs !== null && divergence.peakBlocks !== undefined)
    point.peakBlocks = divergence.peakBlocks;
  if (dr !== undefined) {
    point.dr = { lagP95Ms: dr.lagMs.p95, rpoMs: dr.promotions[0]?.rpoMs ?? null };
  } else if (has(rig, "disks") && isJudged("divergence")) {
    point.divergentBlocks = divergence.knownBlocks + divergence.silentBlocks;
  }
}

/**
 * Notes that the machine was starved during the site loss of an incomplete point. The run's verdict
 * says so only if a check failed, and a takeover that is merely late fails none.
 * Call this after the cluster has stopped, so that it is not measured as other work.
 */
export async function addStarvation(
  point: Measurement,
  run: VerdictDocument,
  { machine }: RunSession,
): Promise<void> {
  if (point.incomplete === null || machine === null) return;
  const evidence = run.starved ?? (await wasStarved(machine.stop()));
  if (evidence !== null) point.overload.push(evidence);
}

/** A loss that one check found is certain. That nothing was lost takes every check. */
export function totalLost(counts: readonly (number | null)[]): number | null {
  const found = sum(counts.map((count) => count ?? 0));
  return found === 0 && counts.includes(null) ? null : found;
}

/**
 * The writes of the latency phase are not in the run's history, and must survive too.
 * @returns how many were lost, or null if the check gave no verdict
 */
export function checkTimedWrites(
  point: Measurement,
  history: readonly HistoryLine[],
  { rig, plan }: RunSession,
): number | null {
  const operations = operationsOf(history);
  if (plan.topology.dr === undefined) {
    const { check, lost } = checkDurability(operations, rig.events());
    addCheck(point, check);
    return check.verdict === "unknown" ? null : lost.acknowledged;
  }
  const { check, lost } = checkConsistentPrefix(operations, rig.events());
  addCheck(point, check);
  return check.verdict === "unknown" ? null : lost;
}

function addCheck(point: Measurement, check: CheckResult): void {
  const { name, verdict, why } = check;
  if (verdict === "pass") return;
  if (verdict === "unknown") markUnchecked(point, `${name} could not be checked: ${why}`);
  else if (concernOf(check) !== "data") point.incomplete ??= `${name}: ${why}`;
  else point.violations.push(`${name}: ${why}`);
}

/** Marks the point as incomplete because a check gave no verdict. An earlier reason is kept. */
export function markUnchecked(point: Measurement, why: string): void {
  if (point.incomplete !== null) return;
  point.incomplete = why;
  point.isUnchecked = true;
}
