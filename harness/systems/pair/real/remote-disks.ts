/**
 * Gives the harness access to a pair's disks when its hosts run on other machines (`--ssh`). The
 * audit, which checks that the disks agree, compares summaries: their metadata and block hashes. It
 * fetches them while the hosts are quiesced. Faults that edit a disk's bytes are refused before a
 * run.
 */
import { invariant } from "../../../../node/core/invariant.ts";
import { blankDisk } from "../../../bed/local/file-disk.ts";
import type { RemoteDisks } from "../../../bed/local/real-bed.ts";
import { diskOfSummary } from "../../../check/disk/disk-summary.ts";
import type { DiskSource, Disks } from "../../../rig/bed.ts";
import type { Rig } from "../../../rig/rig.ts";
import { requireDiskFree } from "../../../rig/targets.ts";
import type { Nodes } from "../../../vm/real/nodes.ts";
import { diskOf } from "./real-hardware.ts";

export function remoteDisksOf(
  nodes: Nodes,
  remote: RemoteDisks,
): Pick<Disks, "disks" | "replaceDisk"> & Required<Pick<Rig, "audit">> {
  const { bed } = nodes;
  const { vms, topology } = bed.plan;
  const fetched = new Map<string | undefined, readonly DiskSource[]>();
  const fetch = async (host: string, vm: string): Promise<DiskSource> => {
    const summary = await remote.summarize(host, diskOf(nodes, host, vm));
    if (summary === null) return blankDisk(host);
    return { ...diskOfSummary(summary), host, close: () => undefined };
  };
  return {
    async audit() {
      for (const vm of vms)
        fetched.set(vm, await Promise.all(topology.hosts.map((host) => fetch(host, vm))));
    },
    disks(vm = vms[0]) {
      const disks = fetched.get(vm);
      invariant(disks !== undefined, "only an audit reads the disks of other sites");
      fetched.delete(vm);
      return disks;
    },
    async replaceDisk(host, by, only) {
      bed.throwIfBroken();
      invariant(by === null, "snapshots of other sites' disks are refused");
      requireDiskFree(host, bed.alive(host));
      let changed = 0;
      for (const vm of only === undefined ? vms : [only]) {
        const summary = await remote.summarize(host, diskOf(nodes, host, vm));
        changed += (summary?.metadata.length ?? 0) + (summary?.data.length ?? 0);
        await remote.remove(host, diskOf(nodes, host, vm));
      }
      return changed;
    },
  };
}
