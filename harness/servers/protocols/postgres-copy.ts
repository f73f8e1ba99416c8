/** Reads a PostgreSQL server's own copy. A hot standby never asks its primary. */

import type { Pool } from "pg";
import { OWN_SCHEMA } from "../../workload/contract.ts";
import type { NodeClient } from "./contract.ts";

const POSITION = `SELECT pg_wal_lsn_diff(CASE WHEN pg_is_in_recovery()
  THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END, '0/0') AS position`;

/** Unlogged tables are not replicated. */
const TABLES = `SELECT format('%I.%I', nspname, relname) AS name
  FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace
  WHERE nspname = '${OWN_SCHEMA}' AND relkind = 'r' AND relpersistence = 'p'
  AND has_table_privilege(pg_class.oid, 'SELECT')`;

/**
 * Reads a PostgreSQL server's own copy. A hot standby never asks its primary.
 * The digest covers the tables of the SQL workloads too, and none of the application's.
 */
export function copyReaders(pool: Pool, table: string): Pick<NodeClient, "readCopy" | "digest"> {
  return {
    async readCopy(keys) {
      const text = `SELECT k, v FROM ${table} WHERE k = ANY($1)`;
      const { rows } = await pool.query<[string, string]>({ text, rowMode: "array" }, [keys]);
      const found = new Map(rows);
      return keys.map((key) => found.get(key) ?? null);
    },
    async digest() {
      const position = (await pool.query<{ position: string }>(POSITION)).rows[0]?.position;
      const { rows: tables } = await pool.query<{ name: string }>(TABLES);
      const all = tables.map(({ name }) => `SELECT t::text AS line FROM ${name} t`);
      const { rows } = await pool.query<{ hash: string }>(
        `SELECT format('%s rows, hash %s', count(*), to_hex(coalesce(sum(hashtext(line)), 0))) AS hash
         FROM (${all.join(" UNION ALL ")}) AS lines`,
      );
      return { position: Number(position), hash: rows[0]?.hash ?? "" };
    },
  };
}
