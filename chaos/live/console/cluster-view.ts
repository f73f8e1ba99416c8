/** Turns a live cluster's status into what the console shows. */
import { percentile } from "../../../harness/check/stats.ts";
import { type DrStatus, isReplicating, RECOVERY_HOST } from "../../../harness/record/dr.ts";
import { type HostView, has, type RealRig } from "../../../harness/rig/rig.ts";
import { isBetweenSites, siteOf } from "../../../harness/rig/sites.ts";
import type {
  Action,
  Alert,
  ClusterView,
  LinkItem,
  NodeItem,
  Site,
  State,
} from "../../../reports/console/view.ts";
import type { Fact } from "../../../reports/model/fact.ts";
import { counted, ms, whole } from "../../../reports/model/format.ts";
import { stateView } from "../../../reports/model/host-states.ts";
import type { FaultView } from "../../run/timeline/by-hand.ts";
import { isServed } from "../../run/timeline/converge.ts";
import { MACHINE_BUSY } from "../alerts/recent.ts";
import { type CommandPlace, withCommandsAt } from "../commands.ts";
import type { LiveContext } from "../context.ts";
import type { ClusterStatus, VmStatus } from "../control/control.ts";
import { distanceNow, hasTwoSites } from "../distance.ts";
import { statusOf } from "../status.ts";
import { command, FAULT_BUTTONS, faultActions, isActive } from "./actions.ts";
import { logOf } from "./activity.ts";
import type { LinkReading } from "./link-meter.ts";
import { bad, degraded, good, neutral, outageBadge } from "./states.ts";
import { hasDiverged, isStandalone, needsResolve, vmItems } from "./vm-view.ts";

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
  const hasVms = has(rig, "vm");
  const hasProblem = alerts.length > past.length || links.some(({ isDown }) => isDown);
  return {
    name,
    state: (hasVms ? null : systemTrouble(rig)) ?? overallState(status, hasProblem),
    facts: [
      roundTripFact(context.rig, readings),
      ...poolFacts(status),
      ...drFacts(status),
      ...(hasVms ? [redundancyFact(status)] : systemFacts(status)),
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
  };
}

function overallState({ vms = [], alerts = [] }: ClusterStatus, hasProblem: boolean): State {
  if (vms.some(hasDiverged)) return bad("split brain");
  if (vms.some(({ active }) => active === null)) return bad("outage");
  const isExposed = vms.some(({ level, redundant }) => level !== null && !redundant);
  if (isExposed || hasProblem) return degraded("degraded");
  const isBusy = alerts.some(({ code }) => code === MACHINE_BUSY);
  return isBusy ? degraded("machine busy") : good("healthy");
}

function redundancyFact({ vms = [] }: ClusterStatus): Fact {
  const count = vms.filter(({ redundant }) => redundant).length;
  return {
    label: "redundant VMs",
    value: `${count} of ${vms.length}`,
    detail: "VMs that another host is ready to take over",
    tone: count === vms.length ? "pass" : "unknown",
  };
}

function poolFacts({ pool }: ClusterStatus): readonly Fact[] {
  if (pool === undefined) return [];
  const { tolerates, required } = pool;
  const detail = tolerates < 0 ? "the pool cannot run all VMs" : `${required} required`;
  const tone = tolerates >= required ? "pass" : "fail";
  return [
    { label: "failures tolerated", value: counted(Math.max(0, tolerates), "host"), detail, tone },
  ];
}

function roundTripFact({ topology, proxy }: RealRig, links: readonly LinkReading[]): Fact {
  const hasSites = hasTwoSites(topology);
  const times = links
    .filter((link) =>
      hasSites ? isBetweenSites(link, topology) : topology.hosts.includes(link.listener),
    )
    .flatMap(({ rttMs }) => rttMs ?? []);
  const median = percentile(times, 0.5);
  return {
    label: "round trip",
    value: median === null ? "no reply" : ms(median),
    detail: `between the ${hasSites ? "sites" : "hosts"}, measured through ${proxy}`,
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
    detail: rttMs === null ? "" : ms(rttMs),
    isDown,
    actions: faultActions(FAULT_BUTTONS.link, target, faults),
  };
}

