/**
 * Turns a running cluster's status into the `ClusterView` that the web console renders: the overall
 * state, headline figures (facts), sites, VMs, links and alerts. The rig is the harness's handle on
 * the cluster, and `dr` is its disaster-recovery site.
 */

import { median } from "../../../../harness/check/shared/stats.ts";
import { type DrStatus, isReplicating, RECOVERY_HOST } from "../../../../harness/record/dr.ts";
import type { RealRig } from "../../../../harness/rig/rig.ts";
import { isBetweenSites } from "../../../../harness/rig/sites.ts";
import { vmsOfRig } from "../../../../harness/vm/vm-view.ts";
import type {
  Action,
  Alert,
  ClusterView,
  LinkItem,
  Site,
  State,
} from "../../../../reports/console/view.ts";
import type { Fact } from "../../../../reports/model/fact.ts";
import { counted, formatMs } from "../../../../reports/model/format.ts";
import type { FaultView } from "../../../run/steps/by-hand.ts";
import { HOST_STALLED, MACHINE_BUSY } from "../alerts/recent.ts";
import { applicationFacts } from "../application.ts";
import { isUnchecked } from "../availability.ts";
import { type CommandPlace, withCommandsAt } from "../commands.ts";
import type { LiveContext } from "../context.ts";
import type { ClusterStatus, VmStatus } from "../control/control.ts";
import { distanceNow, hasTwoSites } from "../distance.ts";
import { memberFacts } from "../members.ts";
import { statusOf } from "../status.ts";
import { command, FAULT_BUTTONS, faultActions, isActive } from "./actions.ts";
import { logOf } from "./activity.ts";
import type { LinkReading } from "./link-meter.ts";
import { sitesOf, systemFacts, systemSites, systemTrouble } from "./site-view.ts";
import { bad, degraded, good, neutral } from "./states.ts";
import { hasDiverged, needsResolve, vmItems } from "./vm-view.ts";

export function clusterView(
  context: LiveContext,
  readings: readonly LinkReading[],
  place: CommandPlace,
): ClusterView {
  const status = statusOf(context);
  const { name, faults } = status;
  const alerts = [...alertItems(status, place), ...drAlerts(status)];
  const links = readings.map((link) => linkItem(link, faults));
  const past = status.alerts?.filter(({ isPast }) => isPast) ?? [];
  const request = faults.some(isActive) ? { op: "heal", id: null } : null;
  const { rig } = context;
  const hasVms = vmsOfRig(rig).length > 0;
  const hasProblem = alerts.length > past.length || links.some(({ isDown }) => isDown);
  return {
    name,
    state: (hasVms ? null : systemTrouble(rig)) ?? overallState(status, hasProblem),
    facts: [
      ...applicationFacts(status),
      ...memberFacts(status),
      roundTripFact(context, readings),
      ...poolFacts(status),
      ...drFacts(status),
      ...(hasVms ? [redundancyFact(status), activeFact(status)] : systemFacts(status)),
    ],
    sites: hasVms ? [...sitesOf(status, rig), ...recoverySites(status)] : systemSites(status, rig),
    vms: vmItems(
      status,
      context.planRestart !== undefined && status.dr === undefined,
      context.guest,
    ),
    links,
    alerts,
    healAll: { label: "Heal all", title: "Heal all faults", request },
    distance: distanceNow(context),
    log: logOf(context.rig),
    startedAtMs: startOf(rig),
  };
}

const starts = new WeakMap<RealRig, number>();

/** A view is sent whenever it changes, so this follows the wall clock only when that is set. */
function startOf(rig: RealRig): number {
  const start = Math.round(Date.now() - rig.now() / 1_000);
  if (Math.abs(start - (starts.get(rig) ?? 0)) > 1_000) starts.set(rig, start);
  return starts.get(rig) ?? start;
}

function overallState(status: ClusterStatus, hasProblem: boolean): State {
  const { vms = [], alerts = [], application } = status;
  if (vms.some(hasDiverged)) return bad("split brain");
  if (!vms.every((vm) => vm.serving) || application?.isDown === true) return bad("outage");
  const isExposed = vms.some(({ level, redundant }) => level !== null && !redundant);
  if (isUnchecked(status) && !isExposed) return degraded("not checked");
  if (isExposed || hasProblem) return degraded("degraded");
  const codes = alerts.map(({ code }) => code);
  if (codes.includes(MACHINE_BUSY)) return degraded("machine busy");
  return codes.includes(HOST_STALLED) ? degraded("host stalled") : good("healthy");
}

function redundancyFact({ vms = [] }: ClusterStatus): Fact {
  const count = vms.filter(({ redundant }) => redundant).length;
  return {
    label: "redundant VMs",
    value: `${count} of ${vms.length}`,
    detail: "VMs that would be served after the loss of a host",
    tone: count === vms.length ? "pass" : "unknown",
  };
}

export function activeFact({ vms = [] }: Pick<ClusterStatus, "vms">): Fact {
  const served = vms.filter(({ serving, active }) => serving && active !== null);
  const hosts = [...new Set(served.flatMap(({ active }) => active ?? []))].sort();
  return {
    label: hosts.length > 1 ? "active hosts" : "active host",
    value: hosts.join(", ") || "none",
    detail: `serving ${served.length} of ${counted(vms.length, "VM")}`,
    tone: served.length === vms.length ? undefined : "fail",
  };
}

/** How many host failures a pool tolerates. Its hosts restart VMs from shared storage. */
function poolFacts({ pool }: ClusterStatus): readonly Fact[] {
  if (pool === undefined) return [];
  const { tolerates, required } = pool;
  const detail = tolerates < 0 ? "the pool cannot run all VMs" : `${required} required`;
  const tone = tolerates >= required ? "pass" : "fail";
  return [
    { label: "failures tolerated", value: counted(Math.max(0, tolerates), "host"), detail, tone },
  ];
}

