/**
 * Decides whether a pool host may run VMs. It needs a lease from the shared storage, and a place in
 * the largest network partition. `PoolHost` reports its peers' heartbeats and the storage's
 * replies, and asks `fenceReason` before it handles any event.
 */
import type { HostId } from "../identity.ts";
import type { Instant } from "../units.ts";
import type { LiveHost, PoolState } from "./messages.ts";
import type { PoolTiming } from "./timing.ts";

export class Membership {
  /** The largest partition, according to the latest state. */
  members: readonly HostId[] = [];
  readonly #host: HostId;
  readonly #timing: PoolTiming;
  readonly #lastHeartbeats = new Map<
    HostId,
    { readonly at: Instant; readonly isStorageReachable: boolean }
  >();
  #lastStorageReplyAt: Instant = Number.NEGATIVE_INFINITY;
  #leasedUntil: Instant = Number.NEGATIVE_INFINITY;
  /** Since when the host has been outside the largest partition. Null while it is inside. */
  #outsideSince: Instant | null = Number.NEGATIVE_INFINITY;

  constructor(host: HostId, timing: PoolTiming) {
    this.#host = host;
    this.#timing = timing;
  }

  heartbeatFrom(peer: HostId, isStorageReachable: boolean, now: Instant): void {
    this.#lastHeartbeats.set(peer, { at: now, isStorageReachable });
  }

  /** The hosts whose network heartbeats arrive. */
  peers(now: Instant): readonly HostId[] {
    return [...this.#lastHeartbeats]
      .filter(([, { at }]) => now - at < this.#timing.timeout)
      .map(([peer]) => peer);
  }

  update(state: PoolState, now: Instant): void {
    // A host that lost its lease rejoins only once the largest partition includes it.
    if (!this.hasLease(now)) this.#outsideSince = Number.NEGATIVE_INFINITY;
    // The lease counts from the request. A reply that was delayed must not extend it.
    this.#leasedUntil = state.sentAt + this.#timing.timeout;
    this.#lastStorageReplyAt = now;
    this.members = survivors(state);
    this.#outsideSince = this.members.includes(this.#host) ? null : (this.#outsideSince ?? now);
  }

  get leaseUntil(): Instant {
    return this.#leasedUntil;
  }

  hasLease(now: Instant): boolean {
    return now < this.#leasedUntil;
  }

  /** This turns false well before the lease expires, so that the peers learn of it in time. */
  isStorageReachable(now: Instant): boolean {
    return now - this.#lastStorageReplyAt < this.#timing.timeout / 2;
  }

  /** Whether all of `hosts` are reachable and have lost the storage, so none can restart a VM. */
  isStorageLostBy(hosts: readonly HostId[], now: Instant): boolean {
    const peers = this.peers(now);
    return hosts.every((host) =>
      host === this.#host
        ? !this.isStorageReachable(now)
        : peers.includes(host) && this.#lastHeartbeats.get(host)?.isStorageReachable === false,
    );
  }

  /** Why the host must fence itself, or null if it may run VMs. */
  fenceReason(now: Instant): string | null {
    if (!this.hasLease(now)) return "the storage lease expired";
    // Hosts notice a failure up to a heartbeat apart, so a brief exclusion means nothing.
    const isExcluded = now - (this.#outsideSince ?? now) >= this.#timing.fenceDelay;
    return isExcluded ? "outside the largest partition" : null;
  }
}

/**
 * The survival rule, which every host evaluates on the same reply of the storage, so that all
 * agree. Returns the hosts that survive, in order of name. A partition is a group of hosts that
 * reach the storage and are connected by links that work in both directions. The largest one
 * survives; a tie goes to the one that runs more VMs, then to the one with the lowest host name.
 */
export function survivors({ slots, vms }: Pick<PoolState, "slots" | "vms">): readonly HostId[] {
  const vmsIn = (hosts: readonly HostId[]): number =>
    vms.filter(({ owner }) => owner !== null && hosts.includes(owner)).length;
  const ranked = partitionsOf(slots).sort(
    (left, right) => right.length - left.length || vmsIn(right) - vmsIn(left),
  );
  return ranked[0] ?? [];
}

/** The connected components of the hosts, by breadth-first search. */
function partitionsOf(slots: readonly LiveHost[]): HostId[][] {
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
