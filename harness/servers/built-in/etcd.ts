/** etcd with three members, or one. Every member serves clients. */
import type { CustomFault } from "../../rig/custom-fault.ts";
import type { Adapter, AdapterCluster, AdapterNode } from "../adapter/adapter.ts";
import { etcd as protocol } from "../protocols/etcd.ts";

const CLIENT_PORT = 7_479;
const PEER_PORT = 7_480;
const MEMBERS = ["a", "b", "c"];
/** The default of etcd. A member that lags by more log entries receives a snapshot. */
const CATCH_UP_ENTRIES = 5_000;

const DEFRAGMENT_MS = 5_000;
/** Requests queue up, so the member is still defragmenting when the first reply has arrived. */
const REQUESTS = 8;

/** Before 3.5.6, the member then applies entries twice: https://github.com/etcd-io/etcd/pull/14685 */
const crashInDefrag: CustomFault = {
  name: "crash-in-defrag",
  summary: "kills a member while it defragments; healing restarts it",
  async inject({ node, target, inject }) {
    const url = `http://${node().address}:${CLIENT_PORT}/v3/maintenance/defragment`;
    const signal = AbortSignal.timeout(DEFRAGMENT_MS);
    const request = () => fetch(url, { method: "POST", body: "{}", signal }).catch(() => null);
    const reply = await Promise.race(Array.from({ length: REQUESTS }, request));
    if (reply?.ok !== true)
      return { proof: () => ({ hasBitten: false, why: `${target} did not defragment` }) };
    return inject({ fault: "restart-host", on: target });
  },
};

/** The built-in adapter for etcd. Spread it into your own adapter to extend it. */
export const etcd: Adapter = {
  name: "etcd",
  summary: "three etcd members",
  nodes: MEMBERS,
  nodesFor: ({ members }) => MEMBERS.slice(0, Number(members)),
  ports: [PEER_PORT],
  clientPort: CLIENT_PORT,
  servedBy: protocol.servedBy,
  clientProxies: true,
  operations: protocol.operations,
  timeoutOption: "electionMs",
  options: {
    reads: ["linearizable", "serializable"],
    heartbeatMs: 100,
    electionMs: 1_000,
    preVote: ["on", "off"],
    members: ["3", "1"],
    catchUpEntries: CATCH_UP_ENTRIES,
  },
  faults: [crashInDefrag],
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
    await protocol.load();
    const settings = { reads: String(cluster.options["reads"]) };
    const port = CLIENT_PORT;
    return {
      command: (node) => commandOf(node, cluster),
      connect: (node, address = node.address) => protocol.connect({ address, port }, settings),
      // Site faults and distance sweeps expect the primary at site a.
      setUp: () => protocol.promote(cluster.nodes.map(({ address }) => ({ address, port }))),
    };
  },
};

function commandOf(node: AdapterNode, { nodes, options }: AdapterCluster): readonly string[] {
  const peerUrl = ({ advertised }: AdapterNode): string => `http://${advertised}:${PEER_PORT}`;
  const entries = options["catchUpEntries"] ?? CATCH_UP_ENTRIES;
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
    // Before 3.6, etcd refuses this flag.
    ...(entries === CATCH_UP_ENTRIES ? [] : [`--snapshot-catchup-entries=${entries}`]),
  ];
}
