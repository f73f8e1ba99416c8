import type { ClusterStatus } from "../../harness/cluster/control.ts";
import type { LiveContext } from "./context.ts";
import { vmStatusOf } from "./vm-status.ts";

/** Called many times a second for as long as a cluster runs, so it must not scan the event log. */
export function statusOf(context: LiveContext): ClusterStatus {
  const { name, level, rig, faults } = context;
  const { topology } = rig;
  const others = [...topology.services, ...topology.switches];
  return {
    name,
    level,
    vm: rig.vm,
    vms: [vmStatusOf(rig, rig.vm, level)],
    proxy: rig.proxy,
    now: rig.now(),
    hosts: rig.hosts(),
    paused: [...topology.hosts, ...others].filter((process) => rig.isPaused(process)),
    others: others.map((process) => ({ name: process, alive: rig.alive(process) })),
    clients: rig.clients(),
    faults: faults.list(),
    runDir: rig.runDir,
  };
}
