/**
 * Places a cluster's nodes at the sites of `--ssh`, and plans its addresses. Every site uses the
 * same loopback plan (local/address-plan.ts), and a link between two sites gets a relay behind its
 * proxy. The relay is a pair of agents, the harness's programs at the two sites:
 *
 *     node → proxy → agent ══ TLS, to the site's one port ══ agent → node
 */
import { randomInt } from "node:crypto";
import { invariant } from "../../../node/core/invariant.ts";
import type { Endpoint } from "../../../node/ports/process-file.ts";
import {
  type AddressPlan,
  boundEndpoints,
  CLUSTER_NUMBER_MAX,
  type Members,
  planAddresses,
} from "../local/address-plan.ts";
import { SPARE_CLIENT_PORT } from "../local/cluster-number.ts";
import type { OpenSite } from "./connect.ts";
import { type Place, siteError } from "./sites.ts";

/** If so many numbers are taken at a site, the cause is not another run. */
const ATTEMPTS_MAX = 8;

type Nodes = Pick<Members, "hosts" | "services" | "switches" | "quorumSite">;

/** A cluster with one switch has it at site a, where its clients are. */
export function placeOf(node: string, { hosts, services, switches, quorumSite }: Nodes): Place {
  if (services.includes(node)) return quorumSite?.[services.indexOf(node)] ?? "third";
  return Math.max(hosts.indexOf(node), switches.indexOf(node)) === 0 ? "a" : "b";
}

export class Layout {
  readonly sites: readonly OpenSite[];
  readonly plan: AddressPlan;

  constructor(sites: readonly OpenSite[], plan: AddressPlan) {
    this.sites = sites;
    this.plan = plan;
  }

  siteOf(node: string): OpenSite {
    const place = placeOf(node, this.plan.topology);
    const found = this.sites.find(({ site }) => site.name === place);
    invariant(found !== undefined, "a plan that needs a missing site is refused");
    return found;
  }

  nodesAt(site: OpenSite): readonly string[] {
    return [...this.plan.control.keys()].filter((node) => this.siteOf(node) === site);
  }

  /**
   * Joins the links that cross sites. The controller and all clients are at site a, so the control
   * channels and client addresses of the other sites are brought there in the same way.
   */
  async startRelays(): Promise<void> {
    const { links, control, clients, topology } = this.plan;
    const [home = ""] = topology.hosts;
    await Promise.all([
      ...links.map(({ id, dialler, listener, relay, upstream }) =>
        this.#relay(id, { node: dialler, at: relay ?? upstream }, { node: listener, at: upstream }),
      ),
      ...[...control, ...clients].map(([key, at]) => {
        const [node = ""] = key.split("/");
        return this.#relay(key, { node: home, at }, { node, at });
      }),
    ]);
  }

  async #relay(channel: string, entrance: End, target: End): Promise<void> {
    const from = this.siteOf(entrance.node);
    const to = this.siteOf(target.node);
    if (from === to) return;
    await to.session.call("expose", channel, target.at);
    await from.session.call("forward", entrance.at, to.site.name, channel);
  }
}

interface End {
  readonly node: string;
  readonly at: Endpoint;
}

/**
 * Reserves one cluster number at every site.
 * @throws HarnessError SITE_FAILED
 */
export async function reserveLayout(sites: readonly OpenSite[], members: Members): Promise<Layout> {
  for (let attempt = 1; ; attempt += 1) {
    const plan = planOf(randomInt(CLUSTER_NUMBER_MAX) + 1, members);
    const endpoints = [...boundEndpoints(plan), ...plan.links.flatMap(({ relay }) => relay ?? [])];
    const taken = await Promise.all(
      sites.map(({ session }) => session.call("reserve", plan.reservation, endpoints)),
    );
    const index = taken.findIndex((endpoint) => endpoint !== null);
    const busy = sites[index];
    if (busy === undefined) return new Layout(sites, plan);
    if (attempt < ATTEMPTS_MAX) continue;
    const hint = "End the program that listens on it. Two sites cannot be the same machine.";
    throw siteError(busy.site, `port ${taken[index]?.port} of its loopback is in use`, hint);
  }
}

function planOf(number: number, members: Members): AddressPlan {
  const routes = members.routes.map((route) => ({
    ...route,
    hasRelay: placeOf(route.dialler, members) !== placeOf(route.listener, members),
  }));
  const plan = planAddresses(number, { ...members, routes });
  // Any of the user's machines may run a Redis on the usual port.
  const clients = [...plan.clients].map(([key, { address }]): [string, Endpoint] => [
    key,
    { address, port: SPARE_CLIENT_PORT },
  ]);
  return { ...plan, clients: new Map(clients) };
}
