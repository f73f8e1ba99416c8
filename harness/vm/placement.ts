/**
 * Resolves a fault's target, such as `active` or `standby`, from where the hosts report that the
 * VMs run. The mirrored pair and the shared-storage pool spread `placementOf` into their `System`.
 */
import type { Bed } from "../rig/bed.ts";
import type { System, Topology } from "../rig/system.ts";
import { resolveTarget } from "../rig/targets.ts";
import type { Random } from "../workload/random/forked-random.ts";
import type { HostViews } from "./host-views.ts";

/**
 * Where the VMs run, according to the hosts' own events. `random` picks the target `random`.
 */
export function placementOf(
  bed: Pick<Bed, "alive">,
  topology: Topology,
  views: HostViews,
  random: Random,
): Pick<System, "topology" | "hosts" | "resolve"> {
  const isAlive = (host: string): boolean => bed.alive(host);
  return {
    topology,
    hosts: (vm) => views.views(isAlive, vm),
    resolve: (target, vm) =>
      resolveTarget(target, { topology, active: views.active(isAlive, vm), random }),
  };
}
