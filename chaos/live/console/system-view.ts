/** The nodes of a system without VMs: an adapter's servers, or the services of a compose file. */
import type { HostView, RealRig } from "../../../harness/rig/rig.ts";
import { siteOf } from "../../../harness/rig/sites.ts";
import type { NodeItem, Site, State } from "../../../reports/console/view.ts";
import type { Fact } from "../../../reports/model/fact.ts";
import { isServed } from "../../run/timeline/converge.ts";
import type { ClusterStatus } from "../control/control.ts";
import { hasTwoSites } from "../distance.ts";
import { FAULT_BUTTONS, faultActions } from "./actions.ts";
import { bad, degraded, good, outageOf } from "./states.ts";

export function systemSites(status: ClusterStatus, rig: RealRig): readonly Site[] {
  const { topology } = rig;
  const nodes = [
    ...status.hosts.map((host) => serverNode(host, status)),
    ...status.others.map(({ name, alive }): NodeItem => {
      const target = { on: name, name, isUp: alive };
      return {
        ...bareNode(name, outageOf(name, alive, status) ?? good("up")),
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
    ...bareNode(host, outageOf(host, alive, status) ?? state),
    detail: addresses.join(", ") || "No published port",
    actions: faultActions(
      FAULT_BUTTONS.server,
      { on: host, name: host, isUp: alive },
      status.faults,
    ),
  };
}

/** Null while every node does its part. */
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
