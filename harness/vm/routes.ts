/**
 * Helpers with which the mirrored pair and the shared-storage pool list their links. A route is one
 * link: the node that dials, the node that listens, and a channel (the kind of link) that fixes its
 * network and port.
 */
import type { Route } from "../bed/local/address-plan.ts";
import type { ClusterSpec } from "../rig/rig.ts";

/**
 * The network and port of each kind of link. The A-links carry replication, `mgmt` carries
 * heartbeats, `lan` joins a host to a switch, `trunk` joins two switches, and `wan` leads to the
 * recovery site.
 */
const CHANNELS = {
  alink0: { network: 1, port: 7002 },
  alink1: { network: 2, port: 7002 },
  mgmt: { network: 3, port: 7003 },
  quorum: { network: 4, port: 7004 },
  storage: { network: 4, port: 7004 },
  lan: { network: 4, port: 7005 },
  trunk: { network: 4, port: 7006 },
  wan: { network: 4, port: 7008 },
} as const;
type Channel = keyof typeof CHANNELS;

/**
 * On this port of its `lan` address, a switch accepts route leases: a host's time-limited
 * permissions to forward clients to its guest.
 */
export const ROUTE_LEASE_PORT = 7007;

export function switchesIn({ switches }: Pick<ClusterSpec, "switches">): readonly string[] {
  return switches === "two" ? ["s1", "s2"] : ["s1"];
}

/** Which end dials defines the direction of a one-way cut. */
export function route(dialler: string, listener: string, channel: Channel): Route {
  return { dialler, listener, channel, ...CHANNELS[channel] };
}

/** A link from every dialler to every listener. */
export function routesBetween(
  diallers: readonly string[],
  listeners: readonly string[],
  channel: Channel,
): readonly Route[] {
  return diallers.flatMap((from) => listeners.map((to) => route(from, to, channel)));
}

/** Every two of the names, in their order. */
export function pairsOf(names: readonly string[]): readonly (readonly [string, string])[] {
  return names.flatMap((lower, index) =>
    names.slice(index + 1).map((higher) => [lower, higher] as const),
  );
}
