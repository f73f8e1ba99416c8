/** Three MariaDB servers in a Galera cluster. Every server accepts reads and writes. */
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Adapter, AdapterCluster, AdapterNode } from "../../adapter/adapter.ts";
import { MysqlPool, mysql as protocol } from "../../protocols/mysql.ts";
import { Operator } from "./operator.ts";

const CLIENT_PORT = 7_436;
/** Group communication, and the incremental and the full state transfer. */
const PORTS = { group: 7_437, ist: 7_438, sst: 7_439 };
const USER = "faultline";

/** The built-in adapter for MariaDB with Galera. */
export const galera: Adapter = {
  name: "galera",
  summary: "three MariaDB servers in a Galera cluster",
  nodes: ["a", "b", "c"],
  ports: Object.values(PORTS),
  clientPort: CLIENT_PORT,
  peerAddresses: true,
  servedBy: "any",
  clientProxies: true,
  operations: protocol.operations,
  timeoutOption: "suspectMs",
  options: {
    flushAtCommit: ["1", "0", "2"],
    syncWait: ["on", "off"],
    snapshotIsolation: ["on", "off"],
    suspectMs: 2_000,
  },
  tolerates: { overlap: true },
  unprivileged: true,
  requires: {
    programs: ["mariadbd", "mariadb-install-db", "wsrep_sst_rsync", "rsync", "socat", "bash"],
    minVersion: "10.11.8",
    folders: () => ["/usr/sbin", "/usr/libexec"],
    install: "Run apt install mariadb-server galera-4.",
  },
  timeouts: ({ suspectMs }) => ({ suspect: Number(suspectMs) }),
  // The worst case is a crash of all nodes: each recovers, starts and joins in turn.
  failoverMs: ({ suspectMs }) => 2 * Number(suspectMs) + 6_000,
  async open(cluster) {
    await protocol.load();
    // The user may read and write files, so other users of this machine must not be able to log in.
    const login = { user: USER, password: randomBytes(16).toString("hex") };
    const dial = ({ address }: AdapterNode) => new MysqlPool({ address, port: CLIENT_PORT }, login);
    const operator = new Operator(cluster.nodes, dial);
    const { address, port } = await operator.listen();
    for (const node of cluster.nodes) {
      const write = (name: string, text: string) => writeFileSync(join(node.dir, name), text);
      write("my.cnf", configOf(node, cluster));
      write("node.sh", NODE_SCRIPT);
      write("transfer.sh", transferScriptOf(node, cluster));
      const grant = `GRANT ALL ON *.* TO ${USER} IDENTIFIED BY '${login.password}'`;
      write("login.sql", `FLUSH PRIVILEGES;\n${grant};\n`);
    }
    const sync = cluster.hasDevices ? "sync -f ." : ":";
    return {
      command: ({ name }) => ["bash", "node.sh", name, `${address}/${port}`, sync],
      connect: (node, address = node.address) =>
        protocol.connect({ address, port: CLIENT_PORT }, login),
      isRefusal: protocol.isRefusal,
      supervise: () => operator.step(),
      close: () => operator.close(),
    };
  },
};

/**
 * Recovers and runs a node, and starts it again if it aborts, as Debian's systemd unit does. Galera
 * aborts whenever it cannot join. A node without usable data, as after an interrupted transfer,
 * reports position -1 and gets a full transfer, which rsync leaves unsynced. If its disk is at
 * fault, the node exits instead: it may hold the only copy of a commit.
 */
const NODE_SCRIPT = `set -e
name=$1 operator=$2 sync=$3
trap 'kill $(jobs -p) || :; wait; exit' TERM
run() { "$@" & wait $!; }
has_state() { grep -qs '^uuid: *[0-]*[1-9a-f]' data/grastate.dat; }
base=$(dirname "$(command -v mariadbd)")/..
provider=$(ls "$base"/lib{,64}/galera{,-4}/libgalera_smm.so 2>/dev/null | head -n 1)
: "\${provider:?libgalera_smm.so is missing: run apt install galera-4}"
server=(mariadbd --defaults-file="$PWD/my.cnf" --basedir="$base" --wsrep-provider="$provider")
while :; do
  position=-1 start=()
  [ ! -e data/grastate.dat ] || cat data/grastate.dat >/dev/null
  if has_state && run "\${server[@]}" --wsrep-recover 2>recovery.log; then
    recovered=$(sed -n 's/.*Recovered position: \\([-0-9a-f]*:[-0-9]*\\).*/\\1/p' recovery.log)
    position=\${recovered#*:} start=(--wsrep-start-position="$recovered")
  elif has_state; then tail recovery.log >&2; date >recovery.log; sync recovery.log; fi
  exec 3<>"/dev/tcp/$operator"; echo "$name $position" >&3; read -r command <&3
  echo "operator: $command at position $position" >&2
  if [ "$command" = bootstrap ]; then
    # This script splits the defaults file's path, and the values in it, at spaces.
    [ -d data/mysql ] || run mariadb-install-db --defaults-file=my.cnf --basedir="$base" \\
      --datadir="$PWD/data" --wsrep-on=OFF --skip-name-resolve --skip-test-db \\
      --extra-file=login.sql >/dev/null
    sed -i 's/^safe_to_bootstrap:.*/safe_to_bootstrap: 1/' data/grastate.dat 2>/dev/null || :
    $sync; start+=(--wsrep-new-cluster)
  elif [ "$position" = -1 ]; then
    rm -rf data; mkdir data; kill $(jobs -p) 2>/dev/null || :
    (until has_state; do sleep 0.2; done; $sync) 3>&- &
  fi
  BASH_ENV=$PWD/transfer.sh "\${server[@]}" "\${start[@]}" 3>&- & pid=$!
  (read -r command <&3 && echo "operator: $command" >&2 && kill -KILL $pid) & listener=$!
  exec 3>&-
  wait $pid || echo "mariadbd exited with $?" >&2
  ! jobs -rp | grep -qx $listener || kill $listener || :
done
`;

