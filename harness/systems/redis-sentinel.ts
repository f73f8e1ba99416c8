/** A Redis primary and an asynchronous replica, watched by three Sentinels at the third site. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Redis } from "ioredis";
import type { Address } from "../rig/connection.ts";
import { REDIS_CAS } from "../workload/clients/dialects.ts";
import type { Client } from "../workload/contract.ts";
import type { Adapter, AdapterCluster, AdapterNode, Role } from "./adapter/adapter.ts";
import { missingLibrary } from "./adapter/programs.ts";

const PORT = 7_481;
const SERVERS = ["a", "b"];
const SENTINELS = ["q1", "q2", "q3"];
const GROUP = "faultline";

export const redisSentinel: Adapter = {
  name: "redis-sentinel",
  summary: "a Redis primary, a replica and three Sentinels",
  nodes: SERVERS,
  witnesses: SENTINELS,
  ports: [PORT],
  links: [...SERVERS, ...SENTINELS].flatMap((from) =>
    [...SERVERS, ...(SENTINELS.includes(from) ? SENTINELS : [])]
      .filter((to) => to !== from)
      .map((to) => [from, to] as const),
  ),
  ping: "PING\r\n",
  clientProxies: true,
  operations: ["cas", "append", "list"],
  timeoutOption: "downAfterMs",
  options: { downAfterMs: 1_000, failoverMs: 2_000, appendfsync: ["always", "everysec", "no"] },
  requires: {
    programs: ["redis-server"],
    install: "Run apt install redis-server, or install redis-server from conda-forge.",
  },
  timeouts: ({ downAfterMs, failoverMs }) => ({
    "down after": Number(downAfterMs),
    failover: Number(failoverMs),
  }),
  // Sentinels ping once a second, and wait up to another second before they ask for votes.
  failoverMs: ({ downAfterMs }) => Number(downAfterMs) + 2_000,
  async open(cluster) {
    const open = await redisDialler();
    // Written once: Redis keeps its role in this file, and a restart must find it there.
    for (const node of cluster.nodes) {
      const own = isSentinel(node) ? sentinelConfig(node, cluster) : serverConfig(node, cluster);
      // Spares the relay a lookup. Before version 7, Redis connects from `bind` by itself.
      const source =
        Number.parseInt(cluster.version ?? "", 10) >= 7 ? [`bind-source-addr ${node.address}`] : [];
      const lines = [...source, `bind ${node.address}`, `port ${PORT}`, ...own, ""];
      writeFileSync(join(node.dir, "redis.conf"), lines.join("\n"));
    }
    const dial = (address: string): Promise<Redis> => open({ address, port: PORT });
    return {
      command: (node) => [
        "redis-server",
        "./redis.conf",
        ...(isSentinel(node) ? ["--sentinel"] : []),
      ],
      async connect(node, address = node.address) {
        const redis = await dial(address);
        return {
          role: () => (isSentinel(node) ? sentinelRole(redis) : serverRole(redis)),
          ...(isSentinel(node) ? { primary: () => namedPrimary(redis, cluster) } : {}),
          ...clientOf(redis),
        };
      },
      async setUp() {
        const setting = ["down-after-milliseconds", `${cluster.options["downAfterMs"]}`];
        for (const node of cluster.nodes.filter(isSentinel)) {
          const redis = await dial(node.address);
          await redis.call("SENTINEL", "SET", GROUP, ...setting).finally(() => redis.disconnect());
        }
      },
      isRefusal,
    };
  },
};

export async function redisDialler(): Promise<(at: Address) => Promise<Redis>> {
  const library = await import("ioredis").catch(missingLibrary("ioredis"));
  return async ({ address, port }) => {
    const redis = new library.Redis(port, address, {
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
    await redis.on("error", () => undefined).connect();
    return redis;
  };
}

export function clientOf(redis: Redis): Client {
  return {
    read: (key) => redis.get(key),
    write: (key, value) => redis.set(key, value),
    cas: async (key, expected, value) =>
      (await (expected === null
        ? redis.set(key, value, "NX")
        : redis.eval(REDIS_CAS, 1, key, expected, value))) !== null,
    append: (key, value) => redis.rpush(key, value),
    list: (key) => redis.lrange(key, 0, -1),
    close: () => redis.disconnect(),
  };
}

export function isRefusal({ message }: Error): boolean {
  return /^(READONLY|LOADING|MASTERDOWN)\b/.test(message);
}

function isSentinel({ name }: AdapterNode): boolean {
  return SENTINELS.includes(name);
}

function serverConfig(node: AdapterNode, cluster: AdapterCluster): readonly string[] {
  return [
    'save ""',
    "appendonly yes",
    `appendfsync ${cluster.options["appendfsync"]}`,
    "repl-diskless-sync no",
    `replica-announce-ip ${node.advertised}`,
    ...(node.name === "a" ? [] : [`replicaof ${cluster.node("a").advertised} ${PORT}`]),
  ];
}

/** Lists the replica and the other Sentinels, whose discovery would take up to ten seconds. */
function sentinelConfig(node: AdapterNode, cluster: AdapterCluster): readonly string[] {
  const idOf = (name: string): string => String(SENTINELS.indexOf(name) + 1).repeat(40);
  const at = (name: string): string => `${GROUP} ${cluster.node(name).advertised} ${PORT}`;
  return [
    `myid ${idOf(node.name)}`,
    `announce-ip ${node.advertised}`,
    `monitor ${at("a")} 2`,
    // The short `down-after` is set once all nodes are up, or a slow start would fail over.
    `failover-timeout ${GROUP} ${cluster.options["failoverMs"]}`,
    `known-replica ${at("b")}`,
    ...SENTINELS.filter((name) => name !== node.name).map(
      (name) => `known-sentinel ${at(name)} ${idOf(name)}`,
    ),
  ].map((line) => `sentinel ${line}`);
}

export async function serverRole(redis: Pick<Redis, "info">): Promise<Role> {
  const info = await redis.info("replication");
  if (info.includes("role:master")) return "primary";
  return info.includes("master_link_status:up") ? "standby" : "waiting";
}

/**
 * A Sentinel is ready when it reaches a replica. Whether that replica is in sync, its own role says:
 * the Sentinel learns it up to ten seconds later, or at once when the primary fails.
 */
async function sentinelRole(redis: Pick<Redis, "call">): Promise<Role> {
  const fields = ((await redis.call("SENTINEL", "REPLICAS", GROUP)) as string[][]).flat().join(" ");
  return fields.includes(" flags slave ") ? "standby" : "waiting";
}

async function namedPrimary(
  redis: Pick<Redis, "call">,
  { nodes }: AdapterCluster,
): Promise<string | null> {
  const [host] = (await redis.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", GROUP)) as string[];
  return nodes.find(({ advertised }) => advertised === host)?.name ?? null;
}
