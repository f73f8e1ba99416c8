/**
 * Derives every address and port of a run from its cluster number n. A run owns 127.n.0.0/16, so
 * concurrent runs cannot collide:
 *
 *     127.n.0.1        the number's reservation, Toxiproxy's API, a live cluster's control port
 *     127.n.j.i        node i on network j: hosts from i = 1, services from 101, switches from 201,
 *                      and others downwards from 100
 *     127.n.(50+j).x   the relay behind the proxy of the x-th link on network j, if it has one
 *     127.n.(100+j).x  the proxy side of the x-th link on network j, which the dialler connects to
 *     127.n.(150+j).x  that proxy's twin, if it has one (`local-links.ts`)
 *     127.n.(200+s).v  VM v, for the clients of site s
 *
 * Ports are the same on every host, as on real machines. They are below 32768, outside the
 * ephemeral range. Where loopback has only 127.0.0.1, `port-block.ts` rewrites the plan.
 */

import type { Endpoint } from "../../../node/ports/process-file.ts";
import type { LinkName, Topology } from "../../rig/rig.ts";
import { nodesOf } from "../../rig/targets.ts";

/** The network of the control endpoints. */
const CONTROL_NETWORK = 3;
const OTHER_LAST = 100;
const SERVICE_FIRST = 101;
const SWITCH_FIRST = 201;
const RELAY_SIDE = 50;
const PROXY_SIDE = 100;
const TWIN_SIDE = 150;
const CLIENT_SIDE = 200;

const PORT = {
  control: 7001,
  reservation: 7009,
  clusterControl: 7010,
  proxyApi: 8474,
  client: 6379,
  /** The first `LoopPlan`'s proxy and its owner's listener, both on the link's proxy address. */
  loopProxy: 7100,
  loopOwner: 7200,
} as const;

/** Cluster numbers run from 1 to this. */
export const CLUSTER_NUMBER_MAX = 250;

/** The nodes and links that a system needs from a test bed, the environment that runs it. */
export interface Members extends Omit<Topology, "links" | "clientLinks" | "vms"> {
  readonly routes: readonly Route[];
  readonly clientRoutes?: readonly Route[];
  /** Each has a client address on every switch. */
  readonly vms: readonly string[];
  /** Set if the guest is a compose service, whose clients keep using this port. */
  readonly servicePort?: number | undefined;
}

/** A link to plan: the node `dialler` connects to the node `listener`. */
export interface Route extends Omit<LinkName, "id"> {
  /** A node has one address on each network, 1 to 4. */
  readonly network: number;
  readonly port: number;
  /** The system puts a relay of its own between the proxy and the listener. */
  readonly hasRelay?: boolean;
  /** Routes of one group share their proxy's address, so their ports must differ. */
  readonly addressGroup?: string;
  /** Nodes that each get a `LoopPlan` for this link. */
  readonly loopOwners?: readonly string[];
}

export function topologyOf(members: Members): Topology {
  const { vms, routes, clientRoutes, servicePort: _port, ...nodes } = members;
  return {
    ...nodes,
    ...(vms.length > 1 ? { vms } : {}),
    links: routes.map(nameOfLink),
    ...(clientRoutes === undefined ? {} : { clientLinks: clientRoutes.map(nameOfLink) }),
  };
}

/**
 * A loop: an extra proxy with the same delays and cuts as a link. Its owner, a node, connects to
 * itself through it, so that this traffic gets the link's faults too.
 */
export interface LoopPlan {
  readonly owner: string;
  readonly listen: Endpoint;
  readonly upstream: Endpoint;
}

export interface LinkPlan extends LinkName {
  readonly clusterNumber: number;
  /** The proxy's address, which the dialler connects to. */
  readonly listen: Endpoint;
  /** The listener's own address. */
  readonly upstream: Endpoint;
  /** Where the proxy connects instead, if the route has a relay. */
  readonly relay?: Endpoint;
  readonly loops?: readonly LoopPlan[];
  /** The dialler's own address on that network; null where it has only one. */
  readonly from: string | null;
}

export interface AddressPlan {
  readonly number: number;
  readonly reservation: Endpoint;
  readonly proxyApi: Endpoint;
  /** The control port through which other commands reach a live cluster. */
  readonly clusterControl: Endpoint;
  /** By process name; not through a proxy. */
  readonly control: ReadonlyMap<string, Endpoint>;
  readonly links: readonly LinkPlan[];
  readonly vms: readonly string[];
  /** By `switch/vm`. */
  readonly clients: ReadonlyMap<string, Endpoint>;
  readonly topology: Topology;
}

