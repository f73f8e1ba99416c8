/**
 * Builds the web console's picture of each site and its nodes, with their states and buttons.
 * `sitesOf` is for Faultline's own hosts, switches and quorum services. `systemSites` is for an
 * external system without VMs, such as etcd. The hosts of a `pool` share one storage, so they have
 * no disk buttons.
 */

import { RECOVERY_HOST } from "../../../../harness/record/dr.ts";
import type { HostView, RealRig } from "../../../../harness/rig/rig.ts";
import { siteOf } from "../../../../harness/rig/sites.ts";
import type { NodeItem, Site, State } from "../../../../reports/console/view.ts";
import type { Fact } from "../../../../reports/model/fact.ts";
import { stateView } from "../../../../reports/model/host-states.ts";
import { isServed } from "../../../run/steps/converge.ts";
import { hostStateName } from "../availability.ts";
import type { ClusterStatus, VmStatus } from "../control/control.ts";
import { hasTwoSites } from "../distance.ts";
import { FAULT_BUTTONS, faultActions } from "./actions.ts";
import { bad, degraded, good, outageBadge } from "./states.ts";
import { isStandalone } from "./vm-view.ts";

export function sitesOf(status: ClusterStatus, rig: RealRig): readonly Site[] {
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
        active === host || hosts.some((view) => view.host === host && isStandalone(view)),
    )
    .map(({ vm }) => vm);
  const outage = outageBadge(host, alive, status);
  const isUp = alive && status.unpowered?.includes(host) !== true;
  const buttons = [...FAULT_BUTTONS.host, ...(pool === undefined ? FAULT_BUTTONS.disk : [])];
  return {
    id: host,
    name,
    state: outage ?? hostState(host, vms),
    detail: "",
    vms: outage === null ? running : [],
    components: componentsOf(host, vms),
    actions: faultActions(buttons, { on: host, name, isUp }, faults),
  };
}

/** A host has a state for each VM. One that needs attention is shown first. */
function hostState(host: string, vms: readonly VmStatus[]): State {
  const states = vms.flatMap((vm) =>
    vm.hosts
      .filter((view) => view.host === host)
      .map((view) => ({
        ...stateView(view.derived ?? "starting"),
        label: hostStateName(view, vm),
      })),
  );
  const settled = ["duplex", "unprotected"].map((state) => stateView(state).label);
  const rankOf = ({ label }: State): number => settled.indexOf(label);
  return states.toSorted((left, right) => rankOf(left) - rankOf(right))[0] ?? good("up");
}

/** Each component in the worst state that any VM reports for it. Colour is never the only sign. */
function componentsOf(host: string, vms: readonly VmStatus[]): readonly State[] {
  const reports = vms.flatMap(
    ({ health = [] }) => health.find((health) => health.host === host)?.components ?? [],
  );
  return [...new Set(reports.map(({ name }) => name))].map((name) => {
    const states = reports.filter((report) => report.name === name).map(({ state }) => state);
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

export function systemSites(status: ClusterStatus, rig: RealRig): readonly Site[] {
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

/** The overall state of a system without VMs. Null while it serves and is redundant. */
export function systemTrouble(rig: RealRig): State | null {
  if (!isServed(rig)) return bad("outage");
  return rig.isRedundant() ? null : degraded("degraded");
}

export function systemFacts({ vm: system, hosts, paused = [] }: ClusterStatus): readonly Fact[] {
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
