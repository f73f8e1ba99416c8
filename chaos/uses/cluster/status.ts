/**
 * Computes what `faultline status` and the web console show, from the rig: the harness's handle on
 * the running cluster. A host's `derived` is the state that it last reported.
 */
import { usesRealSites } from "../../../harness/record/beds.ts";
import { vmName } from "../../../harness/record/by-vm.ts";
import { RECOVERY_HOST, RECOVERY_SOURCE } from "../../../harness/record/dr.ts";
import { eventFold } from "../../../harness/record/event-fold.ts";
import { milesOfRtt } from "../../../harness/record/fibre.ts";
import { type HostView, has, type RealRig, type Rig } from "../../../harness/rig/rig.ts";
import { siteOf } from "../../../harness/rig/sites.ts";
import { onVm, vmsOfRig } from "../../../harness/vm/vm-view.ts";
import { type ComponentHealth, HINTS } from "../../../node/core/pair/contract/health.ts";
import { stateName } from "../../../reports/trace/columns.ts";
import { alertsOf } from "./alerts/alerts.ts";
import { redundancyOf, withReplies } from "./availability.ts";
import type { LiveContext } from "./context.ts";
import type { ClusterStatus, HostHealth, VmStatus } from "./control/control.ts";
import { distanceNow } from "./distance.ts";
import { guestPowerOf } from "./guest-power.ts";
import { withMembers } from "./members.ts";

/** Called many times a second for as long as a cluster runs, so it must not scan the event log. */
export function statusOf(context: LiveContext): ClusterStatus {
  const reported = stateOf(context);
  const { incidents, rig } = context;
  const vms = (reported.vms ?? [])
    .map((vm) => withReplies(vm, incidents.silentSites(vm.vm), incidents.whyUnchecked(vm.vm)))
    .map((vm) => withMembers(vm, rig, reported.dr));
  const application = incidents.application();
  const distance = distanceOf(context);
  const apart = distance !== undefined && distance.rttMs > 0 && { distance };
  const found = { vms, ...(application && { application }), ...apart };
  const status = { ...reported, ...found, incidents: incidents.list() };
  return { ...status, alerts: alertsOf(status, context) };
}

/** Real sites have a round trip, but no known distance. */
export function distanceOf(context: LiveContext): ClusterStatus["distance"] {
  if (usesRealSites(context.rig.bed)) return undefined;
  const { routeFactor, unit } = context;
  const rttMs = distanceNow(context)?.rttMs ?? 0;
  return { miles: Number(milesOfRtt(rttMs, routeFactor).toFixed(1)), rttMs, unit };
}

/** What the hosts report: the status without the probe's findings, alerts and incidents. */
export function stateOf(context: LiveContext): ClusterStatus {
  return withRecoverySite(clusterStatusOf(context), context);
}

/** The state of a process that does not run or reply; otherwise null. */
export function outageOf(name: string, alive: boolean, status: ClusterStatus): string | null {
  if (status.unpowered?.includes(name) === true) return "powered off";
  if (!alive) return stateName("dead");
  if (status.paused?.includes(name) === true) return stateName("paused");
  return status.unreachable?.some((process) => process.name === name) ? "unreachable" : null;
}

function isSilent(rig: Rig, process: string): boolean {
  return (
    rig.isPaused(process) || (rig.unreachable?.().some(({ name }) => name === process) ?? false)
  );
}

/** A silent host cannot report that it has lost the VM, so its state is unknown. */
function currentHosts(rig: Rig): readonly HostView[] {
  const unknown = { derived: null, right: null, runs: false, suspended: false };
  return rig.hosts().map((view) => (isSilent(rig, view.host) ? { ...view, ...unknown } : view));
}

