/**
 * Decides from its hosts' reports whether a pair is redundant. Waits for recovery poll these tests.
 *
 * `derived` is the state that a host reports. In `duplex` the copies are in sync and either host
 * can take over. `right` is what a host may do without its peer: with `open` it needs a quorum
 * grant to go standalone, with `elected` it needs none, and with `ceded` it may not.
 */

import { isReplicating } from "../../record/dr.ts";
import type { ClusterSpec, HostView, Rig } from "../../rig/rig.ts";

type Topology = Pick<ClusterSpec, "quorum" | "peerLoss">;

/** The VM is served and the pair is duplex, or pre-elected if it has no quorum service. */
export function isRedundant(views: readonly HostView[], topology: Topology): boolean {
  if (topology.quorum === "none" && topology.peerLoss === "preferred") return isPreElected(views);
  return (
    views.every(({ alive, derived, right }) => alive && derived === "duplex" && right === "open") &&
    views.length >= 2 &&
    isRunning(views)
  );
}

/**
 * Redundant and serving without a quorum service: only one host may go standalone. This reads the
 * persisted rights, because the reported state changes before them.
 */
export function isPreElected(views: readonly HostView[]): boolean {
  const rights = views.map(({ right }) => right);
  return (
    views.every(({ alive, derived }) => alive && derived === "pre-elected") &&
    rights.includes("elected") &&
    rights.includes("ceded") &&
    isRunning(views)
  );
}

/** The VM runs without a second copy, as its operator chose, and both hosts know it. */
export function isUnprotected(views: readonly HostView[]): boolean {
  return views.every(({ derived }) => derived === "unprotected") && isRunning(views);
}

/** The VM, or else every VM, has the redundancy that its operator asked for. */
export function hasWantedRedundancy(rig: Rig, topology: Topology, vm?: string): boolean {
  const { vms } = rig.topology;
  if (vm === undefined && vms !== undefined) {
    return vms.every((each) => hasWantedRedundancy(rig, topology, each));
  }
  if (rig.drStatus !== undefined && !isReplicating(rig.drStatus())) return false;
  const views = rig.hosts(vm);
  return isRedundant(views, topology) || isUnprotected(views);
}

function isRunning(views: readonly HostView[]): boolean {
  return views.some(({ alive, runs }) => alive && runs);
}
