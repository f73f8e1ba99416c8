/** What follows from an adapter: its processes and links, and its settings with their defaults. */

import { inspect } from "node:util";
import type { Members, Route } from "../../bed/local/address-plan.ts";
import type { Geography, SiteName } from "../../rig/rig.ts";
import { HarnessError } from "../../support/errors.ts";
import type { Adapter, AdapterOptions, ServedBy } from "./adapter.ts";

/** The one network of an adapter's nodes. */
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
      return { dialler, listener, channel, network: NETWORK, port, delayMs, hasRelay };
    }),
  );
  const members = { hosts, services: witnesses, switches: [], vms: [], sites, routes };
  if (adapter.clientProxies !== true) return members;
  const port = clientPortOf(adapter);
  const clientRoutes = SITES.flatMap((site) =>
    nodes.map((listener): Route => {
      const [dialler, delayMs] = [clientsAt(site), delayOf(site, sites[listener])];
      return { dialler, listener, channel: "lan", network: NETWORK, port, delayMs };
    }),
  );
  return { ...members, clientRoutes };
}

/** The methods that its clients can call. */
export function operationsOfAdapter({ operations = [] }: Adapter): readonly string[] {
  return ["ping", "read", "write", ...operations];
}

/** @throws HarnessError BAD_SCENARIO unless the adapter gives a positive time */
export function failoverMsOfAdapter(adapter: Adapter, options: AdapterOptions): number {
  // Election timeouts are commonly drawn from up to twice their setting.
  const ms =
    adapter.failoverMs === undefined
      ? 2 * Math.max(1_000, ...Object.values(adapter.timeouts?.(options) ?? {}))
      : adapter.failoverMs(options);
  if (Number.isFinite(ms) && ms > 0) return ms;
  throw wrongResult(adapter, "failoverMs() and timeouts() must give milliseconds", ms);
}

/** @throws HarnessError BAD_SCENARIO for any other result */
export function servedByOf(adapter: Adapter, options: AdapterOptions): ServedBy {
  const { servedBy = "primary" } = adapter;
  const given: unknown = typeof servedBy === "function" ? servedBy(options) : servedBy;
  if (given === "primary" || given === "any") return given;
  throw wrongResult(adapter, 'servedBy() must return "primary" or "any"', given);
}

export function startMsOf(adapter: Adapter, options: AdapterOptions): number {
  return adapter.startMs ?? Math.max(60_000, 10 * failoverMsOfAdapter(adapter, options));
}

export function clientPortOf({ ports, clientPort = ports[0] ?? 0 }: Adapter): number {
  return clientPort;
}

function wrongResult({ name }: Adapter, rule: string, got: unknown): HarnessError {
  const hint = "See docs/guides/adapters.md.";
  return new HarnessError("BAD_SCENARIO", `${name}: ${rule}, got ${inspect(got)}`, { hint });
}
