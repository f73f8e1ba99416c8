/**
 * Gives a native guest the built-in client that a URL names, such as `mysql://root@vm/app`. A guest's
 * file has the URL in its field `client`, and a VM image in its option `client`.
 */
import { fileURLToPath } from "node:url";
import { PROTOCOLS } from "../../../external/protocols/registry.ts";
import { type ClientUrl, parseClientUrl } from "../../../stack/setup/client-url.ts";
import type { GuestDefinition } from "../guest.ts";
import type { NativeProgram } from "./contract.ts";
import { startupMessage } from "./postgres.ts";

export function parseGuestUrl(
  text: string,
  defaultPort?: number,
): ClientUrl | { readonly problem: string } {
  const url = parseClientUrl(text, defaultPort);
  if ("problem" in url) return url;
  const isCluster = url.hosts.length > 1 || PROTOCOLS.get(url.scheme)?.monitor !== undefined;
  return isCluster ? { problem: "must name one server: a guest is one VM" } : url;
}

export function clientOfUrl(url: ClientUrl): Pick<GuestDefinition, "client" | "clientCommand"> {
  const { scheme, user, path } = url;
  const protocol = PROTOCOLS.get(scheme);
  const client = {
    module: fileURLToPath(new URL("./url-driver.js", import.meta.url)),
    export: "driver",
    operations: protocol === undefined ? null : (protocol.operations ?? []),
    settings: { scheme, ...(user && { user }), ...(path && { path }) },
  };
  return { client, clientCommand: (vm) => commandFor(url, vm) };
}

type Readiness = Pick<NativeProgram, "ping" | "ready">;

/** A port may open early, and QEMU accepts every connection itself. Only a reply counts. */
export function readinessOf({ scheme, user = "postgres" }: ClientUrl): Readiness {
  // Redis and PostgreSQL refuse clients while they recover. A refused login counts as ready, so
  // that the client reports it.
  if (scheme === "redis") return { ping: "EXISTS ready\r\n", ready: /^(?!-LOADING)./ };
  if (scheme === "postgres") return { ping: startupMessage(user), ready: /^R|\0C(?!57P03)\w{5}\0/ };
  // etcd replies before its first election, and has stored no members until then.
  if (scheme === "etcd") return { ping: "GET /health HTTP/1.0\r\n\r\n", ready: /^HTTP\S+ 200/ };
  return { ping: "GET / HTTP/1.0\r\n\r\n", ready: /^(?!HTTP\S+ 50[234])./s };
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
