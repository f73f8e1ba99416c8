/**
 * The clients of Redis and Sentinel. Their settings are `user`, `password` and the URL's `path`.
 */
import type { Redis } from "ioredis";
import type { Address } from "../../rig/connection.ts";
import { messageOf } from "../../support/errors.ts";
import {
  type Monitor,
  missingLibrary,
  type NodeClient,
  type Protocol,
  type Service,
  type Settings,
} from "./contract.ts";

/** Redis has `SET ... IFEQ` only from version 8.4. */
const CAS = `if redis.call("GET", KEYS[1]) == ARGV[1] then
  return redis.call("SET", KEYS[1], ARGV[2])
end`;

/** Errors with which Redis rejects a command before it changes anything. */
const NOT_EXECUTED = /^(READONLY|LOADING|MASTERDOWN|MISCONF|OOM|NOREPLICAS|WRONGTYPE)\b/;

/** Images append these to the server's command. */
const FLAG_VARIABLES = ["REDIS_ARGS", "REDIS_EXTRA_FLAGS", "VALKEY_EXTRA_FLAGS"];
/** `$(cat /path)` or `$(cat $VARIABLE)`, and their other spellings. */
const FROM_FILE = /^(?:\$\(|`)(?:cat |< ?)["']?(?:(\/[^\s"'`)]+)|\$\{?(\w+)\}?)["']?[)`]/;

const load = () => import("ioredis").catch(missingLibrary("ioredis"));

export const redis = {
  name: "redis",
  port: 6_379,
  operations: ["cas", "append", "list"],
  load,
  connect: async (at, settings = {}) => clientOf(await dialRedis(at, settings, settings["path"])),
  isRefusal: ({ message }) => NOT_EXECUTED.test(message),
  pathProblem: (path) =>
    /^\d+$/.test(path) ? undefined : "takes a database number as its path, as in redis://cache/0",
  settingsOf(service) {
    const { url, env, own } = service;
    const stated = requiredPasswordOf(service) ?? own("REDIS_PASSWORD", "VALKEY_PASSWORD");
    return { user: url.user, path: url.path, password: stated ?? env["REDISCLI_AUTH"] };
  },
} satisfies Protocol;

/** The value of `--requirepass`. Undefined if a shell computes it in another way than these. */
function requiredPasswordOf({ command, own }: Service): string | undefined {
  const flags = [command, ...FLAG_VARIABLES.map((name) => own(name) ?? "")].join(" ");
  const value = /--requirepass +["']?(.*)/s.exec(flags)?.[1] ?? "";
  const [, path, pathVariable] = FROM_FILE.exec(value) ?? [];
  if (path !== undefined) return own(path);
  if (pathVariable?.endsWith("_FILE") === true) return own(pathVariable.replace(/_FILE$/, ""));
  if (pathVariable !== undefined) return own(own(pathVariable) ?? "");
  if (/^(\$\(|`)/.test(value)) return undefined;
  const word = /^[^\s"']+/.exec(value)?.[0];
  const variable = /^\$\{?(\w+)\}?$/.exec(word ?? "")?.[1];
  return variable === undefined ? word : own(variable);
}

/** Its `path` is the name under which the Sentinels monitor a primary. */
export const sentinel = {
  ...redis,
  name: "redis-sentinel",
  port: 26_379,
  connect: async (at, settings) => clientOf(await dialRedis(at, settings)),
  monitor: async (at, settings = {}) => monitorOf(await dialRedis(at, settings), settings["path"]),
  pathProblem: () => undefined,
} satisfies Protocol;

export async function dialRedis(
  { address, port }: Address,
  { user, password }: Settings = {},
  database?: string,
): Promise<Redis> {
  const client = new (await load()).Redis(port, address, {
    protocol: 2,
    lazyConnect: true,
    retryStrategy: () => null,
    maxRetriesPerRequest: 0,
    enableOfflineQueue: false,
    enableReadyCheck: false,
    autoResendUnfulfilledCommands: false,
    disconnectTimeout: 0,
  });
  // Each pending command rejects too.
  await client.on("error", () => undefined).connect();
  try {
    // A Sentinel often has no password, although its servers do.
    if (user !== undefined || (password !== undefined && (await isLocked(client))))
      await client.call("AUTH", ...[user, password].filter((part) => part !== undefined));
    if (database !== undefined) await client.select(database);
    return client;
  } catch (error: unknown) {
    client.disconnect();
    throw error;
  }
}

function isLocked(client: Redis): Promise<boolean> {
  return client.ping().then(
    () => false,
    (error: unknown) => messageOf(error).startsWith("NOAUTH"),
  );
}

function clientOf(client: Redis): NodeClient & { touch(key: string): Promise<unknown> } {
  return {
    async role() {
      const info = await client.info("replication");
      if (info.includes("role:master")) return "primary";
      return info.includes("master_link_status:up") ? "standby" : "waiting";
    },
    read: (key) => client.get(key),
    readCopy: (keys) => client.mget(...keys),
    write: (key, value) => client.set(key, value),
    touch: (key) => client.set(key, "probe", "EX", 5),
    cas: async (key, expected, value) =>
      (await (expected === null
        ? client.set(key, value, "NX")
        : client.eval(CAS, 1, key, expected, value))) !== null,
    append: (key, value) => client.rpush(key, value),
    list: (key) => client.lrange(key, 0, -1),
    delete: (key) => client.del(key),
    close: () => client.disconnect(),
  };
}

function monitorOf(client: Redis, name: string | undefined): Monitor {
  const ask = async (...words: string[]): Promise<readonly Map<string, string>[]> =>
    ((await client.call("SENTINEL", ...words)) as string[][]).map(
      (list) =>
        new Map(list.flatMap((field, at) => (at % 2 === 0 ? [[field, list[at + 1] ?? ""]] : []))),
    );
  let group = "";
  let replicas: readonly Map<string, string>[] = [];
  return {
    ...clientOf(client),
    // It is ready when it reaches a replica, and knows enough Sentinels to agree on a failover.
    // Only the replica's own role says that it is in sync: a Sentinel learns that ten seconds
    // later.
    async role() {
      const all = await ask("MASTERS");
      const [primary, other] = all.filter(
        (group) => (name ?? group.get("name")) === group.get("name"),
      );
      if (primary === undefined || other !== undefined) {
        const names = all.map((group) => group.get("name")).join(" or /");
        throw new Error(`end the URL with a name that it monitors: /${names}`);
      }
      group = primary.get("name") ?? "";
      replicas = await ask("REPLICAS", group);
      const hasQuorum =
        Number(primary.get("num-other-sentinels")) + 1 >= Number(primary.get("quorum"));
      const hasReplica = replicas.some((group) => group.get("flags") === "slave");
      return hasQuorum && hasReplica ? "standby" : "waiting";
    },
    async servers() {
      // Unlike the list of primaries, this names the promoted replica during a failover.
      const named = (await client.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", group)) as string[];
      const all = [named, ...replicas.map((replica) => [replica.get("ip"), replica.get("port")])];
      return all.map(([address = "", port]) => ({ address, port: Number(port) }));
    },
  };
}
