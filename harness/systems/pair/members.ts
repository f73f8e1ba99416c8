/**
 * Lists the nodes of a pair and the links between them, for simulated and real runs alike. The
 * nodes are two hosts, up to two quorum services, the switches that forward clients to the active
 * host, and an optional disaster-recovery host.
 */

import type { DrConfig } from "../../../node/core/dr/contract/messages.ts";
import type { Members, Route } from "../../bed/local/address-plan.ts";
import { RECOVERY_HOST } from "../../record/dr.ts";
import type { ClusterSpec } from "../../rig/spec.ts";
import type { Topology } from "../../rig/system.ts";
import { pairsOf, route, routesBetween, switchesIn } from "../../vm/routes.ts";
import { vmNamesOf } from "../../vm/vms.ts";

export const HOSTS = ["a", "b"] as const;
const SERVICES = { none: [], one: ["q1"], two: ["q1", "q2"] } as const;

export function pairMembersOf(
  spec: Pick<ClusterSpec, "dr" | "quorum" | "quorumSite" | "switches" | "vms">,
): Members {
  const { dr, quorumSite } = spec;
  const services = SERVICES[spec.quorum];
  const switches = switchesIn(spec);
  const routes = [
    route("a", "b", "alink0"),
    route("a", "b", "alink1"),
    // The opposite direction, so that each host can detect a dead peer by dialling it.
    route("b", "a", "mgmt"),
    ...routesBetween(HOSTS, services, "quorum"),
    ...routesBetween(HOSTS, switches, "lan"),
    ...pairsOf(switches).map(([first, second]) => route(first, second, "trunk")),
  ];
  const pair = { hosts: HOSTS, services, switches, quorumSite, vms: vmNamesOf(spec), routes };
  if (dr === undefined) return pair;
  return {
    ...pair,
    others: [RECOVERY_HOST],
    roles: { [RECOVERY_HOST]: "site" },
    routes: [...routes, ...recoveryRoutes(dr, switches)],
  };
}

/** The switches stand for a global address, so the WAN's delay does not apply to clients. */
function recoveryRoutes(rttMs: number, switches: readonly string[]): readonly Route[] {
  return [
    ...HOSTS.map((host) => ({ ...route(host, RECOVERY_HOST, "wan"), delayMs: rttMs / 2 })),
    ...switches.map((name) => ({ ...route(RECOVERY_HOST, name, "lan"), delayMs: 0 })),
  ];
}

type Spec = Pick<ClusterSpec, "dr">;

export function drConfigOf({ dr }: Spec, host: string): { readonly dr?: DrConfig } {
  if (dr === undefined) return {};
  return { dr: { site: host === RECOVERY_HOST ? "recovery" : "primary", rttMs: dr } };
}

/** The recovery host, if there is one. It is not among `topology.hosts`, which are the pair. */
export function recoveryHostsOf({ others = [] }: Pick<Topology, "others">): readonly string[] {
  return others.filter((name) => name === RECOVERY_HOST);
}
