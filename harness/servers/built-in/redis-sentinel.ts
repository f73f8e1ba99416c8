/**
 * The adapter that starts and queries Redis with Sentinel (`--system redis-sentinel`): a primary,
 * an asynchronous replica, and three Sentinels at a third site.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Adapter, AdapterCluster, AdapterNode } from "../adapter/adapter.ts";
import { dialRedis, redis, sentinel } from "../protocols/redis.ts";

const PORT = 7_481;
const SERVERS = ["a", "b"];
const SENTINELS = ["q1", "q2", "q3"];
const GROUP = "faultline";

/** The built-in adapter for a Redis primary, its replica and three Sentinels. */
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
  operations: redis.operations,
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
    await redis.load();
    // Written once: Redis keeps its role in this file, and a restart must find it there.
    for (const node of cluster.nodes) {
      const own = isSentinel(node) ? sentinelConfig(node, cluster) : serverConfig(node, cluster);
      // A fixed source address spares the harness's relay a lookup of the caller. Before version 7,
      // Redis connects from `bind` by itself.
      const source =
        Number.parseInt(cluster.version ?? "", 10) >= 7 ? [`bind-source-addr ${node.address}`] : [];
      const lines = [...source, `bind ${node.address}`, `port ${PORT}`, ...own, ""];
      writeFileSync(join(node.dir, "redis.conf"), lines.join("\n"));
    }
    return {
      command: (node) => [
        "redis-server",
        "./redis.conf",
        ...(isSentinel(node) ? ["--sentinel"] : []),
      ],
      async connect(node, address = node.address) {
        if (!isSentinel(node)) return redis.connect({ address, port: PORT });
        const monitor = await sentinel.monitor({ address, port: PORT });
        const primary = async (): Promise<string | null> => {
          const [named] = await monitor.servers();
          return cluster.nodes.find((node) => node.advertised === named?.address)?.name ?? null;
        };
        return { ...monitor, primary };
      },
      async setUp() {
        const setting = ["down-after-milliseconds", `${cluster.options["downAfterMs"]}`];
        for (const node of cluster.nodes.filter(isSentinel)) {
          const client = await dialRedis({ address: node.address, port: PORT });
          await client
            .call("SENTINEL", "SET", GROUP, ...setting)
            .finally(() => client.disconnect());
        }
      },
      isRefusal: redis.isRefusal,
    };
  },
};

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
