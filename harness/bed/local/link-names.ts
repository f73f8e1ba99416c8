/**
 * Names the Toxiproxy proxy of each link. A name starts with the run's cluster number
 * (`address-plan.ts`), so that runs can share a server and remove what dead runs left on it.
 */
import type { LinkPlan } from "./address-plan.ts";

/** Name of a link's proxy: `a>b/alink0` in run 7 is `fl7-a-b-alink0`. */
export function proxyNameOf({ id, clusterNumber }: LinkPlan): string {
  return `${proxyPrefix(clusterNumber)}${id.replaceAll(/[^a-z0-9]/g, "-")}`;
}

/** The cluster number in a proxy's name; null if the harness did not create the proxy. */
export function clusterOfProxy(name: string): number | null {
  const [, number] = /^fl([1-9]\d{0,2})-/.exec(name) ?? [];
  return number === undefined ? null : Number(number);
}

/** The name prefix of all proxies of this cluster. */
export function proxyPrefix(number: number): string {
  return `fl${number}-`;
}
