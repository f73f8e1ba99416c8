/**
 * Parses the option `client`: a URL that says where and how clients connect, such as
 * `etcd://etcd1,etcd2:2379`.
 */

import { PLAIN_SCHEMES, PROTOCOLS } from "./registry.ts";

export interface ClientUrl {
  readonly scheme: string;
  readonly user: string | undefined;
  readonly hosts: readonly { readonly host: string; readonly port: number }[];
  /** A database, or the name under which Sentinels monitor a primary. */
  readonly path: string | undefined;
}

const HOST = String.raw`[\w.-]+(?::\d{1,5})?`;
const URL_PATTERN = new RegExp(
  String.raw`^([a-z][a-z0-9-]*)://(?:([\w.-]+)@)?(${HOST}(?:,${HOST})*)(?:/([\w.-]*))?$`,
);

/** A returned `problem` must not repeat the text, which may hold a password. */
export function parseClientUrl(
  text: string,
  defaultPort?: number,
): ClientUrl | { readonly problem: string } {
  if (/^[^/]*\/\/[^@]*:.*@/s.test(text))
    return {
      problem:
        "must hold no password: it is read from the service, PGPASSWORD, MYSQL_PWD, REDISCLI_AUTH or NATS_PASSWORD",
    };
  const [, given = "", user, list = "", path] = URL_PATTERN.exec(text) ?? [];
  const scheme = given === "postgresql" ? "postgres" : given;
  const protocol = PROTOCOLS.get(scheme);
  if (protocol === undefined && !Object.hasOwn(PLAIN_SCHEMES, scheme)) {
    const schemes = [...PROTOCOLS.keys(), ...Object.keys(PLAIN_SCHEMES)].join(", ");
    return { problem: `must look like etcd://service:2379, with one of ${schemes}` };
  }
  const pairs = list.split(",").map((host) => host.split(":"));
  const last = pairs.at(-1)?.[1] ?? defaultPort ?? protocol?.port ?? PLAIN_SCHEMES[scheme];
  const hosts = pairs.map(([host = "", port = last]) => ({ host, port: Number(port) }));
  if (hosts.some(({ port }) => port < 1 || port > 65_535))
    return { problem: "needs a port from 1 to 65535" };
  if (protocol?.settingsOf === undefined && (user !== undefined || path))
    return { problem: `takes no user or path with ${scheme}://` };
  const problem = path ? protocol?.pathProblem?.(path) : undefined;
  return problem === undefined ? { scheme, user, hosts, path: path || undefined } : { problem };
}
