/** Reaches the page cache of a native program or compose guest, through the host that runs it. */
import type { GuestVolume } from "../../check/native/volume-blocks.ts";
import type { Rig } from "../../rig/rig.ts";
import type { GuestCache } from "../../rig/system.ts";
import { guestFilesOf } from "./guest-files.ts";
import type { Nodes } from "./nodes.ts";

export function guestCacheOf(rig: Rig, nodes: Nodes, volumes: readonly GuestVolume[]): GuestCache {
  const { hosts, others = [] } = rig.topology;
  const kind = "flush-guest";
  // A host that does not run the guest replies at once.
  const writeBack = (withinMs: number): Promise<boolean> =>
    Promise.all(
      [...hosts, ...others]
        .filter((host) => rig.alive(host) && !rig.isPaused(host))
        .flatMap((host) => nodes.bed.plan.vms.map((vm) => nodes.ask(host, { kind, vm }, withinMs))),
    ).then(
      () => true,
      () => false,
    );
  return { writeBack, ...guestFilesOf(rig, volumes) };
}
