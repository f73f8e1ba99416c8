/**
 * Defines "serving" and "redundant" for `status`, the console, `/healthz` and the metrics. A VM
 * serves while clients at some site get replies. It is redundant if they would also be served after
 * the loss of either host.
 */

import { isReplicating } from "../../../harness/record/dr.ts";
import type { HostView, RealRig } from "../../../harness/rig/rig.ts";
import { stateName } from "../../../reports/trace/columns.ts";
import { isCut } from "../../faults/link-cuts.ts";
import { STEPS } from "./commands.ts";
import type { ClusterStatus, HostHealth, VmStatus } from "./control/control.ts";

type Reported = Pick<VmStatus, "active" | "hosts"> & { readonly health: readonly HostHealth[] };

/** What the hosts' reports show. `withReplies` then adds what the probe sees. */
export function redundancyOf(
  vm: Reported,
  rig: RealRig,
): Required<Pick<VmStatus, "inSync" | "redundant" | "health">> {
  const { active, hosts, health } = vm;
  const pool = rig.capacity?.();
  const inSync =
    active !== null &&
    (pool === undefined ? hosts.filter(isInSync).length >= 2 : pool.tolerates > 0);
  const obstacles = inSync ? hosts.map((view) => obstacleOf(view, vm, rig)) : [];
  const obstacle = obstacles.find((found) => found !== null);
  if (obstacle === undefined) return { inSync, redundant: inSync, health };
  // Each host checks only the copies.
  const corrected = health.map(({ host, components }) => ({
    host,
    components: components.map((component) =>
      component.name === "redundancy" && component.state === "ok"
        ? ({ ...component, state: "degraded", code: "not-redundant", ...obstacle } as const)
        : component,
    ),
  }));
  return { inSync, redundant: false, health: corrected };
}

/** A hung application stays on its host, so the loss of the other one would not bring it back. */
export function withReplies(
  vm: VmStatus,
  silentSites: readonly string[],
  unchecked?: VmStatus["unchecked"],
): VmStatus {
  const serving = vm.active !== null && silentSites.length < vm.clients.length;
  const redundant = serving && vm.redundant;
  return { ...vm, serving, ...(serving && unchecked && { unchecked }), redundant };
}

/** The guest's ping, or the application's write, does not show whether it serves. */
export function isUnchecked({ vms = [], application }: ClusterStatus): boolean {
  return application?.writes === "not-checked" || vms.some((vm) => vm.unchecked !== undefined);
}

/** The name of a host's state. Both hosts report the same one for what is a state of the pair. */
export function hostStateName(view: HostView, vm: VmStatus | undefined): string {
  const { derived, right } = view;
  if (derived === "redirect")
    return right === "sole" ? "serving its disk to the peer" : "using the peer's disk";
  if (derived === "duplex" && vm?.redundant === false) return "in sync";
  if (derived === "pre-elected")
    return right === "ceded" ? "in sync (needs its peer)" : "in sync (pre-elected to continue)";
  return stateName(derived ?? "starting");
}

/** The hosts of a pool do not check their client network, so only an injected cut is known there. */
export function hasClientNetwork(
  host: string,
  { health = [] }: Pick<VmStatus, "health">,
  rig: RealRig,
): boolean {
  const components = health.find((report) => report.host === host)?.components;
  const nic = components?.find(({ name }) => name === "nic");
  if (nic !== undefined) return nic.state === "ok";
  const links = rig.topology.links.filter(
    ({ dialler, channel }) => dialler === host && channel === "lan",
  );
  return links.length === 0 || links.some(({ id }) => !isCut(id, rig));
}

/** `duplex`: either host can take over. `pre-elected`: the survivor is agreed in advance. */
function isInSync({ derived }: HostView): boolean {
  return derived === "duplex" || derived === "pre-elected";
}

/** Why this host could not serve clients alone, although it has the data. */
function obstacleOf(
  view: HostView,
  vm: Reported,
  rig: RealRig,
): { readonly detail: string; readonly hint: string } | null {
  const { host, right, derived } = view;
  if (!isInSync(view) && derived !== "member") return null;
  if (!hasClientNetwork(host, vm, rig))
    return { detail: `clients cannot reach host ${host}`, hint: "Restore its client network." };
  if (right !== "ceded") return null;
  const detail = `host ${host} may not continue standalone`;
  if (rig.topology.services.length === 0)
    return { detail, hint: "Both hosts need a quorum service for that." };
  return {
    detail: `${detail}: its peer is pre-elected, as when heartbeats are confirmed too late or a quorum service is out of reach`,
    hint: `Repair the links, or ${STEPS.longerTimeout}.`,
  };
}

/** Whether the VM has all the protection that the operator has set up. */
export function isProtected(vm: VmStatus, { dr, pool }: ClusterStatus, rig: RealRig): boolean {
  if (dr !== undefined && !isReplicating(dr)) return false;
  if (vm.level === null || dr?.active?.site === "recovery") return vm.active !== null;
  if (pool !== undefined || rig.topology.services.length > 0) return vm.redundant;
  // Without a quorum service, one host may never continue standalone.
  return vm.inSync === true && vm.hosts.every(({ host }) => hasClientNetwork(host, vm, rig));
}