/**
 * Read by Galera's transfer script. The joiner listens on its own address, so the donor is sent
 * through its link. A plain `sync` would flush the disks of the other nodes too. The joiner syncs
 * nothing, so a power loss would leave InnoDB with old and new pages. It syncs here instead, when
 * it reads the file that ends the transfer.
 */
function transferScriptOf(node: AdapterNode, { nodes }: AdapterCluster): string {
  const links = nodes
    .filter((peer) => peer !== node)
    .map(({ name, address }) => `${address}) to=${node.linkTo(name, PORTS.sst)};;`);
  const dial = `case %H in ${links.join(" ")} esac; exec socat - TCP:$to:${PORTS.sst}`;
  return `export RSYNC_CONNECT_PROG='${dial}'
sync() { command sync -f "$DATA"; }
head() { [ "\${2:-}" != "\${MAGIC_FILE:-none}" ] || sync; command head "$@"; }
`;
}

function configOf(node: AdapterNode, { nodes, options }: AdapterCluster): string {
  const period = (share: number): string => `PT${(share * Number(options["suspectMs"])) / 1_000}S`;
  const provider = {
    "gmcast.listen_addr": `tcp://${node.address}:${PORTS.group}`,
    "ist.recv_addr": `${node.advertised}:${PORTS.ist}`,
    "ist.recv_bind": `${node.address}:${PORTS.ist}`,
    "gcache.size": "32M",
    // In the proportions of Galera's defaults.
    "evs.suspect_timeout": period(1),
    "evs.inactive_timeout": period(3),
    "evs.install_timeout": period(1.5),
    "evs.keepalive_period": period(0.2),
    "evs.inactive_check_period": period(0.1),
    "evs.join_retrans_period": period(0.2),
    "gmcast.peer_timeout": period(0.6),
    "gmcast.time_wait": period(1),
    "pc.wait_prim_timeout": period(3),
    // The operator restores the primary component.
    "pc.recovery": "false",
  };
  const peers = nodes.filter((peer) => peer !== node);
  const settings = {
    datadir: join(node.dir, "data"),
    tmpdir: node.dir,
    socket: "mariadb.sock",
    "pid-file": "mariadb.pid",
    "bind-address": node.address,
    port: CLIENT_PORT,
    "skip-name-resolve": 1,
    log_warnings: 1,
    max_connections: 500,
    binlog_format: "ROW",
    innodb_autoinc_lock_mode: 2,
    innodb_buffer_pool_size: "32M",
    innodb_log_file_size: "16M",
    innodb_use_native_aio: 0,
    innodb_flush_log_at_trx_commit: options["flushAtCommit"],
    innodb_snapshot_isolation: options["snapshotIsolation"],
    wsrep_on: "ON",
    // 7 makes reads, updates and inserts wait until the node has applied earlier commits.
    wsrep_sync_wait: options["syncWait"] === "on" ? 7 : 0,
    wsrep_node_name: node.name,
    wsrep_node_address: `${node.advertised}:${PORTS.group}`,
    wsrep_cluster_address: `gcomm://${peers.map((peer) => `${peer.advertised}:${PORTS.group}`).join(",")}`,
    wsrep_sst_receive_address: `${node.address}:${PORTS.sst}`,
    wsrep_provider_options: Object.entries(provider)
      .map((option) => option.join("="))
      .join(";"),
  };
  const lines = Object.entries(settings).map(([name, value]) => `${name}="${value}"`);
  return ["[mysqld]", ...lines, ""].join("\n");
}
