/** Three NATS servers with one replicated JetStream stream. Every server accepts clients. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Adapter, AdapterCluster, AdapterNode } from "../adapter/adapter.ts";
import { createStream, dialNats, nats as protocol } from "../protocols/nats.ts";

const CLIENT_PORT = 7_422;
const ROUTE_PORT = 7_423;
/** The server draws its election timeout from 4 to 9 s, and has no setting for it. */
const ELECTION_MS = 9_000;

/** The built-in adapter for NATS with JetStream. */
export const nats: Adapter = {
  name: "nats",
  summary: "three NATS servers with a replicated JetStream stream",
  nodes: ["a", "b", "c"],
  ports: [ROUTE_PORT],
  clientPort: CLIENT_PORT,
  greetingEnd: "\r\n",
  ping: "PING\r\n",
  servedBy: protocol.servedBy,
  clientProxies: true,
  options: {
    // The server's own default is 2m.
    syncInterval: ["always", "2m"],
    reads: ["confirmed", "leader"],
  },
  tolerates: { overlap: true, "damage-disk": true },
  requires: {
    programs: ["nats-server"],
    minVersion: "2.10",
    install: "Run go install github.com/nats-io/nats-server/v2@latest.",
  },
  timeouts: () => ({ election: ELECTION_MS }),
  failoverMs: () => ELECTION_MS + 1_000,
  async open(cluster) {
    await protocol.load();
    const settings = { reads: String(cluster.options["reads"]) };
    const port = CLIENT_PORT;
    for (const node of cluster.nodes)
      writeFileSync(join(node.dir, "nats.conf"), JSON.stringify(configOf(node, cluster)));
    return {
      command: () => ["nats-server", "--config", "nats.conf"],
      connect: (node, address = node.address) => protocol.connect({ address, port }, settings),
      isRefusal: protocol.isRefusal,
      // Only here: creating the stream again would hide that it had vanished.
      async form() {
        const connection = await dialNats({ address: cluster.node("a").address, port });
        try {
          await createStream(connection);
        } finally {
          await connection.close();
        }
      },
    };
  },
};

function configOf(node: AdapterNode, { nodes, options }: AdapterCluster): object {
  return {
    server_name: node.name,
    listen: `${node.address}:${CLIENT_PORT}`,
    jetstream: { store_dir: node.dir, sync_interval: options["syncInterval"] },
    cluster: {
      name: "faultline",
      listen: `${node.address}:${ROUTE_PORT}`,
      advertise: `${node.advertised}:${ROUTE_PORT}`,
      routes: nodes.map(({ advertised }) => `nats://${advertised}:${ROUTE_PORT}`),
    },
  };
}