export function planAddresses(number: number, members: Members): AddressPlan {
  const { vms, switches } = members;
  const place = placeOf(members);
  const links = planLinks(number, members, place);
  const control = nodesOf(members).map((name) => {
    const address = addressOf(number, CONTROL_NETWORK, place(name));
    return [name, { address, port: PORT.control }] as const;
  });
  const clients = vms.flatMap((vm, index) =>
    switches.map((name, site) => {
      const address = `127.${number}.${CLIENT_SIDE + site + 1}.${index + 1}`;
      return [`${name}/${vm}`, { address, port: PORT.client }] as const;
    }),
  );
  return {
    number,
    reservation: reservationOf(number),
    proxyApi: { address: `127.${number}.0.1`, port: PORT.proxyApi },
    clusterControl: { address: `127.${number}.0.1`, port: PORT.clusterControl },
    control: new Map(control),
    links,
    vms,
    clients: new Map(clients),
    topology: topologyOf(members),
  };
}

/** The endpoint that a run binds to reserve its cluster number. */
export function reservationOf(number: number): Endpoint {
  return { address: `127.${number}.0.1`, port: PORT.reservation };
}

/** Where the twin of a link's proxy listens. */
export function twinEndpointOf({ listen }: LinkPlan): Endpoint {
  const [, number = 0, side = 0, nth = 0] = listen.address.split(".").map(Number);
  return { address: addressOf(number, side - PROXY_SIDE + TWIN_SIDE, nth), port: listen.port };
}

/** Every address that a process of the run binds, except the reservation. */
export function boundEndpoints(plan: AddressPlan): readonly Endpoint[] {
  return [
    plan.proxyApi,
    plan.clusterControl,
    ...plan.control.values(),
    ...plan.links.map(({ listen }) => listen),
    ...plan.links.flatMap(({ loops = [] }) =>
      loops.flatMap((loop) => [loop.listen, loop.upstream]),
    ),
    ...plan.clients.values(),
    // Several diallers share a listener.
    ...new Map(
      plan.links.map(({ upstream }) => [`${upstream.address}:${upstream.port}`, upstream]),
    ).values(),
  ];
}

type Place = (name: string) => number;

function placeOf({ hosts, services, switches, others = [] }: Members): Place {
  const places = new Map([
    ...others.map((name, index) => [name, OTHER_LAST - index] as const),
    ...hosts.map((name, index) => [name, index + 1] as const),
    ...services.map((name, index) => [name, SERVICE_FIRST + index] as const),
    ...switches.map((name, index) => [name, SWITCH_FIRST + index] as const),
  ]);
  return (name) => places.get(name) ?? 0;
}

function planLinks(number: number, members: Members, place: Place): readonly LinkPlan[] {
  const { routes, clientRoutes = [] } = members;
  const groupsOn = new Map<number, (string | Route)[]>();
  return [...routes, ...clientRoutes].map((route) => {
    const { dialler, listener, network, port } = route;
    const group = route.addressGroup ?? route;
    const groups = groupsOn.get(network) ?? [];
    if (!groups.includes(group)) groupsOn.set(network, [...groups, group]);
    const nth = (groupsOn.get(network)?.indexOf(group) ?? 0) + 1;
    const relay = { address: addressOf(number, RELAY_SIDE + network, nth), port };
    const address = addressOf(number, PROXY_SIDE + network, nth);
    const loops = route.loopOwners?.map((owner, index) => ({
      owner,
      listen: { address, port: PORT.loopProxy + index },
      upstream: { address, port: PORT.loopOwner + index },
    }));
    return {
      ...nameOfLink(route),
      clusterNumber: number,
      listen: { address, port },
      upstream: { address: addressOf(number, network, place(listener)), port },
      from: addressOf(number, network, place(dialler)),
      ...(route.hasRelay === true ? { relay } : {}),
      ...(loops === undefined ? {} : { loops }),
    };
  });
}

function addressOf(number: number, network: number, place: number): string {
  return `127.${number}.${network}.${place}`;
}

function nameOfLink(route: Route): LinkName {
  const {
    network: _network,
    port: _port,
    hasRelay: _relay,
    addressGroup: _group,
    loopOwners: _owners,
    ...link
  } = route;
  return { id: `${link.dialler}>${link.listener}/${link.channel}`, ...link };
}
