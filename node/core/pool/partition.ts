/** The survival rule. Every host evaluates it on the same heartbeat slots, so all agree. */
import type { HostId } from "../identity.ts";
import type { PoolState, Slot } from "./messages.ts";

/**
 * The hosts that survive, in order of name. A partition is a group of hosts that reach the storage
 * and are connected by links that work in both directions. The largest one survives; a tie goes to
 * the one that runs more VMs, then to the one with the lowest host name.
 */
export function survivors({ slots, vms }: Pick<PoolState, "slots" | "vms">): readonly HostId[] {
  const vmsIn = (hosts: readonly HostId[]): number =>
    vms.filter(({ owner }) => owner !== null && hosts.includes(owner)).length;
  const ranked = partitionsOf(slots).sort(
    (left, right) => right.length - left.length || vmsIn(right) - vmsIn(left),
  );
  return ranked[0] ?? [];
}

function partitionsOf(slots: readonly Slot[]): HostId[][] {
  const unvisited = new Set(slots.toSorted((left, right) => (left.host < right.host ? -1 : 1)));
  const partitions: HostId[][] = [];
  for (const first of unvisited) {
    unvisited.delete(first);
    const reached = [first];
    for (const { host, peers } of reached) {
      for (const other of unvisited) {
        if (!peers.includes(other.host) || !other.peers.includes(host)) continue;
        unvisited.delete(other);
        reached.push(other);
      }
    }
    partitions.push(reached.map(({ host }) => host).sort());
  }
  return partitions;
}
