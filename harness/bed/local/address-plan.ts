/**
 * Derives every address and port of a run from its cluster number n. A run owns 127.n.0.0/16, so
 * concurrent runs cannot collide:
 *
 *     127.n.0.1        the number's reservation, Toxiproxy's API, a live cluster's control port
 *     127.n.j.i        host i on NIC j (alink0 1, alink1 2, mgmt 3, business 4);
 *                      services from i = 101, switches from i = 201
 *     127.n.(100+j).x  the proxy side of the x-th link on NIC j, which the dialler connects to
 *     127.n.(200+s).v  VM v, for the clients of site s
 *
 * Ports are the same on every host, as on real machines. They are below 32768, outside the
 * ephemeral range.
 */

import type { Endpoint } from "../../../node/ports/process-file.ts";
import { RECOVERY_HOST } from "../../record/dr.ts";
import type { ClusterSpec, LinkName, Topology } from "../../rig/rig.ts";
import { drLinksOf, recoveryHostsOf } from "../../systems/pair/dr/dr-site.ts";
import { vmNamesOf } from "../../systems/vm/vms.ts";

const NIC = { alink0: 1, alink1: 2, mgmt: 3, business: 4 } as const;
type Nic = keyof typeof NIC;

const ALINKS = ["alink0", "alink1"] as const;
const RECOVERY_PLACE = 100;
const SERVICE_FIRST = 101;
const SWITCH_FIRST = 201;
const PROXY_SIDE = 100;
const CLIENT_SIDE = 200;

const PORT = {
  control: 7001,
  alink: 7002,
  mgmt: 7003,
  quorum: 7004,
  lan: 7005,
  trunk: 7006,
  wan: 7008,
  reservation: 7009,
  clusterControl: 7010,
  proxyApi: 8474,
  client: 6379,
} as const;

/** Cluster numbers run from 1 to this. */
export const CLUSTER_NUMBER_MAX = 250;

export interface Members extends Pick<Topology, "roles" | "sites">, Pick<ClusterSpec, "dr"> {
  /** Default: those of a pair, from `routesOf`. */
  readonly routes?: readonly Route[];
  /** In order: the lower one dials the A-links. */
  readonly hosts: readonly string[];
  readonly services: readonly string[];
  /** One per site. */
  readonly switches: readonly string[];
  /** On every switch, in order. */
  readonly vms: readonly string[];
}

const SERVICES = { none: [], one: ["q1"], two: ["q1", "q2"] } as const;
const SWITCHES = { one: ["s1"], two: ["s1", "s2"] } as const;

export function membersOf({
  quorum,
  switches,
  vms,
  dr,
}: Pick<ClusterSpec, "dr" | "quorum" | "switches" | "vms">): Members {
  return {
    hosts: ["a", "b"],
    services: SERVICES[quorum],
    switches: SWITCHES[switches],
    vms: vmNamesOf({ vms }),
    ...(dr === undefined ? {} : { dr, roles: { [RECOVERY_HOST]: "site" } }),
  };
}

export interface LinkPlan extends LinkName {
  /** The proxy's address, which the dialler connects to. */
  readonly listen: Endpoint;
  /** The listener's own address. */
  readonly upstream: Endpoint;
  /** The dialler's own address on that NIC; null where it has only one. */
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
  const { vms, routes: _routes, dr: _dr, ...places } = members;
  const { hosts, services, switches } = places;
  const place = placeOf(members);
  const links = planLinks(number, members, place);
  const control = [...hosts, ...services, ...switches, ...recoveryHostsOf({ links })].map(
    (name) =>
      [name, { address: addressOf(number, "mgmt", place(name)), port: PORT.control }] as const,
  );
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
    topology: { ...places, ...(vms.length > 1 ? { vms } : {}), links: links.map(nameOfLink) },
  };
}

