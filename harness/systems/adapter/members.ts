/** The processes and links of an adapter's cluster. */
import type { Members, Route } from "../../bed/local/address-plan.ts";
import type { Geography } from "../../rig/rig.ts";
import type { Adapter } from "./adapter.ts";

/** The one network of an adapter's nodes. */
export const NETWORK = 4;

export function membersOfAdapter(adapter: Adapter, geography: Geography): Members {
  const { nodes, witnesses = [], ports } = adapter;
  const { linkDelayMs, quorumRtt = 2 * linkDelayMs } = geography;
  const names = [...nodes, ...witnesses];
  const sites = Object.fromEntries(
    names.map((name, index) => [name, (["a", "b"] as const)[index] ?? "third"] as const),
  );
  const everyPair = names.flatMap((from) =>
    names.filter((to) => to !== from).map((to) => [from, to] as const),
  );
  const routes = (adapter.links ?? everyPair).flatMap(([dialler, listener]) => {
    const endsAtThirdSite = [dialler, listener].filter((name) => sites[name] === "third").length;
    const delayMs = [linkDelayMs, quorumRtt / 2][endsAtThirdSite] ?? 0;
    return ports.map((port): Route => {
      const channel = ports.length === 1 ? "peer" : `peer${port}`;
      return { dialler, listener, channel, network: NETWORK, port, delayMs };
    });
  });
  return { hosts: nodes, services: witnesses, switches: [], vms: [], sites, routes };
}

/** The methods that its clients can call. */
export function operationsOfAdapter({ operations = [] }: Adapter): readonly string[] {
  return ["ping", "read", "write", ...operations];
}
