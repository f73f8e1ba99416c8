/**
 * Builds the rig of a pair of real processes: the object through which faults and the scenario
 * runner control and observe it. start-real.ts calls `realRigOf` once the processes are up. A
 * machine is one host's instance of a VM.
 */

import { vmName } from "../../../record/by-vm.ts";
import {
  type ClusterSpec,
  createRig,
  type MachineFaults,
  type PairRig,
  type RealRig,
} from "../../../rig/rig.ts";
import { requireAlive } from "../../../rig/targets.ts";
import type { Asked } from "../../../vm/real/control-client.ts";
import type { Nodes } from "../../../vm/real/nodes.ts";
import { realSystemOf } from "../../../vm/real/real-system.ts";
import type { RealOptions } from "../../../vm/real/start-nodes.ts";
import { vmsOf } from "../../../vm/vms.ts";
import { drStatusOf } from "../dr/dr-status.ts";
import { hasWantedRedundancy } from "../pair-state.ts";
import { REQUEST_DEADLINE_MS, realDisksOf, realHardwareOf } from "./real-hardware.ts";
import { remoteDisksOf } from "./remote-disks.ts";

export type RealPairRig = PairRig & RealRig;

export function realRigOf(nodes: Nodes, spec: ClusterSpec, options: RealOptions): RealPairRig {
  const { bed } = nodes;
  const { remoteDisks } = bed.platform;
  const ask = (host: string, request: Asked): ReturnType<Nodes["ask"]> => {
    bed.throwIfBroken();
    requireAlive(bed, host);
    return nodes.ask(host, request, REQUEST_DEADLINE_MS);
  };
  const pausedMachines = new Set<string>();
  const machinesOf = (vm: string): MachineFaults => ({
    async flip(host, at) {
      const now = bed.now();
      const answer = await ask(host, { kind: "flip", at, vm });
      return answer["hasFlipped"] === true ? now : null;
    },
    async crash(host) {
      const now = bed.now();
      const answer = await ask(host, { kind: "crash-machine", vm });
      return answer["hasCrashed"] === true ? now : null;
    },
    async pause(host) {
      const now = bed.now();
      const answer = await ask(host, { kind: "pause-machine", vm });
      if (answer["isPaused"] === true) pausedMachines.add(`${host}/${vm}`);
      return now;
    },
    async resume(host) {
      const wasPaused = pausedMachines.delete(`${host}/${vm}`);
      if (wasPaused && bed.alive(host)) await ask(host, { kind: "resume-machine", vm });
    },
    isPaused: (host) => pausedMachines.has(`${host}/${vm}`),
  });
  const rig: RealPairRig = createRig(bed, {
    ...realSystemOf(nodes, { ...options, spec }),
    ...realDisksOf(nodes),
    ...(remoteDisks && remoteDisksOf(nodes, remoteDisks)),
    real: bed.real,
    hardware: realHardwareOf(nodes),
    machines: machinesOf(vmName(0)),
    machinesOf,
    vmLevels: Object.fromEntries(vmsOf(spec).map(({ vm, level }) => [vm, level])),
    drStatus: spec.dr === undefined ? undefined : () => drStatusOf(bed, nodes.unlogged),
    followDivergence: (listener) => nodes.divergence.follow(listener),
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