function withRecoverySite(status: ClusterStatus, context: LiveContext): ClusterStatus {
  const dr = context.rig.drStatus?.();
  if (dr === undefined) return status;
  if (dr.active?.site === "primary") return { ...status, dr };
  // The VM at the primary site still runs, but with its guest powered off.
  const hosts = status.hosts.map((host) => ({ ...host, runs: false }));
  const active =
    dr.active === null || isSilent(context.rig, dr.active.host) ? null : dr.active.host;
  const away = { hosts, active, serving: active !== null, inSync: false, redundant: false };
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
  const paused = [...topology.hosts, ...others].filter((process) => rig.isPaused(process));
  const darkSites = faults
    .list()
    .filter(({ fault, state }) => fault === "cut-site-power" && state === "active")
    .map(({ target }) => siteOf(target, topology));
  return {
    ...(pool === undefined ? {} : { pool }),
    name,
    level: levelOf(vmName(0)),
    vm: rig.serviceName ?? vmName(0),
    vms: vmsOfRig(rig).map((vm) =>
      vmStatusOf(onVm(rig, vm), { vm, level: levelOf(vm), dataDir: context.dataDir }),
    ),
    proxy: rig.proxy,
    now: rig.now(),
    hosts: currentHosts(rig),
    unreachable: rig.unreachable?.() ?? [],
    paused,
    unpowered: paused.filter((process) => darkSites.includes(siteOf(process, topology))),
    others: others.map((process) => ({ name: process, alive: rig.alive(process) })),
    clients: rig.clients(),
    faults: faults.list(),
    runDir: rig.real.runDir,
  };
}

const resyncPercentOf = eventFold(
  () => 0,
  (percent, event) => {
    if (event.what === "session") return 0;
    if (event.what !== "resync") return percent;
    if (event.state === "done") return 100;
    return event.state === "progress" ? Number(event.percent) : 0;
  },
);

const levelsOf = eventFold(
  () => new Map<string, number>(),
  (levels, { what, source, level }) =>
    what === "state" && typeof level === "number" ? levels.set(source, level) : levels,
);

/** The level at the host that runs the VM. */
export function runningLevelOf(rig: Rig): number | undefined {
  const active = rig.hosts().find(({ host, runs }) => runs && !isSilent(rig, host));
  return active && levelsOf(rig).get(`host ${active.host}`);
}

interface VmContext extends Pick<LiveContext, "dataDir"> {
  readonly vm: string;
  readonly level: number;
}

/** The status of one VM on a mirrored pair of hosts, or in a pool of hosts with shared storage. */
function vmStatusOf(rig: RealRig, { vm, level, dataDir }: VmContext): VmStatus {
  const hosts = currentHosts(rig);
  const active = hosts.find(({ runs, suspended }) => runs && !suspended)?.host ?? null;
  const isCopying = hosts.some(({ derived }) => derived === "resync-source");
  return {
    vm,
    level: rig.hosts().some(({ derived }) => derived === "unprotected") ? null : level,
    active,
    serving: active !== null,
    resyncPercent: isCopying ? resyncPercentOf(rig) : null,
    ...redundancyOf({ active, hosts, health: healthOf(rig, dataDir) }, rig),
    clients: rig.clients(),
    hosts,
    ...guestPowerOf(rig),
  };
}

const reportsOf = eventFold(
  () => new Map<string, readonly ComponentHealth[]>(),
  (reports, event) => {
    if (event.what === "health")
      reports.set(event.source, event.components as readonly ComponentHealth[]);
    if (event.what === "exit") reports.delete(sourceOf(String(event.process)));
    return reports;
  },
);

function sourceOf(host: string): string {
  return host === RECOVERY_HOST ? RECOVERY_SOURCE : `host ${host}`;
}

/** A dead or silent host is left out, and a restarted one until it has reported again. */
export function healthOf(
  rig: Rig,
  dataDir?: string,
  hosts: readonly string[] = rig.topology.hosts,
): readonly HostHealth[] {
  const reports = reportsOf(rig);
  return hosts.flatMap((host) => {
    const components = reports.get(sourceOf(host));
    return components === undefined || !rig.alive(host) || isSilent(rig, host)
      ? []
      : { host, components: components.map((component) => withHint(component, dataDir)) };
  });
}

function withHint(
  component: ComponentHealth,
  dataDir = "the file system that holds this host's disk",
): HostHealth["components"][number] {
  if (component.state === "ok") return component;
  const freeSpace = `Free space in ${dataDir}. The host then takes its disk back by itself.`;
  return { ...component, hint: component.isFull === true ? freeSpace : HINTS[component.code] };
}
