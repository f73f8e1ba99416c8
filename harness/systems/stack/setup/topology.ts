/**
 * Derives the sites and links of a stack (the services of a compose file), and refuses runs that
 * they cannot support. A node is one container. Two nodes have a link if they share a network.
 */

import { networkOwner } from "../../../docker/file/deployment.ts";
import { serversBehind } from "../../../docker/file/kinds.ts";
import {
  behindPublished,
  CLIENT_NODES,
  nodesNamed,
  requireService,
  type Stack,
  type StackNode,
  unknownService,
} from "../../../docker/file/stack.ts";
import type { PlannedRun } from "../../../rig/definition.ts";
import type { LinkName, SiteName, SystemSpec, Topology } from "../../../rig/rig.ts";
import { HarnessError } from "../../../support/errors.ts";
import { operationsOfStack, optionsOf, type StackOptions } from "./options.ts";
import { addressesOf } from "./published.ts";

type Nodes = Pick<Stack, "nodes">;
type Site = SiteName | "third";

/** @throws HarnessError BAD_SCENARIO for an unknown name */
export function requireNodes(stack: Nodes, name: string): readonly StackNode[] {
  const nodes = nodesNamed(stack, name);
  if (nodes.length === 0) throw unknownService(stack, name);
  return nodes;
}

function refuse(message: string, hint: string): never {
  throw new HarnessError("BAD_SCENARIO", message, { hint });
}

/** A node that shares the network of another is at that node's site. */
function sitesOf(stack: Nodes, { siteA, siteB, siteThird }: StackOptions): Map<string, Site> {
  const sites = new Map<string, Site>();
  const lists = { a: siteA, b: siteB, third: siteThird };
  for (const site of ["a", "b", "third"] as const) {
    const names = lists[site]?.split(",") ?? [];
    for (const node of names.flatMap((name) => requireNodes(stack, name.trim()))) {
      const { name } = networkOwner(stack, node);
      if ((sites.get(name) ?? site) !== site)
        refuse(`${name} cannot be at two sites`, "Name each service once.");
      sites.set(name, site);
    }
  }
  return new Map(
    stack.nodes.map((node) => [node.name, sites.get(networkOwner(stack, node).name) ?? "a"]),
  );
}

function linkOf(dialler: string, listener: string, channel: string): LinkName {
  return { id: `${dialler}>${listener}/${channel}`, dialler, listener, channel };
}

/**
 * @param finished nodes that turned out to be jobs
 * @throws HarnessError BAD_SCENARIO if the options name an unknown service
 */
export function topologyOf(
  stack: Nodes,
  spec: Pick<SystemSpec, "options">,
  finished: readonly string[] = [],
): Topology {
  const sites = sitesOf(stack, optionsOf(spec));
  const nodes = stack.nodes.filter(({ name, isJob }) => !isJob && !finished.includes(name));
  const links = nodes.flatMap((one, index) =>
    nodes.slice(index + 1).flatMap((other) => {
      if (!one.networks.some((network) => other.networks.includes(network))) return [];
      const [from, to] = other.dependsOn.includes(one.service) ? [other, one] : [one, other];
      return linkOf(from.name, to.name, "peer");
    }),
  );
  const names = nodes.map(({ name }) => name);
  // The targets `site-a` and `site-b` stand for the first two hosts.
  const [atA, atB] = ["a", "b"].map((site) => names.find((name) => sites.get(name) === site));
  const clients = atB === undefined ? (["a"] as const) : (["a", "b"] as const);
  const reachable = nodes.filter(({ networks }) => networks.length > 0);
  return {
    hosts: [...new Set([atA, atB, ...names])].filter((name) => name !== undefined),
    services: [],
    switches: [],
    sites: Object.fromEntries([
      ...sites,
      ...clients.map((client) => [CLIENT_NODES[client], client] as const),
    ]),
    links,
    clientLinks: clients.flatMap((site) =>
      reachable.map(({ name }) => linkOf(CLIENT_NODES[site], name, "lan")),
    ),
  };
}

/** @throws HarnessError BAD_SCENARIO */
export function validate(stack: Nodes, spec: SystemSpec): void {
  const { primary, client } = optionsOf(spec);
  const { links, clientLinks = [] } = topologyOf(stack, spec);
  if (links.length + clientLinks.length === 0)
    refuse("no service has a network", "Give at least one service a network.");
  for (const { address: host } of addressesOf(stack, client)) {
    if (requireNodes(stack, host).some((node) => networkOwner(stack, node).networks.length === 0))
      refuse(`${host} has no network, so clients cannot reach it`, "Name another service.");
  }
  const primaries = primary === undefined ? [] : requireNodes(stack, primary);
  if (primaries.length > 1)
    refuse(`${primary} has several containers`, `Name one: ${primaries[0]?.name}.`);
}

export const NO_PRIMARY = "no service is known to be the primary";
export const NO_PRIMARY_HINT = "Give --option primary=<service>, or name a service in the step.";

/** @throws HarnessError BAD_SCENARIO */
export function validateRun(stack: Nodes, spec: SystemSpec, run: PlannedRun): void {
  const { targets, host, port = 80 } = run;
  const { primary, siteB, siteThird } = optionsOf(spec);
  const { hosts, links, clientLinks = [], sites = {} } = topologyOf(stack, spec);
  if (host !== undefined)
    requireNodes(stack, behindPublished(stack, { address: host, port }).address);
  if (run.service !== undefined) requireService(stack, run.service);
  const isApart = ({ dialler, listener }: LinkName): boolean =>
    dialler !== CLIENT_NODES.b && sites[dialler] !== sites[listener];
  const wantsSiteB = targets.includes("site-b") && siteB === undefined;
  if (wantsSiteB || (spec.linkDelayMs > 0 && ![...links, ...clientLinks].some(isApart)))
    refuse("this needs a service at site b", "Example: --site a=app --site b=db");
  if (spec.quorumRtt !== undefined && siteThird === undefined)
    refuse("no service is at the third site", "Example: --site third=witness");
  const hasRoles =
    operationsOfStack(spec).includes("write") ||
    stack.nodes.some(({ primaryCommand }) => primaryCommand !== undefined);
  if (targets.includes("active") && primary === undefined && !hasRoles)
    refuse(NO_PRIMARY, NO_PRIMARY_HINT);
  if (targets.includes("standby") && !hosts.includes("standby") && !hasRoles)
    refuse("no service is known to be a standby", "Name a service in the step.");
  refuseProxyAsPrimary(stack, spec, targets);
}

/**
 * A proxy answers for the server behind it, so the client would take it for the primary.
 * @throws HarnessError BAD_SCENARIO
 */
export function refuseProxyAsPrimary(
  stack: Nodes,
  spec: SystemSpec,
  targets: readonly string[],
): void {
  const { primary, client } = optionsOf(spec);
  const hasRoles = operationsOfStack(spec).includes("write") && client?.scheme !== "redis-sentinel";
  if (!targets.includes("active") || primary !== undefined || !hasRoles || client === null) return;
  const named = client.hosts.flatMap(({ host }) => nodesNamed(stack, host));
  const others = stack.nodes.filter((node) => !named.includes(node));
  for (const node of named) {
    const behind = serversBehind(node, client.scheme, others)?.map(({ name }) => name);
    if (behind === undefined) continue;
    refuse(
      `${node.name} seems to be a proxy, so ${NO_PRIMARY}`,
      `Give --option primary=${behind[0] ?? "<service>"}, or primary=${node.name} if it holds the data.`,
    );
  }
}
