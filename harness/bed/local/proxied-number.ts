import { randomInt } from "node:crypto";
import type { ProxySource } from "../proxy/find-proxy.ts";
import { createProxyLinks } from "../proxy/proxy-links.ts";
import { CLUSTER_NUMBER_MAX, type Members } from "./address-plan.ts";
import { type ClusterNumber, reserveClusterNumber, unlessTaken } from "./cluster-number.ts";
import { clusterOfProxy, proxyPrefix } from "./link-names.ts";

/**
 * Reserves a cluster number for this proxy. It first removes links that dead runs left on an
 * external server, whose ports would block their numbers.
 * @throws HarnessError as `reserveClusterNumber`; PROXY_FAILED if the server does not reply
 */
export async function reserveProxiedNumber(
  source: ProxySource,
  members: Members,
  port?: number,
  first: number = randomInt(CLUSTER_NUMBER_MAX) + 1,
): Promise<ClusterNumber> {
  const isProxyShared = source.kind === "url";
  if (isProxyShared) await removeDeadProxies(source.url);
  return reserveClusterNumber(members, first, { isProxyShared, port });
}

async function removeDeadProxies(url: string): Promise<void> {
  const server = createProxyLinks(url);
  const numbers = new Set((await server.names()).map(clusterOfProxy));
  for (const number of numbers) {
    if (number === null || number > CLUSTER_NUMBER_MAX) continue;
    await unlessTaken(number, () => server.sweep(proxyPrefix(number)));
  }
}