function roundTripFact(context: LiveContext, links: readonly LinkReading[]): Fact {
  const { topology, proxy } = context.rig;
  const wantedMs = distanceNow(context)?.rttMs ?? 0;
  const hasSites = hasTwoSites(topology);
  const times = links
    .filter((link) =>
      hasSites ? isBetweenSites(link, topology) : topology.hosts.includes(link.listener),
    )
    .flatMap(({ rttMs }) => rttMs ?? []);
  const rttMs = median(times);
  return {
    label: "round trip",
    value: rttMs === null ? "no reply" : formatMs(rttMs),
    detail: hasSites
      ? `measured; the distance needs ${formatMs(wantedMs)}, and ${proxy} delays by whole ms`
      : `between the hosts, measured through ${proxy}`,
  };
}

function linkItem(link: LinkReading, faults: readonly FaultView[]): LinkItem {
  const { id, dialler, listener, state, rttMs } = link;
  const isDown = state !== "up" && state !== "measuring";
  const target = { on: id, name: `link ${id}`, isUp: state !== "cut" };
  return {
    name: id,
    ends: [dialler, listener],
    state: isDown ? bad(state) : state === "up" ? good(state) : neutral(state),
    detail: rttMs === null ? "" : formatMs(rttMs),
    isDown,
    actions: faultActions(FAULT_BUTTONS.link, target, faults),
  };
}

/** The most urgent first. */
export function alertItems(
  { vms = [], faults, alerts = [] }: Pick<ClusterStatus, "vms" | "faults" | "alerts">,
  place: CommandPlace,
): readonly Alert[] {
  // "Heal all" is enabled only while a fault is active. Otherwise the hint keeps its command.
  const withButton = (hint: string): string =>
    faults.some(isActive) ? hint.replace("Run `faultline heal`.", "Click Heal all.") : hint;
  return [
    ...vms.filter(needsResolve).map(divergenceAlert),
    ...faults.filter(isActive).map(faultAlert),
    ...alerts.map(({ code, details, hint, isPast = false }) => ({
      message: code,
      isPast,
      hint: `${details.join("; ")}. ${withCommandsAt(withButton(hint), place)}`,
      actions: [],
    })),
  ];
}

function divergenceAlert({ vm, hosts }: VmStatus): Alert {
  return {
    message: `The copies of ${vm} have diverged`,
    hint: "Choose the host whose data is kept.",
    actions: hosts.map(({ host, alive }) => ({
      label: `Keep ${host}`,
      title: `Keep ${host}'s copy of ${vm}`,
      warning: "The VM loses the writes that only the other host has.",
      request: command(alive ? host : null, { operator: "resolve", vm, keep: host }),
    })),
  };
}

function faultAlert({ id, fault, target, proof }: FaultView): Alert {
  return {
    message: `Fault ${id}: ${fault} of ${target}`,
    hint: proof?.why ?? "",
    actions: [{ label: "Heal", title: `Heal fault ${id}`, request: { op: "heal", id } }],
  };
}

function drFacts({ dr }: ClusterStatus): readonly Fact[] {
  if (dr === undefined) return [];
  const { lagMs, link, sites } = dr;
  return [
    {
      label: "DR lag",
      value: lagMs === null ? "unknown" : formatMs(lagMs),
      detail: `${link}; primary ${sites.primary}, recovery ${sites.recovery}`,
      tone: isReplicating(dr) ? undefined : "unknown",
    },
  ];
}

function drAlerts({ dr, alerts = [] }: ClusterStatus): readonly Alert[] {
  const isExplained = alerts.some(
    ({ code }) => code === "dr-site-down" || code === "dr-copy-stale",
  );
  if (dr === undefined || isReplicating(dr) || isExplained) return [];
  const hint = "Restore the WAN and both sites. If the active site is lost, force the move.";
  return [{ message: "The DR copy is not current", hint, actions: [] }];
}

function recoverySites({ dr, vm, faults }: ClusterStatus): readonly Site[] {
  if (dr === undefined) return [];
  const role = dr.sites.recovery;
  const losses = (["primary", "recovery"] as const).flatMap((on) => {
    const warning = "Every host of the site is killed, and the WAN is cut.";
    const button = { fault: "lose-site", label: `Lose ${on}`, undo: `Restore ${on}`, warning };
    return faultActions([button], { on, name: "site", isUp: true }, faults);
  });
  const host = {
    id: RECOVERY_HOST,
    name: `host ${RECOVERY_HOST}`,
    state: role === "down" ? bad(role) : isReplicating(dr) ? good(role) : degraded(role),
    detail: "",
    vms: role === "active" ? [vm] : [],
    components: [],
    actions: [...moves(dr), ...losses],
  };
  return [{ name: "Recovery site", nodes: [host], actions: [] }];
}

/** The planned and the forced promotion of whichever site is the replica. */
function moves(dr: DrStatus): readonly Action[] {
  const isBack = dr.sites.recovery === "active" || dr.sites.primary === "replica";
  const [way, site, host] = isBack
    ? ["back", "primary", "active"]
    : ["over", "recovery", RECOVERY_HOST];
  const operator = `dr-fail${way}`;
  return [
    {
      label: `Fail ${way}`,
      title: `Fail ${way} to the ${site} site`,
      warning: "The VM stops, ships its last writes and boots at the other site.",
      request: command(isReplicating(dr) ? host : null, { operator }),
    },
    {
      label: `Force fail${way}`,
      title: `Force fail${way} to the ${site} site`,
      warning: "Acknowledged writes that have not reached that site are lost.",
      request: command(host, { operator, force: true }),
    },
  ];
}
