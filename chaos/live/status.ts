import { vmName } from "../../harness/record/by-vm.ts";
import { has } from "../../harness/rig/rig.ts";
import { onVm, vmsInTopology } from "../../harness/systems/vm/vm-view.ts";
import { alertsOf } from "./alerts/alerts.ts";
import type { LiveContext } from "./context.ts";
import type { ClusterStatus } from "./control/control.ts";
import { runningLevelOf, vmStatusOf } from "./vm-status.ts";

/** Called many times a second for as long as a cluster runs, so it must not scan the event log. */
export function statusOf(context: LiveContext): ClusterStatus {
  const status = withRecoverySite(clusterStatusOf(context), context);
  return { ...status, alerts: alertsOf(status, context.rig) };
}

function withRecoverySite(status: ClusterStatus, context: LiveContext): ClusterStatus {
  const dr = context.rig.drStatus?.();
  if (dr === undefined) return status;
  if (dr.active?.site === "primary") return { ...status, dr };
  // The pair's machine still runs, but with its guest powered off.
  const hosts = status.hosts.map((host) => ({ ...host, runs: false }));
  const away = { hosts, active: dr.active?.host ?? null, redundant: false };
  return { ...status, dr, hosts, vms: (status.vms ?? []).map((vm) => ({ ...vm, ...away })) };
}

function clusterStatusOf(context: LiveContext): ClusterStatus {
  const { name, rig, faults } = context;
  const levelOf = (vm: string): number =>
    (has(rig, "pair") ? runningLevelOf(onVm(rig, vm)) : undefined) ??
    context.levels.get(vm) ??
    context.level;
  const { topology } = rig;
  const others = [...topology.services, ...topology.switches, ...(topology.others ?? [])];
  const pool = rig.capacity?.();
  return {
    ...(pool === undefined ? {} : { pool }),
    name,
    level: levelOf(vmName(0)),
    vm: rig.serviceName ?? vmName(0),
    vms: (has(rig, "vm") ? vmsInTopology(topology) : []).map((vm) =>
      vmStatusOf(onVm(rig, vm), vm, levelOf(vm), pool),
    ),
    proxy: rig.proxy,
    now: rig.now(),
    hosts: rig.hosts(),
    paused: [...topology.hosts, ...others].filter((process) => rig.isPaused(process)),
    others: others.map((process) => ({ name: process, alive: rig.alive(process) })),
    clients: rig.clients(),
    faults: faults.list(),
    runDir: rig.real.runDir,
  };
}
