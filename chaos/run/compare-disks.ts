/**
 * Checks that replicas agree. The disk audit compares a pair's two disks block by block, while its
 * hosts are quiesced or down. For an external server, `examineNodes` compares the nodes' data. A
 * `Rig` is the harness's handle on the running cluster.
 */
import type { Checker } from "../../harness/check/checker.ts";
import { AUDIT, auditFields } from "../../harness/check/disk/audit-event.ts";
import { auditDisks, type DivergenceFigures } from "../../harness/check/disk/divergence.ts";
import { mergeVmChecks } from "../../harness/check/merge-vms.ts";
import { type Guarded, guardChecker } from "../../harness/check/verdict.ts";
import type { CheckResult } from "../../harness/record/types.ts";
import { has, type Rig } from "../../harness/rig/rig.ts";
import type { MirrorStates } from "../../harness/rig/states.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { systemOf } from "../../harness/systems/registry.ts";
import { eachVm, vmOfView } from "../../harness/vm/vm-view.ts";
import { findWorkload } from "../../harness/workload/registry.ts";
import type { Plan } from "../plan/plan.ts";

/** Compares the two disks of one VM. A read error becomes part of the result and is not thrown. */
export function compareDisks(
  rig: Rig,
  by: { readonly name: string; readonly mustBeEqual: boolean; readonly isSplitExpected?: boolean },
): Guarded<DivergenceFigures> {
  if (!has(rig, "disks")) {
    throw new HarnessError("BAD_SCENARIO", "this system has no mirrored disks to audit", {
      hint: "The audit compares the two disks of a pair.",
    });
  }
  const disks = rig.disks();
  try {
    return guardChecker(by.name, () => {
      const [left, right] = disks;
      if (left === undefined || right === undefined) throw new Error("the audit needs two disks");
      return auditDisks(left, right, by);
    });
  } finally {
    for (const disk of disks) disk.close();
  }
}

/**
 * Pauses the hosts, compares their disks and records the result. Blocks that await resync prove
 * neither divergence nor equality in two cases: writes are still queued, or a stall of the test
 * machine has ended the redundancy that `wasRedundant` reports. The result is then `unknown`.
 */
export async function recordAudit(
  rig: Rig,
  by: Parameters<typeof compareDisks>[1] & {
    readonly mirror: MirrorStates | undefined;
    readonly wasRedundant: boolean;
  },
): Promise<void> {
  const seen = rig.events().length;
  await rig.quiesce();
  await rig.audit?.(by.name);
  if (!has(rig, "disks")) return;
  const isQueued = rig
    .events()
    .slice(seen)
    .some(({ what }) => what === "not-quiet");
  for (const vm of eachVm(rig)) {
    // The peer may keep an old copy of an unprotected VM. Its differences must be marked dirty.
    const mustBeEqual = by.mustBeEqual && by.mirror?.isUnprotected(vm) !== true;
    const isLost = by.wasRedundant && !vm.isRedundant();
    const isSettled = !isQueued && !isLost;
    const found = compareDisks(vm, { ...by, mustBeEqual: mustBeEqual && isSettled });
    const differing = found.figures?.divergence.knownBlocks ?? 0;
    const isOpen = !isSettled && mustBeEqual && differing > 0 && found.check.verdict === "pass";
    const cause = isLost
      ? "redundancy was lost again before the audit"
      : "writes were still queued";
    const doubt = { verdict: "unknown", why: `${found.check.why}; ${cause}` };
    vm.report(AUDIT, { ...auditFields(found), ...(isOpen ? doubt : {}) });
  }
}

/**
 * Compares a server's replicas, and lets checkers query its nodes. The load has stopped.
 * @param ofSuite the checkers that a user's test suite adds
 */
export async function examineNodes(
  rig: Rig,
  { checks, converge, topology, workload }: Plan,
  ofSuite: readonly Checker[] = [],
): Promise<void> {
  const selectable = [...(systemOf(topology).checkers ?? []), ...ofSuite];
  const checkers = [
    ...selectable.filter(({ name }) => checks.includes(name)),
    ...(findWorkload(workload.spec.workload ?? "")?.checkers ?? []),
  ].filter((checker) => checker.ask !== undefined);
  const demand = converge === "safety-only" ? "consistent" : "equal";
  const copies = checks.includes("divergence") ? demand : undefined;
  await rig.examine?.({ copies, checkers, dirOf: (name) => rig.node?.(name).dir });
}

/**
 * Pauses the hosts and looks for undetected differences in the disks of every VM. It records what
 * it found, and the pause, which is not downtime.
 */
export async function checkDisks(rig: Rig): Promise<CheckResult> {
  const fromAtUs = rig.now();
  const checkOne = (vm: Rig): CheckResult => {
    const found = compareDisks(vm, { name: "divergence", mustBeEqual: false });
    const { maps: _maps, ...fields } = auditFields(found);
    vm.report("interim-audit", fields);
    return found.check;
  };
  try {
    await rig.quiesce();
    const vms = eachVm(rig);
    if (vms.length === 1) return checkOne(rig);
    return mergeVmChecks(vms.map((vm) => ({ ...checkOne(vm), vm: vmOfView(vm) ?? "" })));
  } finally {
    await rig.release();
    rig.report("audit-pause", { fromAtUs });
  }
}