/** The endpoint that a run binds to reserve its cluster number. */
export function reservationOf(number: number): Endpoint {
  return { address: `127.${number}.0.1`, port: PORT.reservation };
}

/** Every address that a process of the run binds, the reservation not among them. */
export function boundEndpoints(plan: AddressPlan): readonly Endpoint[] {
  return [
    plan.proxyApi,
    plan.clusterControl,
    ...plan.control.values(),
    ...plan.links.map(({ listen }) => listen),
    ...plan.clients.values(),
    // Several diallers share a listener.
    ...new Map(
      plan.links.map(({ upstream }) => [`${upstream.address}:${upstream.port}`, upstream]),
    ).values(),
  ];
}

type Place = (name: string) => number;

function placeOf({ hosts, services, switches }: Members): Place {
  const places = new Map([
    [RECOVERY_HOST, RECOVERY_PLACE],
    ...hosts.map((name, index) => [name, index + 1] as const),
    ...services.map((name, index) => [name, SERVICE_FIRST + index] as const),
    ...switches.map((name, index) => [name, SWITCH_FIRST + index] as const),
  ]);
  return (name) => places.get(name) ?? 0;
}

export interface Route extends Omit<LinkName, "id"> {
  readonly nic: Nic;
  readonly port: number;
}

function planLinks(number: number, members: Members, place: Place): readonly LinkPlan[] {
  const used = new Map<Nic, number>();
  return (members.routes ?? routesOf(members)).map(({ nic, port, ...link }) => {
    const { dialler, listener, channel } = link;
    const nth = (used.get(nic) ?? 0) + 1;
    used.set(nic, nth);
    return {
      id: `${dialler}>${listener}/${channel}`,
      ...link,
      listen: { address: `127.${number}.${PROXY_SIDE + NIC[nic]}.${nth}`, port },
      upstream: { address: addressOf(number, nic, place(listener)), port },
      from: addressOf(number, nic, place(dialler)),
    };
  });
}

/** Which end dials each link. This defines the direction of a one-way cut. */
export function routesOf({ hosts, services, switches, dr }: Members): readonly Route[] {
  const pairs = hosts.flatMap((lower, index) =>
    hosts.slice(index + 1).map((higher) => ({ lower, higher })),
  );
  const between = (listeners: readonly string[], channel: "quorum" | "lan"): readonly Route[] =>
    hosts.flatMap((dialler) =>
      listeners.map((listener) => {
        return { dialler, listener, channel, nic: "business", port: PORT[channel] } as const;
      }),
    );
  return [
    ...pairs.flatMap(({ lower, higher }): readonly Route[] => [
      ...ALINKS.map((nic) => {
        return { dialler: lower, listener: higher, channel: nic, nic, port: PORT.alink } as const;
      }),
      // The opposite direction, so that each host can detect a dead peer by dialling it.
      { dialler: higher, listener: lower, channel: "mgmt", nic: "mgmt", port: PORT.mgmt },
    ]),
    ...between(services, "quorum"),
    ...between(switches, "lan"),
    ...trunksOf(switches),
    ...drLinksOf({ dr }, { hosts, switches }).map(
      (link): Route => ({
        ...link,
        nic: "business",
        port: link.channel === "wan" ? PORT.wan : PORT.lan,
      }),
    ),
  ];
}

/** Each site's switch dials those after it. */
function trunksOf(switches: readonly string[]): readonly Route[] {
  return switches.flatMap((dialler, index) =>
    switches.slice(index + 1).map((listener): Route => {
      return { dialler, listener, channel: "trunk", nic: "business", port: PORT.trunk };
    }),
  );
}

function addressOf(number: number, nic: Nic, place: number): string {
  return `127.${number}.${NIC[nic]}.${place}`;
}

function nameOfLink({ id, dialler, listener, channel, delayMs }: LinkPlan): LinkName {
  return { id, dialler, listener, channel, ...(delayMs === undefined ? {} : { delayMs }) };
}
