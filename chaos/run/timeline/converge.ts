/** Decides convergence from the hosts' reports. The checkers verify those reports later. */

import { ASKED } from "../../../harness/check/pair/choices.ts";
import type { Micros } from "../../../harness/record/types.ts";
import type { HostView, Rig, RigWith } from "../../../harness/rig/rig.ts";
import { has } from "../../../harness/rig/rig.ts";
import { unreachable } from "../../../harness/support/errors.ts";
import { hasRecoverySite } from "../../../harness/systems/pair/dr/dr-site.ts";
import { drStatusOf } from "../../../harness/systems/pair/dr/dr-status.ts";
import { isPreElected, isUnprotected } from "../../../harness/systems/pair/pair-state.ts";
import { guestOf } from "../../../harness/systems/vm/guests/registry.ts";
import { eachVm, vmOfView } from "../../../harness/systems/vm/vm-view.ts";
import type { Plan } from "../../plan/plan.ts";
import { unnoticedUs } from "./spans.ts";

export { isRedundant } from "../../../harness/systems/pair/pair-state.ts";

/** Wait after the last heal if no convergence is required: enough to claim, boot and announce. */
const SETTLE_US = 2_000_000;
/** Time to detect a late bit flip. Under load, all memory is checksummed once a second. */
const COMPARED_US = 2_000_000;

/** Time for an uncontested `resolve` command to save and copy its blocks. */
const OBEYED_US = 5_000_000;

/** Every VM runs and accepts requests. */
export function isServed(rig: Rig): boolean {
  if (rig.isServed !== undefined) return rig.isServed();
  if (hasRecoverySite(rig.topology)) {
    const { active } = drStatusOf(rig);
    if (active?.site !== "primary") return active !== null && !rig.isPaused(active.host);
  }
  return eachVm(rig).every((vm) =>
    vm
      .hosts()
      .some(
        ({ host, alive, runs, suspended }) => alive && runs && !suspended && !rig.isPaused(host),
      ),
  );
}

/** How hosts are named in a message when they did not get where they should. */
export function describeViews(views: readonly HostView[]): string {
  const word = ({ host, alive, derived, right, runs }: HostView): string =>
    alive
      ? `${host} ${derived ?? "silent"}${right === null ? "" : `, right ${right}`}${runs && derived !== "primary" ? ", runs the VM" : ""}`
      : `${host} down`;
  return views.map(word).join("; ");
}

/** As `describeViews`. Of several VMs it lists those that lack redundancy. */
export function describeHosts(rig: Rig): string {
  const vms = eachVm(rig);
  if (vms.length === 1) return describeViews(rig.hosts());
  const degraded = vms.filter((vm) => !vm.isRedundant());
  if (degraded.length === 0) return `all ${vms.length} VMs are protected as requested`;
  return degraded.map((vm) => `${vmOfView(vm)}: ${describeViews(vm.hosts())}`).join("; ");
}

function isEachPreElected(rig: Rig): boolean {
  return eachVm(rig).every((vm) => isPreElected(vm.hosts()) || isUnprotected(vm.hosts()));
}

/** Returns when the plan's required state was reached, or null after the deadline. */
export async function waitForConvergence(
  rig: Rig,
  plan: Plan,
  deadline: Micros,
): Promise<Micros | null> {
  const { topology, workload } = plan;
  const holdUs = Math.max(unnoticedUs(topology), 1_000 * (guestOf(topology).warmUpMs ?? 0));
  switch (plan.converge) {
    case "redundant":
    case "duplex":
      // A pair that has not noticed yet what it lost is not redundant.
      return waitToLast(() => rig.isRedundant(), holdUs, { rig, deadline });
    case "pre-elected":
      return waitToLast(() => isEachPreElected(rig), holdUs, { rig, deadline });
    case "resolved":
      for (const vm of eachVm(rig)) {
        if (!has(vm, "pair") || (await untilResolved(vm, plan, deadline)) === null) return null;
      }
      return rig.now();
    case "service": {
      // This wait never ends early: no number of replies shows that the service will not fail again.
      const spanUs = Math.max(workload.afterServiceMs * 1_000, holdUs);
      return waitToLast(() => isServed(rig), spanUs, { rig, deadline });
    }
    case "safety-only":
      await rig.until(rig.now() + SETTLE_US);
      return rig.now();
    default:
      return unreachable(plan.converge);
  }
}

/**
 * Acts as the operator after a split brain or a mismatch, until the pair is redundant. The seed
 * picks the host to command and the side to keep. The command is repeated on a host with a
 * conflicting one, and the choice changes if the chosen machine cannot continue.
 */
async function untilResolved(
  rig: RigWith<"pair">,
  plan: Plan,
  deadline: Micros,
): Promise<Micros | null> {
  const { hosts } = rig.topology;
  const isWhole = (): boolean => rig.isRedundant();
  const isSplit = (): boolean => rig.hosts().every(({ derived }) => derived === "split-brain");
  const isStill = (): boolean => rig.hosts().some(({ derived }) => derived === "stopped");
  const pick = (index: number): string => hosts[index % hosts.length] ?? "";
  const holdUs = plan.topology.mismatch === "stop" ? COMPARED_US : unnoticedUs(plan.topology);
  let told = Math.floor(plan.seed / hosts.length);
  for (;;) {
    if (!(await rig.waitFor(() => isWhole() || isSplit() || isStill(), deadline))) return null;
    if (isWhole()) {
      // A redundant pair may still halt when the next comparison finds a flipped bit.
      if (!(await rig.waitFor(() => !isWhole(), rig.now() + holdUs))) return rig.now();
      continue;
    }
    if (rig.now() >= deadline) return null;
    // With the other copy in quarantine, a restarted host is the only choice left.
    const damaged = isStill() && rig.hosts().some(({ right }) => right === "none");
    const keep = pick(plan.seed + (isStill() ? Math.floor(told / hosts.length) : 0));
    rig.report(ASKED, { op: "resolve", on: pick(told), keep });
    await rig.operator(pick(told), { op: "resolve", keep, damaged });
    told += 1;
    await rig.waitFor(isWhole, Math.min(deadline, rig.now() + OBEYED_US));
  }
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
