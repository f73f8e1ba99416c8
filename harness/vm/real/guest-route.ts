/**
 * Plans how each switch forwards clients to a native guest, an unmodified program with its own TCP
 * port. The result goes into the configuration files of switches and hosts.
 *
 * Client bytes bypass the host's process, which needs two mechanisms
 * (docs/internals/protocol/switch.md):
 * - A route lease is a host's time-limited permission for the switch to forward to its guest.
 * - A link loop is a connection from the switch to itself, through a proxy that gets one link's
 *   delays and cuts. A packet waits for the loop of each link on its path, so link faults still
 *   affect clients.
 */
import type { Endpoint, GuestRouteFile } from "../../../node/ports/process-file.ts";
import type { AddressPlan, LinkPlan, Members } from "../../bed/local/address-plan.ts";
import { ROUTE_LEASE_PORT } from "../routes.ts";

type Path = GuestRouteFile["paths"][number];

const A_LINKS = ["alink0", "alink1"];

/** Gives every switch a loop for each link that its clients' traffic may cross. */
export function withLinkLoops(members: Members): Members {
  const routes = members.routes.map((route) =>
    ["lan", "trunk", ...A_LINKS].includes(route.channel)
      ? { ...route, loopOwners: members.switches }
      : route,
  );
  return { ...members, routes };
}

/** Where the switch at the end of this link accepts route leases. Undefined for other guests. */
export function routeLeasesOf({ loops, upstream }: LinkPlan): Endpoint | undefined {
  return loops === undefined ? undefined : { address: upstream.address, port: ROUTE_LEASE_PORT };
}

/** Undefined unless the guest is native. */
export function guestRouteOf(name: string, { links }: AddressPlan): GuestRouteFile | undefined {
  const lans = links.filter(({ channel }) => channel === "lan");
  const ownLan = lans.find(({ listener }) => listener === name);
  const leases = ownLan === undefined ? undefined : routeLeasesOf(ownLan);
  if (leases === undefined) return undefined;
  const trunk = links.find(({ channel }) => channel === "trunk");
  const loops = links.flatMap(({ id, loops = [] }) =>
    loops
      .filter(({ owner }) => owner === name)
      .map(({ listen, upstream }) => ({ link: id, dial: listen, listen: upstream })),
  );
  const aLinks = links.filter(({ channel }) => A_LINKS.includes(channel));
  const bridges = lans
    .filter(({ listener }) => listener === name)
    .flatMap((lan) => aLinks.flatMap((aLink) => bridgeOver(lan, aLink) ?? []));
  return { leases, loops, paths: [...lans.map((lan) => pathOver(lan, trunk, name)), ...bridges] };
}

/** Hosts dial their switches, so a request crosses a host's link backward. */
function pathOver(lan: LinkPlan, trunk: LinkPlan | undefined, from: string): Path {
  const host = lan.dialler;
  const lastHop = { link: lan.id, direction: "backward" } as const;
  if (lan.listener === from || trunk === undefined) return { host, via: "lan", hops: [lastHop] };
  const direction = trunk.dialler === from ? "forward" : "backward";
  return { host, via: "trunk", hops: [{ link: trunk.id, direction }, lastHop] };
}

/** The path through the host of `lan` to its peer. Null if that host is no end of the A-link. */
function bridgeOver(lan: LinkPlan, aLink: LinkPlan): Path | null {
  const isForward = aLink.dialler === lan.dialler;
  if (!isForward && aLink.listener !== lan.dialler) return null;
  return {
    host: isForward ? aLink.listener : aLink.dialler,
    via: "bridge",
    link: aLink.channel,
    hops: [
      { link: lan.id, direction: "backward" },
      { link: aLink.id, direction: isForward ? "forward" : "backward" },
    ],
  };
}
