/**
 * Decides which recorded origins are the application's, and where the stack serves each. A draft
 * names only those places of the stack, so no request reaches a recorded host.
 */
import { findPublished, listPublished } from "../../harness/docker/file/published.ts";
import { nodesNamed, type StackNode } from "../../harness/docker/file/stack.ts";
import type { Entrance } from "../../harness/rig/definition.ts";
import { addressOfUrl } from "../../harness/workload/traits.ts";
import type { Entry } from "./har.ts";

export interface Host {
  /** The variable of setup.http that holds `url`. */
  readonly variable: string;
  /** A service, or `localhost` with a port that a service publishes. */
  readonly url: string;
  /** Django and Rails refuse a service's name as the host, so its requests name localhost. */
  readonly isService: boolean;
}

/** By the recorded origin. */
export type Hosts = ReadonlyMap<string, Host>;

export function maySave({ method }: Entry): boolean {
  return ["POST", "PUT", "PATCH", "DELETE"].includes(method);
}

/** Empty if the recording has no write, or the stack has no place for it. */
export function hostsOf(
  entries: readonly Entry[],
  nodes: readonly StackNode[],
  entrance: Entrance | undefined,
): Hosts {
  const origins = new Set(entries.map(({ url }) => url.origin));
  const places = new Map<string, string>();
  for (const origin of origins) {
    const place = placeOf(origin, nodes);
    if (place !== undefined) places.set(origin, place);
  }
  const writes = entries.filter(maySave);
  const isPlaced = writes.some(({ url }) => places.has(url.origin));
  const main = isPlaced ? undefined : mainOriginOf(writes, entries);
  if (main !== undefined && entrance !== undefined)
    places.set(main, entrance.publishedUrl ?? entrance.url);
  const urls = [...new Set(places.values())];
  const hostOf = (url: string): Host => ({
    variable: url === urls[0] ? "host" : `host${urls.indexOf(url) + 1}`,
    url,
    isService: new URL(url).hostname !== "localhost",
  });
  return new Map([...places].map(([origin, url]) => [origin, hostOf(url)]));
}

/** Undefined unless the origin is a published port, or a service. */
function placeOf(origin: string, nodes: readonly StackNode[]): string | undefined {
  const { protocol } = new URL(origin);
  const to = addressOfUrl(origin);
  if (findPublished(listPublished(nodes), to) !== undefined)
    return `${protocol}//localhost:${to.port}`;
  const [node] = nodesNamed({ nodes }, to.address);
  return node && `${protocol}//${node.service}:${to.port}`;
}

/** The origin with the most writes on the site of the first page. A tracker has another site. */
function mainOriginOf(writes: readonly Entry[], entries: readonly Entry[]): string | undefined {
  const siteOf = ({ url }: Entry): string =>
    url.hostname.replace(/^[^.]+\.(?=.+\.[a-z]+$)/i, "").toLowerCase();
  const page = entries.find(({ isPage }) => isPage);
  const counts = new Map<string, number>();
  for (const write of writes) {
    const { origin } = write.url;
    if (page !== undefined && siteOf(page) !== siteOf(write)) continue;
    counts.set(origin, (counts.get(origin) ?? 0) + 1);
  }
  const [most] = [...counts].sort((one, other) => other[1] - one[1]);
  return most?.[0];
}
