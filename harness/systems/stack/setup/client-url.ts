/** The URL that says where and how clients connect, such as `etcd://etcd1,etcd2:2379`. */

/** By scheme: the default port, and the client's methods besides `ping`. */
const SCHEMES = {
  etcd: { port: 2_379, operations: ["read", "write", "cas"] },
  redis: { port: 6_379, operations: ["read", "write", "cas", "append", "list"] },
  "redis-sentinel": { port: 26_379, operations: ["read", "write", "cas", "append", "list"] },
  postgres: { port: 5_432, operations: ["read", "write", "cas", "append", "list", "sql"] },
  // These only give an address, to an HTTP workload or one with its own `connect`.
  http: { port: 80, operations: [] },
  https: { port: 443, operations: [] },
  tcp: { port: 0, operations: [] },
} as const;

export type Scheme = keyof typeof SCHEMES;

export interface ClientUrl {
  readonly scheme: Scheme;
  readonly user: string | undefined;
  readonly hosts: readonly { readonly host: string; readonly port: number }[];
  /** A database, or the name under which Sentinels monitor a primary. */
  readonly path: string | undefined;
}

const HOST = String.raw`[\w.-]+(?::\d{1,5})?`;
const URL_PATTERN = new RegExp(
  String.raw`^([a-z-]+)://(?:([\w.-]+)@)?(${HOST}(?:,${HOST})*)(?:/([\w.-]*))?$`,
);

/** The problem must not repeat the text, which may hold a password. */
export function parseClientUrl(text: string): ClientUrl | { readonly problem: string } {
  if (/^[^/]*\/\/[^@]*:.*@/s.test(text))
    return {
      problem: "must hold no password: it is read from the service, PGPASSWORD or REDISCLI_AUTH",
    };
  const [, given = "", user, list = "", path] = URL_PATTERN.exec(text) ?? [];
  const scheme = (given === "postgresql" ? "postgres" : given) as Scheme;
  if (!Object.hasOwn(SCHEMES, scheme)) {
    const schemes = Object.keys(SCHEMES).join(", ");
    return { problem: `must look like etcd://service:2379, with one of ${schemes}` };
  }
  const pairs = list.split(",").map((it) => it.split(":"));
  const last = pairs.at(-1)?.[1] ?? SCHEMES[scheme].port;
  const hosts = pairs.map(([host = "", port = last]) => ({ host, port: Number(port) }));
  if (hosts.some(({ port }) => port < 1 || port > 65_535))
    return { problem: "needs a port from 1 to 65535" };
  const isPlain = scheme === "etcd" || SCHEMES[scheme].operations.length === 0;
  if (isPlain && (user !== undefined || path))
    return { problem: `takes no user or path with ${scheme}://` };
  if (scheme === "redis" && !/^\d*$/.test(path ?? ""))
    return { problem: "takes a database number as its path, as in redis://cache/0" };
  return { scheme, user, hosts, path: path || undefined };
}

export function operationsOfUrl(url: ClientUrl | null): readonly string[] {
  return url === null ? [] : ["ping", ...SCHEMES[url.scheme].operations];
}
