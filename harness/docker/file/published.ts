/**
 * A run publishes none of the user's ports, and its clients are inside the stack's networks. In an
 * HTTP URL, `localhost` and a port therefore stand for the service that the file publishes there.
 */
import type { ContainerNode } from "./deployment.ts";

export interface ServiceAddress {
  readonly address: string;
  readonly port: number;
}

export interface PublishedPort {
  readonly service: string;
  readonly target: number;
  /** A port, or a range such as `8000-8002`. */
  readonly published: string;
}

/** A port of a guest's member, and the port of the switch that leads to it. */
export interface MemberPort {
  readonly names: readonly string[];
  readonly port: number;
  readonly outer: number;
}

export function isThisMachine(host: string): boolean {
  return /^(?:(?:.+\.)?localhost|127\.[\d.]+|0\.0\.0\.0|\[?::1\]?)$/i.test(host);
}

export function listPublished(nodes: readonly ContainerNode[]): readonly PublishedPort[] {
  return nodes
    .filter(({ isJob }) => !isJob)
    .flatMap(({ service, config }) =>
      config.ports
        .filter(({ protocol = "tcp", published }) => protocol === "tcp" && published !== undefined)
        .map(({ target, published }) => ({ service, target, published: String(published) })),
    );
}

/** Undefined unless the address is this machine's, and a service publishes its port. */
export function findPublished(
  ports: readonly PublishedPort[],
  to: ServiceAddress,
): ServiceAddress | undefined {
  const found = ports.find(({ published }) => {
    const [first = 0, last = first] = published.split("-").map(Number);
    return first <= to.port && to.port <= last;
  });
  if (found === undefined || !isThisMachine(to.address)) return undefined;
  return { address: found.service, port: found.target };
}
