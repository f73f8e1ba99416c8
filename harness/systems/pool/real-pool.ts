/**
 * Starts a pool (Level 1) of real processes, on this machine or in containers. `startRealPool`
 * returns a rig, the object through which faults and the scenario runner control the pool.
 *
 * A pool is a group of hosts that restart each other's VMs from shared storage.
 */

import { STORAGE } from "../../../node/core/pool/contract.ts";
import type { PoolFile, PoolLink } from "../../../node/ports/process-file.ts";
import type { RealBedName } from "../../bed/registry.ts";
import { usesContainers } from "../../record/beds.ts";
import type { StartContext } from "../../rig/definition.ts";
import { type ClusterSpec, createRig, type Rig } from "../../rig/rig.ts";
import type { Capacity } from "../../rig/system.ts";
import { HarnessError } from "../../support/errors.ts";
import { routeLeasesOf } from "../../vm/real/guest-route.ts";
import { nativeOf } from "../../vm/real/native-file.ts";
import type { Nodes } from "../../vm/real/nodes.ts";
import { realSystemOf } from "../../vm/real/real-system.ts";
import { diskFileOf, type FileBase, type FileContext } from "../../vm/real/run-files.ts";
import { startWithGuest, withGuestRoute } from "../../vm/real/start-guest.ts";
import { startNodes } from "../../vm/real/start-nodes.ts";
import { forkRandom } from "../../workload/random/forked-random.ts";
import { optionsOf, PAGES_PER_MIB, poolConfigOf, poolMembersOf } from "./options.ts";
import { PoolView } from "./pool-view.ts";

export async function startRealPool(
  bedName: RealBedName,
  spec: ClusterSpec,
  context: StartContext,
): Promise<Rig> {
  if (context.hostCommand !== undefined) {
    const hint = "Leave --host-command out.";
    throw new HarnessError("BAD_SCENARIO", "only a pair's host program can be replaced", { hint });
  }
  const members = withGuestRoute(poolMembersOf(spec), spec);
  const deployment = { members, diskOwners: [STORAGE], fileOf: poolFile };
  return startWithGuest(spec, context, async () => {
    const nodes = await startNodes(bedName, spec, deployment, context);
    return { rig: await rigOf(nodes, bedName, spec, context), nodes, copies: () => [STORAGE] };
  });
}

async function rigOf(
  nodes: Nodes,
  bedName: RealBedName,
  spec: ClusterSpec,
  context: StartContext,
): Promise<Rig> {
  const system = realSystemOf(nodes, { ...context, spec });
  const view = new PoolView(nodes.bed, system);
  // The containers may outlive a harness process that ended in the middle of an audit.
  if (usesContainers(bedName)) {
    await system.release().catch(async (error: unknown) => {
      await nodes.bed.teardown();
      throw error;
    });
  }
  return createRig(nodes.bed, {
    ...system,
    isRedundant: () => view.isWhole(),
    capacity: () => capacityOf(spec, view.tolerates()),
  });
}

function capacityOf(spec: ClusterSpec, tolerates: number): Capacity {
  const { tolerate: required, hostMemoryMiB } = optionsOf(spec);
  const vms = poolConfigOf(spec).vms.map(({ vm, priority, memoryPages }) => {
    return { vm, priority, memoryMiB: memoryPages / PAGES_PER_MIB };
  });
  return { tolerates, required, hostMemoryMiB, vms };
}

function poolFile(name: string, base: FileBase, context: FileContext): PoolFile {
  const { spec, plan, guest, files } = context;
  const first = files.disks.get(STORAGE) ?? "";
  return {
    ...base,
    role: "pool",
    name,
    pool: poolConfigOf(spec),
    guest,
    native: name === STORAGE ? undefined : nativeOf(name, base, context),
    disks: name === STORAGE ? plan.vms.map((vm) => ({ vm, file: diskFileOf(first, vm) })) : [],
    destageSeed: forkRandom(spec.seed, "destage").below(2 ** 30),
    links: plan.links.flatMap((link): PoolLink[] => {
      const { dialler, listener, channel, listen, upstream } = link;
      if (dialler === name)
        return [
          { peer: listener, channel, dial: listen, listen: null, routeLeases: routeLeasesOf(link) },
        ];
      return listener === name ? [{ peer: dialler, channel, dial: null, listen: upstream }] : [];
    }),
  };
}
