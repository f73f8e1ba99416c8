/** The pair as real processes. */

import { vmName } from "../../../record/by-vm.ts";
import { type ClusterSpec, createRig, type PairRig, type RealRig } from "../../../rig/rig.ts";
import { requireAlive } from "../../../rig/targets.ts";
import type { Asked } from "../../vm/real/control-client.ts";
import type { Nodes } from "../../vm/real/nodes.ts";
import { realSystemOf } from "../../vm/real/real-system.ts";
import type { RealOptions } from "../../vm/real/start-nodes.ts";
import { vmsOf } from "../../vm/vms.ts";
import { drStatusOf } from "../dr/dr-status.ts";
import { hasWantedRedundancy } from "../pair-state.ts";
import { LocalMachines } from "./local-machines.ts";
import { REQUEST_DEADLINE_MS, realDisksOf, realHardwareOf } from "./real-hardware.ts";

export type RealPairRig = PairRig & RealRig;

export function realRigOf(nodes: Nodes, spec: ClusterSpec, options: RealOptions): RealPairRig {
  const { bed } = nodes;
  const ask = (host: string, request: Asked): ReturnType<Nodes["ask"]> => {
    bed.throwIfBroken();
    requireAlive(bed, host);
    return nodes.ask(host, request, REQUEST_DEADLINE_MS);
  };
  const machines = new Map<string, LocalMachines>();
  const machinesOf = (vm: string): LocalMachines => {
    const own =
      machines.get(vm) ??
      new LocalMachines({
        ask: (host, request) => ask(host, { ...request, vm }),
        isAlive: (host) => bed.alive(host),
        now: () => bed.now(),
      });
    machines.set(vm, own);
    return own;
  };
  const rig: RealPairRig = createRig(bed, {
    ...realSystemOf(nodes, { ...options, spec }),
    ...realDisksOf(nodes),
    real: bed.real,
    hardware: realHardwareOf(nodes),
    machines: machinesOf(vmName(0)),
    machinesOf,
    vmLevels: Object.fromEntries(vmsOf(spec).map(({ vm, level }) => [vm, level])),
    drStatus: spec.dr === undefined ? undefined : () => drStatusOf(bed, nodes.unlogged),
    isRedundant: (vm) => hasWantedRedundancy(rig, spec, vm),
    async operator(host, given, vm) {
      const at = bed.now();
      const command = given.op === "force-boot" ? { ...given, wallMs: Date.now() } : given;
      await ask(host, { kind: "operator", command, vm });
      return at;
    },
  } satisfies Partial<RealPairRig>);
  return rig;
}
