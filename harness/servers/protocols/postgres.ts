/** The client of PostgreSQL. Its settings are `user`, `password` and `database`. */
import type { Pool, PoolConfig, QueryArrayResult } from "pg";
import {
  type Address,
  type Isolation,
  OWN_SCHEMA,
  type Row,
  type SystemClient,
} from "../../workload/contract.ts";
import { missingLibrary, type NodeClient, type Protocol, type Role } from "./contract.ts";
import { copyReaders } from "./postgres-copy.ts";
import { transact } from "./transaction.ts";

export const KV = `${OWN_SCHEMA}.kv`;
const LISTS = `${OWN_SCHEMA}.lists`;

/**
 * The lock keeps clients that start together from creating a table twice. `CREATE SCHEMA IF NOT
 * EXISTS` would need the right to create schemas even where an administrator has created this one.
 */
export const CREATE_TABLES = `DO $$ BEGIN
  PERFORM pg_advisory_xact_lock(hashtext('${OWN_SCHEMA}'));
  IF NOT EXISTS (SELECT FROM pg_namespace WHERE nspname = '${OWN_SCHEMA}') THEN
    CREATE SCHEMA ${OWN_SCHEMA};
  END IF;
  CREATE TABLE IF NOT EXISTS ${LISTS} (k text PRIMARY KEY, v text[]);
  CREATE TABLE IF NOT EXISTS ${KV} (k text PRIMARY KEY, v text);
EXCEPTION WHEN insufficient_privilege THEN
  RAISE insufficient_privilege USING MESSAGE = format(
    'the role %1$I may not create the test tables: run CREATE SCHEMA ${OWN_SCHEMA} AUTHORIZATION %1$I, or name another role in the URL',
    current_user);
END $$`;

/** Enough for the probe's writes in flight at the longest round trip. */
const POOL_SIZE = 56;

/**
 * SQLSTATEs after which the transaction is certainly rolled back: read-only, serialization failure,
 * deadlock, too many connections, starting up, and any syntax, data or constraint error.
 */
const ROLLED_BACK = /^(25006|40001|40P01|53300|57P03|(22|23|42)...)$/;

function isRolledBack(error: Error): boolean {
  return "code" in error && ROLLED_BACK.test(String(error.code));
}

/** A role without the right to read statistics sees a receiver, but not its status. */
const ROLE = `SELECT CASE WHEN NOT pg_is_in_recovery() THEN 'primary'
  WHEN EXISTS (SELECT FROM pg_stat_wal_receiver WHERE coalesce(status, 'streaming') = 'streaming')
  THEN 'standby' ELSE 'waiting' END AS role`;

export const postgres = {
  name: "postgres",
  port: 5_432,
  operations: ["cas", "append", "list", "sql", "transaction"],
  load: postgresDialler,
  async connect(at, settings) {
    const pool = (await postgresDialler())(at, settings);
    await pool.query(CREATE_TABLES).catch(async (error: unknown) => {
      await pool.end();
      throw error;
    });
    return clientOf(pool);
  },
  observe: async (at, settings) => clientOf((await postgresDialler())(at, settings)),
  isRefusal: isRolledBack,
  // A standby copies its users from the primary, so any service may hold their names.
  settingsOf({ url, env, shared }) {
    const user = url.user ?? shared("POSTGRES_USER", "POSTGRESQL_USERNAME") ?? "postgres";
    const own = shared("POSTGRES_PASSWORD", "POSTGRESQL_PASSWORD");
    const password =
      (url.user === undefined ? own || env["PGPASSWORD"] : env["PGPASSWORD"] || own) ?? "";
    const database = url.path ?? shared("POSTGRES_DB", "POSTGRESQL_DATABASE") ?? user;
    return { user, password, database };
  },
} satisfies Protocol;

export async function postgresDialler(): Promise<(at: Address, config?: PoolConfig) => Pool> {
  const library = await import("pg").catch(missingLibrary("pg"));
  // `options` takes the place of the user's PGOPTIONS.
  const defaults = { ssl: false, options: "-c application_name=faultline", max: POOL_SIZE };
  return ({ address: host, port }, config) =>
    new library.Pool({ ...defaults, ...config, host, port }).on("error", () => undefined);
}

export function clientOf(pool: Pool): NodeClient {
  const value = async <Value>(table: string, key: string): Promise<Value | undefined> =>
    (await pool.query<{ v: Value }>(`SELECT v FROM ${table} WHERE k = $1`, [key])).rows[0]?.v;
  return {
    role: async () => (await pool.query<{ role: Role }>(ROLE)).rows[0]?.role ?? "waiting",
    read: async (key) => (await value<string>(KV, key)) ?? null,
    ...copyReaders(pool, KV),
    write: (...row) =>
      pool.query(`INSERT INTO ${KV} VALUES ($1, $2) ON CONFLICT (k) DO UPDATE SET v = $2`, row),
    async cas(key, expected, next) {
      const { rowCount } = await (expected === null
        ? pool.query(`INSERT INTO ${KV} VALUES ($1, $2) ON CONFLICT (k) DO NOTHING`, [key, next])
        : pool.query(`UPDATE ${KV} SET v = $2 WHERE k = $1 AND v = $3`, [key, next, expected]));
      return rowCount === 1;
    },
    append: (...row) =>
      pool.query(
        `INSERT INTO ${LISTS} VALUES ($1, ARRAY[$2]) ON CONFLICT (k) DO UPDATE SET v = lists.v || excluded.v`,
        row,
      ),
    list: async (key) => (await value<string[]>(LISTS, key)) ?? [],
    sql: batchesOn(pool),
    transaction: transactionsOn(pool),
    close: () => pool.end(),
  };
}

/** The statements of one simple query form a transaction, which takes a single round trip. */
function batchesOn(pool: Pool): SystemClient["sql"] {
  return (statements, ...rest) =>
    onConnection(pool, rest, (run, settings) => run([settings, ...statements].join("; ")));
}

function transactionsOn(pool: Pool): SystemClient["transaction"] {
  return (body, ...rest) =>
    onConnection(pool, rest, (run, settings) =>
      transact(run, { begin: `BEGIN; ${settings}`, dialect: "postgres" }, body).catch(
        async (error: unknown) => {
          if (error instanceof Error && isRolledBack(error)) await run("ROLLBACK");
          throw error;
        },
      ),
    );
}

/** `act` gets the statements that set the isolation level and the schema of a transaction. */
async function onConnection<Result>(
  pool: Pool,
  [isolation = "serializable", schema]: readonly [(Isolation | undefined)?, (string | undefined)?],
  act: (run: (text: string) => Promise<readonly Row[]>, settings: string) => Promise<Result>,
): Promise<Result> {
  const level = `SET TRANSACTION ISOLATION LEVEL ${isolation.replace("-", " ")}`;
  const connection = await pool.connect();
  // The query rejects too. Without a listener the event would end the process.
  const ignore = (): void => undefined;
  connection.on("error", ignore);
  const run = async (text: string): Promise<readonly Row[]> => {
    const results: unknown = await connection.query({ text, rowMode: "array" });
    return ([results].flat().at(-1) as QueryArrayResult<Row[number][]>).rows;
  };
  let isBroken = false;
  try {
    const path =
      schema === undefined
        ? ""
        : `; SET LOCAL search_path = ${connection.escapeIdentifier(schema)}`;
    return await act(run, level + path);
  } catch (error: unknown) {
    // `pool.query` would also close the connection after each serialization failure.
    isBroken = !(error instanceof Error && isRolledBack(error));
    throw error;
  } finally {
    connection.off("error", ignore).release(isBroken);
  }
}
