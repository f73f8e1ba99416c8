/** How to talk to the servers that a client's URL can name. */
import type { Redis } from "ioredis";
import type { Address } from "../../../rig/connection.ts";
import type { Client } from "../../../workload/contract.ts";
import type { Role } from "../../adapter/adapter.ts";
import { missingLibrary } from "../../adapter/programs.ts";
import { clientOf as etcdClient, etcdDialler, makeFirstLeader } from "../../etcd.ts";
import { driver as postgres } from "../../postgres/client.ts";
import { clientOf, isRefusal, redisDialler, serverRole } from "../../redis-sentinel.ts";
import type { Env } from "../file/config.ts";
import { contentOf } from "../file/sources.ts";
import type { Stack, StackNode } from "../file/stack.ts";
import type { ClientUrl } from "../setup/client-url.ts";

export interface Observer {
  role(): Promise<Role>;
  /** For a Sentinel: the primary and then the replicas, as it addresses them. */
  readonly servers?: () => Promise<readonly Address[]>;
  close(): unknown;
}

export interface Protocol {
  /** Every node serves clients. Otherwise they follow the primary. */
  readonly isServedByAny: boolean;
  /** Resolves once the node has shown that it can serve. */
  connect(node: StackNode, at: Address): Promise<Client>;
  observe(node: StackNode, at: Address, isMonitor: boolean): Promise<Observer>;
  readonly isRefusal?: ((error: Error) => boolean) | undefined;
  /** Makes the first of these members the primary. */
  readonly promote?: (members: readonly Address[]) => Promise<void>;
}

interface Context {
  readonly stack: Stack;
  readonly url: ClientUrl;
  readonly env: Env;
}

/** Null for a URL that only gives an address. */
export async function openProtocol(context: Context): Promise<Protocol | null> {
  const { scheme } = context.url;
  if (scheme === "etcd") return openEtcd();
  if (scheme === "postgres") return openPostgres(context);
  return scheme === "redis" || scheme === "redis-sentinel" ? openRedis(context) : null;
}

/** The first of these variables that a service sets, directly or with `_FILE` and a secret. */
function variableOf(stack: Stack, node: StackNode, ...names: string[]): string | undefined {
  const { environment } = node.config;
  const secretOf = (name: string): string => {
    const secret = environment[`${name}_FILE`]?.split("/").at(-1) ?? "";
    return contentOf(stack.config.secrets[secret]?.file).trim();
  };
  return names.map((name) => environment[name] || secretOf(name)).find(Boolean);
}

async function openEtcd(): Promise<Protocol> {
  const dial = await etcdDialler();
  return {
    isServedByAny: true,
    connect: async (_node, at) => etcdClient(dial(at), false),
    observe: async (_node, at) => etcdClient(dial(at), false),
    promote: (members) => makeFirstLeader(members.map(dial)),
  };
}

async function openPostgres({ stack, url, env }: Context): Promise<Protocol> {
  const library = await import("pg").catch(missingLibrary("pg"));
  // A standby copies its users from the primary, so any service may hold their names.
  const setting = (node: StackNode, ...names: string[]): string | undefined =>
    [node, ...stack.nodes].map((it) => variableOf(stack, it, ...names)).find(Boolean);
  const loginOf = (node: StackNode) => {
    const user = url.user ?? setting(node, "POSTGRES_USER", "POSTGRESQL_USERNAME") ?? "postgres";
    const own = setting(node, "POSTGRES_PASSWORD", "POSTGRESQL_PASSWORD");
    const password =
      (url.user === undefined ? own || env["PGPASSWORD"] : env["PGPASSWORD"] || own) ?? "";
    const database = url.path ?? setting(node, "POSTGRES_DB", "POSTGRESQL_DATABASE") ?? user;
    return { user, password, database };
  };
  const role = `SELECT CASE WHEN NOT pg_is_in_recovery() THEN 'primary'
    WHEN EXISTS (SELECT FROM pg_stat_wal_receiver) THEN 'standby' ELSE 'waiting' END AS role`;
  return {
    isServedByAny: false,
    connect: async (node, at) => postgres.connect(at, loginOf(node)),
    async observe(node, { address: host, port }) {
      const pool = new library.Pool({ ...loginOf(node), host, port, ssl: false, max: 1 });
      pool.on("error", () => undefined);
      return {
        role: async () => (await pool.query<{ role: Role }>(role)).rows[0]?.role ?? "waiting",
        close: () => pool.end(),
      };
    },
    isRefusal: (error) => postgres.isRefusal?.(error) === true,
  };
}

