/** The networks, ports and links that the pair and the pool have in common. */
import type { Route } from "../../bed/local/address-plan.ts";
import type { ClusterSpec } from "../../rig/rig.ts";

/** The network and port of each kind of link. */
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

/** A switch accepts route leases on this port of its `lan` address. */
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
