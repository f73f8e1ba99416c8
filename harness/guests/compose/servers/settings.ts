/**
 * Reads the data folder and the port of a well-known server from its command and environment.
 * `init` does so from the compose file and the image, and each host again when it starts.
 */
import { posix } from "node:path";
import { isWithin } from "../../../support/paths.ts";
import type { Mount } from "../manifest/manifest.ts";
import { etcd } from "./etcd.ts";
import { mongodb } from "./mongodb.ts";
import { mysql } from "./mysql.ts";
import { nats } from "./nats.ts";
import { postgres } from "./postgres.ts";
import { rabbitmq } from "./rabbitmq.ts";
import { redis } from "./redis.ts";
import type { Invocation, Server } from "./server.ts";

const SERVERS: readonly Server[] = [mysql, redis, nats, mongodb, rabbitmq, etcd, postgres];

export interface DataFolder {
  /** The flag or variable. */
  readonly setting: string;
  readonly path: string;
}

/** The command, then the variables, since some hold further flags. */
function textOf({ command, environment }: Invocation): string {
  const variables = [...environment].map((pair) => pair.join("="));
  return ` ${[...command, ...variables].join(" ")}`;
}

function mentions(pattern: RegExp, invocation: Invocation): boolean {
  return pattern.test(`${textOf(invocation)} ${invocation.imageCommand.join(" ")}`);
}

/** An official entry point starts the image's server if it gets only flags or a file of settings. */
export function serverOf({ command, imageCommand }: Invocation): Server | undefined {
  const [first = ""] = command.slice(
    command.findLastIndex((word) => /^\S*entrypoint\S*$/.test(word)) + 1,
  );
  const text = (/^-|\.conf$/.test(first) ? imageCommand : command).join(" ");
  return SERVERS.find(({ program }) => program.test(text));
}

export function keepsDataInWorkingFolder(invocation: Invocation): boolean {
  const doesByDefault = SERVERS.some(
    ({ usesWorkingFolder, program }) => usesWorkingFolder && mentions(program, invocation),
  );
  return doesByDefault && dataFoldersOf(invocation).length === 0;
}

/**
 * As in the servers, the last flag wins over earlier ones and over a variable. A relative path is
 * left out, since a script may change its folder first.
 */
export function dataFoldersOf(invocation: Invocation): readonly DataFolder[] {
  return SERVERS.flatMap(({ data }) => data).flatMap(({ beside, flags, variables = [] }) => {
    if (beside !== undefined && !mentions(beside, invocation)) return [];
    const pattern = new RegExp(`[ ="'](${flags})(?:[ =]+["']?|(?=/))([^\\s"';]+)`, "g");
    const flag = flags === undefined ? undefined : [...textOf(invocation).matchAll(pattern)].at(-1);
    const variable = variables.find((name) => invocation.environment.get(name));
    const setting = flag?.[1] ?? variable ?? "";
    const path = flag?.[2] ?? invocation.environment.get(setting) ?? "";
    return /^\/[^$`]*$/.test(path) ? { setting, path: posix.resolve(path) } : [];
  });
}

/** A tmpfs is the only place that the mirror does not hold. @returns a sentence for each folder there */
export function problemsOfDataFolders(
  folders: readonly DataFolder[],
  mounts: readonly Pick<Mount, "target" | "kind">[],
): readonly string[] {
  const innermostFirst = [...mounts, { target: "/dev", kind: "memory" }].sort(
    (left, right) => right.target.length - left.target.length,
  );
  return folders
    .filter(
      ({ path }) => innermostFirst.find(({ target }) => isWithin(path, target))?.kind === "memory",
    )
    .map(
      ({ setting, path }) =>
        `${setting} puts its data in ${path}, on a tmpfs, which a failover would lose. Mount a named volume there`,
    );
}

/** A flag wins over a variable. Null if neither sets the port. */
export function configuredPortOf(protocol: string, invocation: Invocation): number | null {
  const server = SERVERS.find((known) => known.protocol === protocol);
  const port = server?.port?.exec(textOf(invocation))?.[1];
  return port === undefined ? null : Number(port);
}

export function isLoginVariable(name: string): boolean {
  return SERVERS.some(({ login }) => login?.test(name) === true);
}
