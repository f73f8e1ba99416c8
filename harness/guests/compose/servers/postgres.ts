import type { Server } from "./server.ts";

export const postgres: Server = {
  protocol: "postgres",
  program: /(^|[\s/])(postgres|postmaster)( -|$)/,
  toFlush: "PostgreSQL needs fsync=on and synchronous_commit=on, and no unlogged tables",
  data: [
    {
      beside: /\b(postgres|postmaster|pg_ctl|PGDATA)\b/,
      flags: "-D|(?:--|-c ?)data[-_]directory",
      variables: ["PGDATA"],
    },
    { beside: /\bPOSTGRES_INITDB_/, flags: "--waldir", variables: ["POSTGRES_INITDB_WALDIR"] },
  ],
  port: / (?:-p ?|(?:--|-c ?)port=|PGPORT=|POSTGRESQL_PORT_NUMBER=)(\d+)/,
  login: /^POSTGRES(QL)?_/,
};
