/**
 * Gives a native guest the built-in client that a URL names, such as `mysql://root@vm/app`. A guest's
 * file has the URL in its field `client`, and a VM image in its option `client`.
 */
import { fileURLToPath } from "node:url";
import { type ClientUrl, parseClientUrl } from "../../servers/protocols/client-url.ts";
import { PROTOCOLS } from "../../servers/protocols/registry.ts";
import type { GuestDefinition } from "../guest.ts";
import type { HostedProgram } from "./contract.ts";

export function parseGuestUrl(
  text: string,
  defaultPort?: number,
): ClientUrl | { readonly problem: string } {
  const url = parseClientUrl(text, defaultPort);
  if ("problem" in url) return url;
  const isCluster = url.hosts.length > 1 || PROTOCOLS.get(url.scheme)?.monitor !== undefined;
  return isCluster ? { problem: "must name one server: a guest is one VM" } : url;
}

/** @param more further settings of url-driver.ts */
export function clientOfUrl(
  url: ClientUrl,
  more: { readonly loginFile?: string } = {},
): Pick<GuestDefinition, "client" | "clientCommand"> {
  const { scheme, user, path } = url;
  const protocol = PROTOCOLS.get(scheme);
  const client = {
    module: fileURLToPath(new URL("./url-driver.js", import.meta.url)),
    export: "driver",
    operations: protocol === undefined ? null : (protocol.operations ?? []),
    settings: { scheme, ...(user && { user }), ...(path && { path }), ...more },
  };
  return { client, clientCommand: (vm) => commandFor(url, vm) };
}

type Readiness = Pick<HostedProgram, "ping" | "ready" | "handshake">;

/** The protocol's ping, which ends a boot and measures a live cluster's downtime. */
export function readinessOf({ scheme, user }: Pick<ClientUrl, "scheme" | "user">): Readiness {
  switch (scheme) {
    case "redis":
    case "postgres":
    case "mysql":
      return { handshake: { protocol: scheme, user } };
    case "https":
      return { handshake: { protocol: "tls" } };
    case "http":
      // GET would run the application's handler, which may count visits.
      return { ping: "OPTIONS / HTTP/1.0\r\n\r\n", ready: /^HTTP\S+ (?!50[234])\d{3}/ };
    case "etcd":
      // etcd replies before its first election, and has stored no members until then.
      return { ping: "GET /health HTTP/1.0\r\n\r\n", ready: /^HTTP\S+ 200/ };
    case "nats":
      return { ready: /^INFO / };
    default:
      return {};
  }
}

function commandFor(
  { scheme, user }: ClientUrl,
  vm: { address: string; port: number },
): string | null {
  if (scheme === "redis") return `redis-cli -h ${vm.address} -p ${vm.port}`;
  if (scheme === "postgres") return `psql -h ${vm.address} -p ${vm.port} -U ${user ?? "postgres"}`;
  if (scheme === "mysql") return `mysql -h ${vm.address} -P ${vm.port} -u ${user ?? "root"}`;
  return scheme === "http" ? `curl http://${vm.address}:${vm.port}/` : null;
}
