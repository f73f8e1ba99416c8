/** The client of PostgreSQL, as a system and as a guest. */
import type { Pool, QueryArrayResult } from "pg";
import type { ClientDriver, Isolation, Row, SystemClient } from "../../workload/contract.ts";
import { missingLibrary } from "../adapter/programs.ts";

/** Besides `read` and `write`. */
export const OPERATIONS = ["cas", "append", "list", "sql"] as const;

export const TABLES = [
  "CREATE TABLE IF NOT EXISTS lists (k text PRIMARY KEY, v text[])",
  "CREATE TABLE IF NOT EXISTS kv (k text PRIMARY KEY, v text)",
];

/** Enough for the probe's writes in flight at the longest round trip. */
export const POOL_SIZE = 56;

/**
 * SQLSTATEs after which the transaction is certainly rolled back: read-only, serialization failure,
 * deadlock, too many connections, starting up, and any syntax, data or constraint error.
 */
const ROLLED_BACK = /^(25006|40001|40P01|53300|57P03|(22|23|42)...)$/;

export function isRolledBack(error: Error): boolean {
  return "code" in error && ROLLED_BACK.test(String(error.code));
}

export type PostgresClient = Omit<SystemClient, "delete" | "execute"> & { close(): Promise<void> };

export function clientOf(pool: Pool): PostgresClient {
  const value = async <Value>(table: string, key: string): Promise<Value | undefined> =>
    (await pool.query<{ v: Value }>(`SELECT v FROM ${table} WHERE k = $1`, [key])).rows[0]?.v;
  return {
    read: async (key) => (await value<string>("kv", key)) ?? null,
    write: (...row) =>
      pool.query("INSERT INTO kv VALUES ($1, $2) ON CONFLICT (k) DO UPDATE SET v = $2", row),
    async cas(key, expected, next) {
      const { rowCount } = await (expected === null
        ? pool.query("INSERT INTO kv VALUES ($1, $2) ON CONFLICT (k) DO NOTHING", [key, next])
        : pool.query("UPDATE kv SET v = $2 WHERE k = $1 AND v = $3", [key, next, expected]));
      return rowCount === 1;
    },
    append: (...row) =>
      pool.query(
        "INSERT INTO lists VALUES ($1, ARRAY[$2]) ON CONFLICT (k) DO UPDATE SET v = lists.v || excluded.v",
        row,
      ),
    list: async (key) => (await value<string[]>("lists", key)) ?? [],
    sql: (statements, isolation) => transaction(pool, statements, isolation),
    close: () => pool.end(),
  };
}

/** The statements of one simple query form a transaction, which an error rolls back. */
async function transaction(
  pool: Pool,
  statements: readonly string[],
  isolation: Isolation = "serializable",
): Promise<readonly Row[]> {
  const level = `SET TRANSACTION ISOLATION LEVEL ${isolation.replace("-", " ")}`;
  const connection = await pool.connect();
  // The query rejects too. Without a listener the event would end the process.
  const ignore = (): void => undefined;
  connection.on("error", ignore);
  let isBroken = false;
  try {
    const text = [level, ...statements].join("; ");
    const results: unknown = await connection.query({ text, rowMode: "array" });
    return ([results].flat().at(-1) as QueryArrayResult<Row[number][]>).rows;
  } catch (error: unknown) {
    // `pool.query` would also close the connection after each serialization failure.
    isBroken = !(error instanceof Error && isRolledBack(error));
    throw error;
  } finally {
    connection.off("error", ignore).release(isBroken);
  }
}

/** For a guest. Its settings are `user`, `password` and `database`. */
export const driver: ClientDriver = {
  async connect({ address: host, port }, settings) {
    const library = await import("pg").catch(missingLibrary("pg"));
    // `options` takes the place of the user's PGOPTIONS.
    const fixed = { host, port, ssl: false, options: "-c application_name=faultline" };
    const pool = new library.Pool({ ...(settings as object), ...fixed, max: POOL_SIZE });
    pool.on("error", () => undefined);
    // The lock keeps clients that start together from creating a table twice.
    const create = ["SELECT pg_advisory_xact_lock(1)", ...TABLES].join("; ");
    await pool.query(create).catch(async (error: unknown) => {
      await pool.end();
      throw error;
    });
    return clientOf(pool);
  },
  isRefusal: isRolledBack,
};
