/**
 * Narrows a rig, the object through which faults control a cluster, to one VM. The result is a
 * view: it has the same methods, but they concern only that VM. Faults, commands and waits call
 * `onVm` or `eachVm`, and need not know about the other VMs.
 */

import { followVm, vmName } from "../record/by-vm.ts";
import type { PairRig, Rig, Topology } from "../rig/rig.ts";
import { has } from "../rig/rig.ts";
import { HarnessError } from "../support/errors.ts";

const viewsByRig = new WeakMap<Rig, readonly Rig[]>();
const origins = new WeakMap<Rig, { readonly rig: Rig; readonly vm: string }>();

export function vmsInTopology({ vms }: Pick<Topology, "vms">): readonly string[] {
  return vms ?? [vmName(0)];
}

/** @throws HarnessError BAD_SCENARIO if there is no such VM */
export function indexOfVm(vm: string, topology: Pick<Topology, "vms">): number {
  const vms = vmsInTopology(topology);
  if (vms.includes(vm)) return vms.indexOf(vm);
  throw new HarnessError("BAD_SCENARIO", `there is no VM "${vm}"`, {
    hint: `Use ${vms.join(", ")}.`,
  });
}

/** One view for each VM. A view, or a rig with one VM, yields itself. */
export function eachVm<Whole extends Rig>(rig: Whole): readonly Whole[] {
  const { vms } = rig.topology;
  if (vms === undefined || origins.has(rig)) return [rig];
  const views = viewsByRig.get(rig) ?? vms.map((vm) => createView(rig, vm));
  viewsByRig.set(rig, views);
  return views as readonly Whole[];
}

/**
 * The view of a VM, or the rig itself if none is named.
 *
 * @throws HarnessError BAD_SCENARIO if there is no such VM
 */
export function onVm<Whole extends Rig>(rig: Whole, vm: string | undefined): Whole {
  if (vm === undefined) return rig;
  return eachVm(wholeRig(rig))[indexOfVm(vm, rig.topology)] as Whole;
}

/** The rig behind a view. */
export function wholeRig(rig: Rig): Rig {
  return origins.get(rig)?.rig ?? rig;
}

/** Undefined unless the rig is a view. */
export function vmOfView(rig: Rig): string | undefined {
  return origins.get(rig)?.vm;
}

function createView(rig: Rig, vm: string): Rig {
  // Those members of a pair that the rig lacks are left out below.
  const pair = rig as PairRig;
  const narrowed = {
    events: followVm(() => rig.events(), vm),
    report: (what, fields) => rig.report(what, { ...fields, vm }),
    hosts: () => rig.hosts(vm),
    resolve: (target) => rig.resolve(target, vm),
    isRedundant: () => rig.isRedundant(vm),
    clients: () => rig.clients?.(vm) ?? [],
    machines: rig.machinesOf?.(vm) ?? pair.machines,
    operator: (host, command) => pair.operator(host, command, vm),
    disks: () => pair.disks(vm),
    replaceDisk: (host, by) => pair.replaceDisk(host, by, vm),
    eraseDisk: (host, range) => pair.eraseDisk(host, range, vm),
    rotDisk: (host, offsets) => pair.rotDisk(host, offsets, vm),
  } satisfies Partial<PairRig>;
  const view = {
    ...rig,
    ...Object.fromEntries(Object.entries(narrowed).filter(([member]) => member in rig)),
  };
  origins.set(view, { rig, vm });
  return view;
}

/** The names of the VMs that the rig's hosts run. A system of servers has none. */
export function vmsOfRig(rig: Rig): readonly string[] {
  return has(rig, "vm") ? vmsInTopology(rig.topology) : [];
}
