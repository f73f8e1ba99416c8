/** When a pair counts as converged, judged by what its hosts say; what they say is judged by the checkers. */

import { ASKED } from "../../harness/check/pair/choices.ts";
import type { Micros } from "../../harness/record/types.ts";
import { isPreElected, isUnprotected } from "../../harness/rig/pair-state.ts";
import type { HostView, Rig, RigWith } from "../../harness/rig/rig.ts";
import { has } from "../../harness/rig/rig.ts";
import { eachVm, vmOfView } from "../../harness/rig/vm-view.ts";
import type { Plan } from "../plan/plan.ts";
import { unnoticedUs } from "./spans.ts";

export { isRedundant } from "../../harness/rig/pair-state.ts";

/** Fault phase after the last heal where nothing is owed: time enough to claim, boot and be followed. Unit: microseconds. */
const SETTLE_US = 2_000_000;
/** Where machines that differ stand still: their whole memory is summed once a second under load, and a bit that flipped last is found then. Unit: microseconds. */
const COMPARED_US = 2_000_000;

/** An operator's word is carried out in this time, blocks saved and copied, unless another one contradicts it. Unit: microseconds. */
const OBEYED_US = 5_000_000;

/** Every VM runs and accepts requests. */
export function isServed(rig: Rig): boolean {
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
      ? `${host} ${derived ?? "silent"}, right ${right ?? "unknown"}${runs ? ", runs the VM" : ""}`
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

/** What the plan owes was reached, at this instant; null: not before the deadline. */
export async function waitForConvergence(
  rig: Rig,
  plan: Plan,
  deadline: Micros,
): Promise<Micros | null> {
  const { topology, workload } = plan;
  const holdUs = unnoticedUs(topology);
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
      // Served, and still served a while later: a service that falls over at once was not back.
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
 * Redundant, once an operator has said whose copy stays of hosts that both went on alone, or whose machine of two that differ and stand still. Who is told first, and whom to keep, is
 * the seed's. What the other host was told before may contradict it: then he tells that one too. Of two machines the one he wants may not be able to go on: then he takes the other.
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
      // A pair that was whole may stand still a moment later: a flipped bit is found when the machines are compared.
      if (!(await rig.waitFor(() => !isWhole(), rig.now() + holdUs))) return rig.now();
      continue;
    }
    const keep = pick(plan.seed + (isStill() ? Math.floor(told / hosts.length) : 0));
    rig.report(ASKED, { op: "resolve", on: pick(told), keep });
    await rig.operator(pick(told), { op: "resolve", keep, damaged: false });
    told += 1;
    await rig.waitFor(isWhole, Math.min(deadline, rig.now() + OBEYED_US));
  }
}

/** When the condition has held for `spanUs`; it must come true before the deadline. Null: it did not. */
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

function unreachable(value: never): never {
  throw new TypeError(`no such convergence: ${JSON.stringify(value)}`);
}
