/** etcd with three members, or one. Every member serves clients. */
import type { Etcd3, IOptions } from "etcd3";
import type { Address } from "../rig/connection.ts";
import type { Adapter, AdapterCluster, AdapterNode, NodeClient } from "./adapter/adapter.ts";
import { missingLibrary } from "./adapter/programs.ts";

const CLIENT_PORT = 7_479;
const PEER_PORT = 7_480;
const MEMBERS = ["a", "b", "c"];

/** Replaces the library's retry and circuit-breaker policies, of which it uses only `execute`. */
const ONCE = { execute: (call: () => unknown) => call() };
const CLIENT_OPTIONS = {
  faultHandling: { global: ONCE, host: () => ONCE },
  grpcOptions: {
    "grpc.enable_retries": 0,
    "grpc.enable_http_proxy": 0,
    // Otherwise a new client inherits the reconnect back-off of the others.
    "grpc.use_local_subchannel_pool": 1,
  },
} as unknown as IOptions;

export const etcd: Adapter = {
  name: "etcd",
  summary: "three etcd members",
  nodes: MEMBERS,
  nodesFor: ({ members }) => MEMBERS.slice(0, Number(members)),
  ports: [PEER_PORT],
  clientPort: CLIENT_PORT,
  servedBy: "any",
  clientProxies: true,
  operations: ["cas"],
  timeoutOption: "electionMs",
  options: {
    reads: ["linearizable", "serializable"],
    heartbeatMs: 100,
    electionMs: 1_000,
    preVote: ["on", "off"],
    members: ["3", "1"],
  },
  tolerates: { overlap: true },
  requires: {
    programs: ["etcd"],
    minVersion: "3.4",
    install:
      "Run apt install etcd-server (Debian 12, Ubuntu 24.04), or install etcd from conda-forge.",
  },
  timeouts: ({ heartbeatMs, electionMs }) => ({
    heartbeat: Number(heartbeatMs),
    election: Number(electionMs),
  }),
  async open(cluster) {
    const open = await etcdDialler();
    const dial = (address: string): Etcd3 => open({ address, port: CLIENT_PORT });
    return {
      command: (node) => commandOf(node, cluster),
      connect: (node, address = node.address) =>
        clientOf(dial(address), cluster.options["reads"] === "serializable"),
      setUp: () => makeFirstLeader(cluster.nodes.map(({ address }) => dial(address))),
    };
  },
};

function commandOf(node: AdapterNode, { nodes, options }: AdapterCluster): readonly string[] {
  const peerUrl = ({ advertised }: AdapterNode): string => `http://${advertised}:${PEER_PORT}`;
  return [
    // Before 3.5, etcd starts on Arm only with this variable.
    ...(process.arch === "arm64" ? ["env", "ETCD_UNSUPPORTED_ARCH=arm64"] : []),
    "etcd",
    `--name=${node.name}`,
    "--data-dir=data",
    `--listen-client-urls=http://${node.address}:${CLIENT_PORT}`,
    `--advertise-client-urls=http://${node.address}:${CLIENT_PORT}`,
    `--listen-peer-urls=http://${node.address}:${PEER_PORT}`,
    `--initial-advertise-peer-urls=${peerUrl(node)}`,
    `--initial-cluster=${nodes.map((peer) => `${peer.name}=${peerUrl(peer)}`).join(",")}`,
    `--heartbeat-interval=${options["heartbeatMs"]}`,
    `--election-timeout=${options["electionMs"]}`,
    // The default since 3.5. Without it a returning member forces an election.
    `--pre-vote=${options["preVote"] !== "off"}`,
  ];
}

export async function etcdDialler(): Promise<(at: Address) => Etcd3> {
  const library = await import("etcd3").catch(missingLibrary("etcd3"));
  return ({ address, port }) =>
    new library.Etcd3({ ...CLIENT_OPTIONS, hosts: `${address}:${port}` });
}

export function clientOf(client: Etcd3, serializable: boolean): NodeClient {
  return {
    async role() {
      const { leader, header } = await client.maintenance.status();
      if (leader === "0") return "waiting";
      return leader === header.member_id ? "primary" : "standby";
    },
    async read(key) {
      const { kvs } = await client.kv.range({ key: Buffer.from(key), serializable });
      return kvs[0]?.value.toString() ?? null;
    },
    write: (key, value) => client.kv.put({ key: Buffer.from(key), value: Buffer.from(value) }),
    async cas(name, expected, value) {
      const key = Buffer.from(name);
      const condition =
        expected === null
          ? ({ target: "Version", version: 0 } as const)
          : ({ target: "Value", value: Buffer.from(expected) } as const);
      const { succeeded } = await client.kv.txn({
        compare: [{ key, result: "Equal", ...condition }],
        success: [{ request_put: { key, value: Buffer.from(value) } }],
      });
      return succeeded;
    },
    close: () => client.close(),
  };
}

/** Site faults and distance sweeps expect the primary at site a. */
export async function makeFirstLeader(clients: readonly Etcd3[]): Promise<void> {
  try {
    const states = await Promise.all(clients.map(({ maintenance }) => maintenance.status()));
    const leading = clients[states.findIndex(({ leader, header }) => leader === header.member_id)];
    if (leading === undefined) throw new Error("there is no leader");
    await leading.maintenance.moveLeader({ targetID: states[0]?.header.member_id ?? "" });
  } finally {
    for (const client of clients) client.close();
  }
}