/** The most urgent first. */
function alertItems(
  { vms = [], faults, alerts = [] }: ClusterStatus,
  place: CommandPlace,
): readonly Alert[] {
  return [
    ...vms.filter(needsResolve).map(divergenceAlert),
    ...faults.filter(isActive).map(faultAlert),
    ...alerts.map(({ code, details, hint }) => ({
      message: code,
      hint: `${details.join("; ")}. ${withCommandsAt(hint, place)}`,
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
      value: lagMs === null ? "unknown" : `${whole(lagMs)} ms`,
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

function sitesOf(status: ClusterStatus, rig: RealRig): readonly Site[] {
  const nodes = [
    ...status.hosts.map((host) => hostNode(host, status)),
    ...status.others
      .filter(({ name }) => name !== RECOVERY_HOST)
      .map((other) => otherNode(other, status, rig)),
  ];
  const at = (site: string | null): NodeItem[] =>
    nodes.filter(({ id }) => siteOf(id, rig.topology) === site);
  const sites = ["a", "b"].flatMap((site) => {
    const [host] = at(site);
    if (host === undefined) return [];
    const target = { on: host.id, name: `site ${site}`, isUp: true };
    const actions = faultActions(FAULT_BUTTONS.site, target, status.faults);
    return { name: `Site ${site}`, nodes: at(site), actions };
  });
  const rest = { name: sites.length === 0 ? "Site" : "Third site", nodes: at(null), actions: [] };
  return [...sites, rest].filter((site) => site.nodes.length > 0);
}

function hostNode({ host, alive }: HostView, status: ClusterStatus): NodeItem {
  const { vms = [], faults, pool } = status;
  const name = `host ${host}`;
  const running = vms
    .filter(
      ({ active, hosts }) =>
        active === host || hosts.some((it) => it.host === host && isStandalone(it)),
    )
    .map(({ vm }) => vm);
  const outage = outageBadge(host, alive, status);
  const isUp = alive && status.unpowered?.includes(host) !== true;
  const views = vms.flatMap(({ hosts }) => hosts.filter((view) => view.host === host));
  const buttons = [...FAULT_BUTTONS.host, ...(pool === undefined ? FAULT_BUTTONS.disk : [])];
  return {
    id: host,
    name,
    state: outage ?? hostState(views),
    detail: "",
    vms: outage === null ? running : [],
    components: componentsOf(host, vms),
    actions: faultActions(buttons, { on: host, name, isUp }, faults),
  };
}

/** A host has a state for each VM. One that needs attention is shown first. */
function hostState(views: readonly HostView[]): State {
  const states = views.map(({ derived }) => derived ?? "starting");
  const settled = ["duplex", "unprotected"];
  const label =
    states.find((it) => !settled.includes(it)) ?? settled.find((it) => states.includes(it));
  return label === undefined ? good("up") : stateView(label);
}

/** Each component in the worst state that any VM reports for it. Colour is never the only sign. */
function componentsOf(host: string, vms: readonly VmStatus[]): readonly State[] {
  const reports = vms.flatMap(
    ({ health = [] }) => health.find((it) => it.host === host)?.components ?? [],
  );
  return [...new Set(reports.map(({ name }) => name))].map((name) => {
    const states = reports.filter((it) => it.name === name).map(({ state }) => state);
    if (states.includes("failed")) return bad(`${name} failed`);
    return states.includes("degraded") ? degraded(`${name} degraded`) : good(name);
  });
}

function otherNode(
  { name: id, alive }: ClusterStatus["others"][number],
  status: ClusterStatus,
  rig: RealRig,
): NodeItem {
  const node = { id, state: outageBadge(id, alive, status) ?? good("up"), vms: [], components: [] };
  if (rig.topology.switches.includes(id)) {
    return {
      ...node,
      name: `switch ${id}`,
      detail: "Forwards clients to the active host",
      actions: [],
    };
  }
  if (status.pool !== undefined) {
    const target = { on: id, name: id, isUp: alive };
    const actions = faultActions(FAULT_BUTTONS.storage, target, status.faults);
    return { ...node, name: id, detail: "Holds the disks of all VMs", actions };
  }
  const name = `quorum service ${id}`;
  const actions = faultActions(FAULT_BUTTONS.quorum, { on: id, name, isUp: alive }, status.faults);
  return { ...node, name, detail: "Decides which host may continue", actions };
}

function systemSites(status: ClusterStatus, rig: RealRig): readonly Site[] {
  const { topology } = rig;
  const nodes = [
    ...status.hosts.map((host) => serverNode(host, status)),
    ...status.others.map(({ name, alive }): NodeItem => {
      const target = { on: name, name, isUp: alive };
      return {
        ...bareNode(name, outageBadge(name, alive, status) ?? good("up")),
        detail: "Witness",
        actions: faultActions(FAULT_BUTTONS.witness, target, status.faults),
      };
    }),
  ];
  if (!hasTwoSites(topology)) return [{ name: "Site", nodes, actions: [] }];
  const at = (site: string | null): NodeItem[] =>
    nodes.filter(({ id }) => siteOf(id, topology) === site);
  const sites = ["a", "b"].map((site): Site => {
    const on = topology.hosts.find((host) => siteOf(host, topology) === site) ?? "";
    const target = { on, name: `site ${site}`, isUp: true };
    const actions = faultActions(FAULT_BUTTONS.site, target, status.faults);
    return { name: `Site ${site}`, nodes: at(site), actions };
  });
  const third = { name: "Third site", nodes: at(null), actions: [] };
  return third.nodes.length === 0 ? sites : [...sites, third];
}

function bareNode(name: string, state: State): Omit<NodeItem, "detail" | "actions"> {
  return { id: name, name, state, vms: [], components: [] };
}

function serverNode({ host, alive, derived }: HostView, status: ClusterStatus): NodeItem {
  const role = derived ?? "no reply";
  const state = ["waiting", "no reply"].includes(role) ? degraded(role) : good(role);
  const addresses = status.clients
    .filter(({ site }) => site === host)
    .map(({ address, port }) => `${address}:${port}`);
  return {
    ...bareNode(host, outageBadge(host, alive, status) ?? state),
    detail: addresses.join(", ") || "No published port",
    actions: faultActions(
      FAULT_BUTTONS.server,
      { on: host, name: host, isUp: alive },
      status.faults,
    ),
  };
}

/** Null while every node does its part. */
function systemTrouble(rig: RealRig): State | null {
  if (!isServed(rig)) return bad("outage");
  return rig.isRedundant() ? null : degraded("degraded");
}

function systemFacts({ vm: system, hosts, paused = [] }: ClusterStatus): readonly Fact[] {
  const up = hosts.filter(({ host, alive }) => alive && !paused.includes(host));
  const primaries = up.filter(({ derived }) => derived === "primary").map(({ host }) => host);
  const primary = primaries.length === 0 ? "" : `; primary: ${primaries.join(" and ")}`;
  return [
    {
      label: "nodes running",
      value: `${up.length} of ${hosts.length}`,
      detail: system + primary,
      tone: up.length === hosts.length ? "pass" : "unknown",
    },
  ];
}
