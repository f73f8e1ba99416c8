/**
 * The adapter that starts and queries PostgreSQL with one streaming standby (`--system postgres`).
 * ./failover.ts promotes the standby.
 */
import { spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Pool } from "pg";
import type { Adapter, AdapterCluster, AdapterNode, Role } from "../../adapter/adapter.ts";
import { clientOf, postgresDialler, postgres as protocol } from "../../protocols/postgres.ts";
import { Backlog, NotSent } from "./backlog.ts";
import { Failover } from "./failover.ts";

const PORT = 7_482;
const USER = "faultline";
/** Debian keeps the server's programs off PATH. */
const DEBIAN = "/usr/lib/postgresql";
const SSL_REQUEST = Uint8Array.of(0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f);

/** The built-in adapter for a PostgreSQL primary and its standby. */
export const postgres: Adapter = {
  name: "postgres",
  summary: "a PostgreSQL primary and a streaming standby",
  nodes: ["a", "b"],
  ports: [PORT],
  ping: SSL_REQUEST,
  clientProxies: true,
  operations: protocol.operations,
  timeoutOption: "promoteAfterMs",
  options: {
    replication: ["sync", "async"],
    promoteAfterMs: 1_000,
    synchronousCommit: ["on", "off"],
    fenceReads: ["on", "off"],
  },
  variants: { "postgres-async": { replication: "async" } },
  // Nothing fences the primary. If it restarts while it is cut off, it serves commits that the
  // standby never received.
  tolerates: { overlap: false },
  unprivileged: true,
  requires: {
    programs: ["postgres", "initdb", "pg_basebackup"],
    minVersion: "13",
    folders: () =>
      (existsSync(DEBIAN) ? readdirSync(DEBIAN) : [])
        .sort((left, right) => Number(right) - Number(left))
        .map((version) => join(DEBIAN, version, "bin")),
    install: "Run apt install postgresql, or install postgresql from conda-forge.",
  },
  timeouts: ({ promoteAfterMs }) => ({ "promote after": Number(promoteAfterMs) }),
  async open(cluster) {
    const open = await postgresDialler();
    // A superuser can run programs, so other users of this machine must not be able to log in.
    const password = randomBytes(16).toString("hex");
    for (const { dir } of cluster.nodes) writeFileSync(join(dir, "password"), password);
    const login = { user: USER, password, database: "postgres" };
    const dial = (address: string, timeoutMs = 0, commit = "on"): Pool => {
      const timeouts = { connectionTimeoutMillis: timeoutMs, query_timeout: timeoutMs };
      const options = `-c synchronous_commit=${commit}`;
      return open({ address, port: PORT }, { ...login, ...timeouts, options });
    };
    const failover = new Failover(cluster, dial);
    const backlog = new Backlog();
    return {
      command(node) {
        releaseLocks(node, cluster);
        const data = join(node.dir, "data");
        // The start script deletes the old data, since doing so here would stall the clients. A
        // blank disk has no old data.
        if (failover.takeStale(node) && existsSync(data)) renameSync(data, join(node.dir, "new"));
        return ["sh", "-ec", scriptOf(node, failover.primary, cluster.hasDevices)];
      },
      connect: (node, address = node.address) => {
        const pool = dial(address, 0, String(cluster.options["synchronousCommit"]));
        const client = clientOf(pool);
        const role = async (): Promise<Role> => {
          const own = await client.role();
          // As a health check in front of the servers would, this keeps clients off a deposed one.
          const isFenced = cluster.options["fenceReads"] === "on" && node !== failover.chosen;
          if (own === "primary" && isFenced) return "waiting";
          return own === "standby" && !failover.isArmed ? "waiting" : own;
        };
        return backlog.limit({ ...client, role }, node.name, pool);
      },
      isRefusal: (error) => error instanceof NotSent || protocol.isRefusal(error),
      supervise: () => failover.step(),
      close() {
        failover.close();
        for (const node of cluster.nodes) releaseLocks(node, cluster);
      },
    };
  },
};

/** Creates the data folder inside the node's own process, so that faults can hit that too. */
export function scriptOf(node: AdapterNode, primary: AdapterNode, hasDevice: boolean): string {
  const create =
    node === primary
      ? `initdb -D new -U ${USER} --auth=password --pwfile=password --no-sync`
      : `until pg_basebackup -D new -h ${node.linkTo(primary.name)} -p ${PORT} -U ${USER} \
          --write-recovery-conf --checkpoint=fast --no-sync; do sleep 0.2; done`;
  const settings = [
    `listen_addresses=${node.address}`,
    `port=${PORT}`,
    "unix_socket_directories=",
    "max_connections=200",
    "shared_buffers=16MB",
    "dynamic_shared_memory_type=mmap",
    "wal_keep_size=256MB",
    "wal_retrieve_retry_interval=200ms",
  ];
  // Without a device of its own, this would sync the machine's file system for no benefit.
  const sync = hasDevice ? "sync -f .; sync ." : ":";
  return `PGPASSWORD=$(cat password); export PGPASSWORD
    if [ ! -d data ]; then rm -rf new; ${create}; ${sync}; mv new data; ${sync}; fi
    exec postgres -D data ${settings.map((setting) => `-c ${setting}`).join(" ")}`;
}

/** A killed server leaves its lock file, and the System V memory segment named on its line 7. */
function releaseLocks({ dir }: AdapterNode, { hasDevices }: AdapterCluster): void {
  const file = join(dir, "data", "postmaster.pid");
  if (!existsSync(file)) return;
  const segment = /\d+ +(\d+)/.exec(readFileSync(file, "utf8").split("\n")[6] ?? "")?.[1];
  // A node on a device has an IPC namespace of its own, in which the same id means another segment.
  if (segment !== undefined && !hasDevices) spawnSync("ipcrm", ["-m", segment]);
  rmSync(file);
}
