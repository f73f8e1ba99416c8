/**
 * Waits for a cluster to converge: to reach the state that the plan requires after its faults, and
 * stay there. The state comes from the hosts' own reports, read through the rig (the harness's
 * handle on the cluster). The checkers verify those reports later.
 */

import { guestOf } from "../../../harness/guests/registry.ts";
import type { Micros } from "../../../harness/record/types.ts";
import type { HostView, Rig } from "../../../harness/rig/rig.ts";
import { systemOf } from "../../../harness/systems/registry.ts";
import { eachVm, vmOfView } from "../../../harness/vm/vm-view.ts";
import type { Plan } from "../../plan/plan.ts";
import { unnoticedUs } from "./spans.ts";

/** Wait after the last heal if no convergence is required. It is enough for a failover. */
const SETTLE_US = 2_000_000;
/** Every VM runs and accepts requests. */
export function isServed(rig: Rig): boolean {
  if (rig.isServed !== undefined) return rig.isServed();
  const active = rig.drStatus?.().active;
  if (active !== undefined && active?.site !== "primary")
    return active !== null && !rig.isPaused(active.host);
  return eachVm(rig).every((vm) =>
    vm
      .hosts()
      .some(
        ({ host, alive, runs, suspended }) => alive && runs && !suspended && !rig.isPaused(host),
      ),
  );
}

/**
 * Describes each host for a timeout message. `derived` is its state, and `right` is what it has
 * persisted that it may do without its peer.
 */
export function describeViews(views: readonly HostView[], hasVm = true): string {
  const describe = ({ host, alive, derived, right, runs }: HostView): string =>
    alive
      ? `${host} ${derived ?? "silent"}${right === null ? "" : `, right ${right}`}${hasVm && runs && derived !== "primary" && derived !== "peer" ? ", runs the VM" : ""}`
      : `${host} down`;
  return views.map(describe).join("; ");
}

/** As `describeViews`. With several VMs, it lists only those that lack redundancy. */
export function describeHosts(rig: Rig): string {
  const vms = eachVm(rig);
  if (vms.length === 1) return describeViews(rig.hosts(), rig.runsVms === true);
  const degraded = vms.filter((vm) => !vm.isRedundant());
  if (degraded.length === 0) return `all ${vms.length} VMs are protected as requested`;
  return degraded.map((vm) => `${vmOfView(vm)}: ${describeViews(vm.hosts())}`).join("; ");
}

/** Returns when the plan's required state was reached, or null after the deadline. */
export async function waitForConvergence(
  rig: Rig,
  plan: Plan,
  deadline: Micros,
): Promise<Micros | null> {
  const { topology, workload } = plan;
  const holdMs = guestOf(topology).warmUpMs ?? 0;
  const holdUs = Math.max(unnoticedUs(topology), 1_000 * holdMs);
  const untilStable = (condition: () => boolean): Promise<Micros | null> =>
    waitToLast(condition, holdUs, { rig, deadline });
  const own = systemOf(topology).vms?.states?.converge[plan.converge];
  if (own !== undefined) {
    const wait = { rig, spec: topology, seed: plan.seed, deadline, untilStable };
    return own({ ...wait, unnoticedUs: unnoticedUs(topology) });
  }
  if (plan.converge === "service") {
    // This wait never ends early: no number of replies shows that the service will not fail again.
    const spanUs = Math.max(workload.afterServiceMs * 1_000, holdUs);
    return waitToLast(() => isServed(rig), spanUs, { rig, deadline });
  }
  if (plan.converge !== "safety-only") return untilStable(() => rig.isRedundant());
  await rig.until(rig.now() + SETTLE_US);
  return rig.now();
}

/** Returns when the condition had held for `spanUs`. Null if it did not start by the deadline. */
async function waitToLast(
  condition: () => boolean,
  spanUs: Micros,
  { rig, deadline }: { readonly rig: Rig; readonly deadline: Micros },
): Promise<Micros | null> {
  for (;;) {
    if (!(await rig.waitFor(condition, deadline))) return null;
    if (!(await rig.waitFor(() => !condition(), rig.now() + spanUs))) return rig.now();
  }
}
