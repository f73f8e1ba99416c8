/**
 * Where the processes of a cluster are, and the link delays and timeouts that follow.
 * With two switches, the first host and switch are at site a and the second ones at site b.
 *
 * A switch is the process that forwards a site's clients to the active host.
 */
import { type Distance, type Timing, timingFor } from "../../node/core/timing.ts";
import type { Geography, LinkName, SiteName, Topology } from "./rig.ts";

type Ends = Pick<LinkName, "dialler" | "listener" | "delayMs">;
type Places = Omit<Topology, "links">;

const SITES = ["a", "b"] as const;

/** Null for a quorum service at a third site, and for everything in a cluster with one switch. */
export function siteOf(process: string, places: Places): SiteName | null {
  const { hosts, switches, services, quorumSite } = places;
  const given = places.sites?.[process];
  if (given !== undefined) return given === "third" ? null : given;
  if (switches.length < 2) return null;
  const site = services.includes(process)
    ? quorumSite?.[services.indexOf(process)]
    : SITES[Math.max(hosts.indexOf(process), switches.indexOf(process))];
  return site === undefined || site === "third" ? null : site;
}

/** True for a link between site a and site b. */
export function isBetweenSites({ dialler, listener }: Ends, places: Places): boolean {
  const from = siteOf(dialler, places);
  const to = siteOf(listener, places);
  return from !== null && to !== null && from !== to;
}

/** One-way delay of a link in milliseconds: 0 inside a site. */
export function distanceOf(link: Ends, topology: Places, geography: Geography): number {
  if (link.delayMs !== undefined) return link.delayMs;
  const { linkDelayMs, quorumSite, quorumRtt = 2 * linkDelayMs } = geography;
  const places = { ...topology, quorumSite };
  if (siteOf(link.listener, places) !== null) return isBetweenSites(link, places) ? linkDelayMs : 0;
  return places.services.includes(link.listener) ? quorumRtt / 2 : linkDelayMs;
}

/** The round trips that the hosts' timeouts are sized for, in whole milliseconds. */
export function assumedDistance(geography: Geography): Distance {
  const { linkDelayMs, assumedRtt = 2 * linkDelayMs, quorumRtt = 0 } = geography;
  return { peer: Math.ceil(assumedRtt), quorum: Math.ceil(Math.max(assumedRtt, quorumRtt)) };
}

export function timingOf(geography: Geography): Timing {
  const { failureTimeout: silence, lease } = geography;
  return timingFor(assumedDistance(geography), { silence, lease });
}

/** The hosts whose frames cross a link although they are not its ends: a trunk relays for all. */
export function relayedOver(
  { channel }: Pick<LinkName, "channel">,
  { hosts }: Pick<Topology, "hosts">,
): readonly string[] {
  return channel === "trunk" ? hosts : [];
}
