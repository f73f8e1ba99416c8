/**
 * Derives the processes, sites and proxied links of a cluster from its adapter, the module that
 * describes a third-party system. A link leads from the connecting node (`dialler`) to the
 * `listener`.
 */

import type { Members, Route } from "../../bed/local/address-plan.ts";
import type { Geography, SiteName } from "../../rig/rig.ts";
import type { Adapter } from "./adapter.ts";
import { clientPortOf } from "./settings.ts";

/** The number of the one subnet that an adapter's nodes use: the third byte of their addresses. */
export const NETWORK = 4;

const SITES = ["a", "b"] as const;

/** The dialler of the links from a site's clients. */
export function clientsAt(site: SiteName): string {
  return `clients-${site}`;
}

/** @param leader changes places with the first node, so that it is at site a */
export function membersOfAdapter(adapter: Adapter, geography: Geography, leader?: string): Members {
  const { nodes, witnesses = [], ports, peerAddresses: hasRelay = false } = adapter;
  const { linkDelayMs, quorumRtt = 2 * linkDelayMs } = geography;
  const hosts =
    leader === undefined
      ? nodes
      : nodes.with(nodes.indexOf(leader), nodes[0] ?? leader).with(0, leader);
  const names = [...nodes, ...witnesses];
  const sites = Object.fromEntries(
    [...hosts, ...witnesses].map((name, index) => [name, SITES[index] ?? "third"] as const),
  );
  const delayOf = (...ends: readonly (string | undefined)[]): number => {
    if (ends[0] === ends[1]) return 0;
    return ends.includes("third") ? quorumRtt / 2 : linkDelayMs;
  };
  const everyPair = names.flatMap((from) =>
    names.filter((to) => to !== from).map((to) => [from, to] as const),
  );
  const routes = (adapter.links ?? everyPair).flatMap(([dialler, listener]) =>
    ports.map((port): Route => {
      const channel = ports.length === 1 ? "peer" : `peer${port}`;
      const delayMs = delayOf(sites[dialler], sites[listener]);
      // Servers such as ZooKeeper take one host for all ports of a peer.
      const addressGroup = `${dialler}>${listener}`;
      const route = { dialler, listener, channel, network: NETWORK, port, delayMs };
      return { ...route, hasRelay, addressGroup };
    }),
  );
  const members = { hosts, services: witnesses, switches: [], vms: [], sites, routes };
  if (adapter.clientProxies !== true) return members;
  const port = clientPortOf(adapter);
  const clientRoutes = SITES.flatMap((site) =>
    nodes.map((listener): Route => {
      const dialler = clientsAt(site);
      const delayMs = delayOf(site, sites[listener]);
      return { dialler, listener, channel: "lan", network: NETWORK, port, delayMs };
    }),
  );
  return { ...members, clientRoutes };
}

/** The methods that its clients can call. */
export function operationsOfAdapter({ operations = [] }: Adapter): readonly string[] {
  return ["ping", "read", "write", ...operations];
}
