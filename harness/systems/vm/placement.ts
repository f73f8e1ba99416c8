/** Where the VMs run, according to the hosts' own events. */
import type { Bed } from "../../rig/bed.ts";
import type { System, Topology } from "../../rig/system.ts";
import { resolveTarget } from "../../rig/targets.ts";
import type { Random } from "../../workload/forked-random.ts";
import type { HostViews } from "./host-views.ts";

/** `random` picks the target `random`. */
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