async function openRedis({ stack, url, env }: Context): Promise<Protocol> {
  const dial = await redisDialler();
  const open = async (node: StackNode, at: Address): Promise<Redis> => {
    const command = [node.config.command ?? []].flat().join(" ");
    const given = /--requirepass +["']?([^\s"']+)/.exec(command)?.[1];
    const variable = /^\$\{?(\w+)\}?$/.exec(given ?? "")?.[1];
    const own = variable === undefined ? given : variableOf(stack, node, variable);
    const password = own ?? variableOf(stack, node, "REDIS_PASSWORD") ?? env["REDISCLI_AUTH"];
    const login = { username: url.user, password };
    // A Sentinel often has no password, although its servers do.
    return dial(at).then(async (redis) => {
      try {
        const isLocked = await redis.ping().then(() => false, isLockedOut);
        if (isLocked || url.user !== undefined)
          await redis.call("AUTH", ...Object.values(login).filter((it) => it !== undefined));
        if (url.scheme === "redis" && url.path !== undefined) await redis.select(url.path);
        return redis;
      } catch (error: unknown) {
        redis.disconnect();
        throw error;
      }
    });
  };
  return {
    isServedByAny: false,
    connect: async (node, at) => clientOf(await open(node, at)),
    async observe(node, at, isMonitor) {
      const redis = await open(node, at);
      const own = isMonitor ? sentinelOf(redis, url.path) : { role: () => serverRole(redis) };
      return { ...own, close: () => redis.disconnect() };
    },
    isRefusal,
  };
}

function isLockedOut(error: Error): boolean {
  if (error.message.startsWith("NOAUTH")) return true;
  throw error;
}

function sentinelOf(redis: Redis, name: string | undefined): Omit<Observer, "close"> {
  const ask = async (...words: string[]): Promise<readonly Map<string, string>[]> =>
    ((await redis.call("SENTINEL", ...words)) as string[][]).map(
      (list) => new Map(list.flatMap((it, at) => (at % 2 === 0 ? [[it, list[at + 1] ?? ""]] : []))),
    );
  const group = async (): Promise<Map<string, string>> => {
    const all = await ask("MASTERS");
    const [found, other] = all.filter((it) => (name ?? it.get("name")) === it.get("name"));
    if (found !== undefined && other === undefined) return found;
    const names = all.map((it) => it.get("name")).join(" or /");
    throw new Error(`end the URL with a name that it monitors: /${names}`);
  };
  return {
    // It is ready when it reaches a replica, and knows enough Sentinels to agree on a failover.
    async role() {
      const primary = await group();
      const replicas = await ask("REPLICAS", primary.get("name") ?? "");
      const hasQuorum =
        Number(primary.get("num-other-sentinels")) + 1 >= Number(primary.get("quorum"));
      return hasQuorum && replicas.some((it) => it.get("flags") === "slave")
        ? "standby"
        : "waiting";
    },
    async servers() {
      const name = (await group()).get("name") ?? "";
      // Unlike the list of primaries, this names the promoted replica during a failover.
      const [address = "", port] = (await redis.call(
        "SENTINEL",
        "GET-MASTER-ADDR-BY-NAME",
        name,
      )) as string[];
      const replicas = (await ask("REPLICAS", name)).map((it) => ({
        address: it.get("ip") ?? "",
        port: Number(it.get("port")),
      }));
      return [{ address, port: Number(port) }, ...replicas];
    },
  };
}
