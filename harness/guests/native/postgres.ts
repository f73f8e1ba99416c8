/**
 * Defines `--guest postgres`: one unmodified PostgreSQL server with its default durability
 * settings, which the active host runs on the mirrored disk.
 */

import { postgres as replicated } from "../../servers/built-in/postgres/postgres.ts";
import { postgres as protocol } from "../../servers/protocols/postgres.ts";
import { guestClientOf } from "../../servers/protocols/registry.ts";
import type { ProgramGuest } from "../guest.ts";
import { defineNative } from "./definition.ts";

/** Users connect without a password, so this role is no superuser, who could run programs. */
const USER = "postgres";
const INSTALL = `initdb -D . -U admin --auth=reject --no-sync >/dev/null
  echo "host all ${USER} 127.0.0.0/8 trust" >pg_hba.conf
  printf '%s\\n' "CREATE ROLE ${USER} LOGIN CREATEDB" "ALTER DATABASE postgres OWNER TO ${USER}" |
    postgres --single -F -D . -c exit_on_error=on postgres >/dev/null`;
/** After a crash, the process id in the lock file may belong to another process. */
const START = 'rm -f postmaster.pid; exec postgres -D . "$@"';

export const postgres: ProgramGuest = {
  ...defineNative({
    name: "postgres",
    summary: "an unmodified PostgreSQL server",
    port: 7_482,
    requires: {
      ...replicated.requires,
      programs: ["postgres", "initdb"],
      install: replicated.requires?.install ?? "",
    },
    unprivileged: true,
    install: () => ["sh", "-ec", INSTALL],
    command: ({ address, port }) => [
      ...["sh", "-ec", START, "sh"],
      ...[
        `listen_addresses=${address}`,
        `port=${port}`,
        "unix_socket_directories=",
        "max_connections=200",
        // Crash recovery replays the log, so the default of 1 GB would prolong a failover.
        "max_wal_size=96MB",
      ].flatMap((setting) => ["-c", setting]),
    ],
    handshake: { protocol: "postgres", user: USER },
  }),
  client: guestClientOf(protocol, { user: USER, database: "postgres" }),
  clientCommand: ({ address, port }) => `psql -h ${address} -p ${port} -U ${USER}`,
};
