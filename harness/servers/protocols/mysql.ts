/** The client of MySQL and MariaDB. Its settings are `user`, `password` and `database`. */
import { connect, type Socket } from "node:net";
import type { Connection, UpsertResult } from "mariadb";
import { type Address, OWN_SCHEMA, type Row, type SystemClient } from "../../workload/contract.ts";
import {
  type Digest,
  missingLibrary,
  type NodeClient,
  type Protocol,
  type Role,
  type Settings,
} from "./contract.ts";
import { transact } from "./transaction.ts";

const KV = `${OWN_SCHEMA}.kv`;
const LISTS = `${OWN_SCHEMA}.lists`;
const COLUMNS = "(k VARBINARY(255) PRIMARY KEY, v LONGTEXT COLLATE utf8mb4_bin) ENGINE = InnoDB";
const CREATE_TABLES = `CREATE DATABASE IF NOT EXISTS ${OWN_SCHEMA};
  CREATE TABLE IF NOT EXISTS ${LISTS} ${COLUMNS}; CREATE TABLE IF NOT EXISTS ${KV} ${COLUMNS}`;

/** Enough for the probe's writes in flight, and well below the default of 151 connections. */
const POOL_SIZE = 56;

/**
 * Errors after which nothing was committed: changed since the snapshot, too many connections, a
 * Galera node outside the primary component, lock wait timeout, deadlock or certification failure,
 * and three for read-only. Not 1180, "error during commit": the others may have the transaction.
 */
const NOT_COMMITTED = [1_020, 1_040, 1_047, 1_205, 1_213, 1_290, 1_792, 1_836];
/** The SQLSTATEs of syntax, data and constraint errors. */
const BAD_STATEMENT = /^(22|23|42)...$/;
const DUPLICATE_KEY = 1_062;
const NO_SUCH_TABLE = [1_049, 1_146];
const ACCESS_DENIED = [1_044, 1_142, 1_227];

const errnoOf = (error: unknown): number => Number((error as { errno?: unknown } | null)?.errno);

function isRolledBack(error: unknown): boolean {
  const state = error instanceof Error && "sqlState" in error ? String(error.sqlState) : "";
  return NOT_COMMITTED.includes(errnoOf(error)) || BAD_STATEMENT.test(state);
}

const load = () => import("mariadb").catch(missingLibrary("mariadb"));

export const mysql = {
  name: "mysql",
  port: 3_306,
  operations: ["cas", "append", "list", "sql", "transaction"],
  load,
  connect: (at, settings = {}) => open(new MysqlPool(at, settings), createTables),
  observe: (at, settings = {}) => open(new MysqlPool(at, settings)),
  isRefusal: isRolledBack,
  // Only root may create a database in the official images. A replica has its source's users.
  settingsOf({ url: { user = "root", path }, env, shared }) {
    const named = (name: string) => shared(`MYSQL_${name}`, `MARIADB_${name}`);
    const own = named(user === "root" ? "ROOT_PASSWORD" : "PASSWORD");
    const password = user === "root" ? own || env["MYSQL_PWD"] : env["MYSQL_PWD"] || own;
    return { user, password, database: path ?? named("DATABASE") };
  },
} satisfies Protocol;

/** The library's pool connects ahead of demand, hides connection errors and sends KILL on close. */
export class MysqlPool {
  readonly settings: Settings;
  readonly #at: Address;
  readonly #idle: Connection[] = [];
  readonly #sockets = new Set<Socket>();
  readonly #waiting: (() => void)[] = [];
  #busy = 0;
  #isClosed = false;

  constructor(at: Address, settings: Settings) {
    this.#at = at;
    this.settings = settings;
  }

  query<Result = Row[]>(text: string, values?: readonly unknown[]): Promise<Result> {
    return this.use((connection) => connection.query<Result>(text, values));
  }

  async use<Result>(act: (connection: Connection) => Promise<Result>): Promise<Result> {
    while (this.#busy >= POOL_SIZE) await new Promise<void>((wake) => this.#waiting.push(wake));
    this.#busy += 1;
    try {
      const connection = this.#idle.pop() ?? (await this.#dial());
      try {
        return await act(connection);
      } catch (error: unknown) {
        // Some errors undo only their statement, and no later call may find the transaction open.
        await connection.query("ROLLBACK").catch(() => connection.destroy());
        throw error;
      } finally {
        if (connection.isValid()) this.#idle.push(connection);
      }
    } finally {
      this.#busy -= 1;
      this.#waiting.shift()?.();
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const socket of this.#sockets) socket.destroy(new Error("the client is closed"));
  }

  async #dial(): Promise<Connection> {
    const { createConnection } = await load();
    if (this.#isClosed) throw new Error("the client is closed");
    const connection = await createConnection({
      user: this.settings["user"] ?? "root",
      password: this.settings["password"] ?? "",
      stream: (done) => {
        const socket = connect({ host: this.#at.address, port: this.#at.port, noDelay: true });
        this.#sockets.add(socket.on("close", () => this.#sockets.delete(socket)));
        done(undefined, socket);
      },
      connectTimeout: 0,
      allowPublicKeyRetrieval: true,
      permitRedirect: false,
      permitLocalInfile: false,
      multipleStatements: true,
      rowsAsArray: true,
      bigIntAsNumber: true,
      dateStrings: true,
      logParam: false,
    });
    // Each pending query rejects too.
    return connection.on("error", () => undefined);
  }
}

async function open(pool: MysqlPool, prepare?: typeof createTables): Promise<NodeClient> {
  try {
    await prepare?.(pool);
    const isGalera = (await galeraStatus(pool)).size > 0;
    return { ...clientOf(pool), ...(isGalera ? { digest: () => digestOf(pool) } : {}) };
  } catch (error: unknown) {
    pool.close();
    throw error;
  }
}

/** It looks first, because in Galera any DDL stalls the cluster and aborts open transactions. */
async function createTables(pool: MysqlPool): Promise<void> {
  try {
    await pool.query(`SELECT 1 FROM ${KV} LIMIT 0`).catch((error: unknown) => {
      if (!NO_SUCH_TABLE.includes(errnoOf(error))) throw error;
      return pool.query(CREATE_TABLES);
    });
  } catch (cause: unknown) {
    if (!ACCESS_DENIED.includes(errnoOf(cause))) throw cause;
    const { user } = pool.settings;
    const advice = `run GRANT ALL ON ${OWN_SCHEMA}.* TO ${user}, or name another user in the URL`;
    throw new Error(`the user ${user} may not create the test tables: ${advice}`, { cause });
  }
}

function clientOf(pool: MysqlPool): NodeClient {
  const value = async (table: string, key: string): Promise<string | undefined> =>
    (await pool.query<string[][]>(`SELECT v FROM ${table} WHERE k = ?`, [key]))[0]?.[0];
  const upsert = (table: string, update: string, key: string, text: string) => {
    const insert = `INSERT INTO ${table} VALUES (?, ?) ON DUPLICATE KEY UPDATE v = ${update}`;
    return pool.query(insert, [key, text, text]);
  };
  const transaction = transactionsOn(pool);
  return {
    role: () => roleOf(pool),
    read: async (key) => (await value(KV, key)) ?? null,
    async readCopy(keys) {
      const text = `SELECT k, v FROM ${KV} WHERE k IN (?)`;
      const rows = keys.length === 0 ? [] : await pool.query<[Buffer, string][]>(text, [keys]);
      const found = new Map(rows.map(([key, it]) => [key.toString(), it]));
      return keys.map((key) => found.get(key) ?? null);
    },
    write: (key, text) => upsert(KV, "?", key, text),
    async cas(key, expected, next) {
      const update = `UPDATE ${KV} SET v = ? WHERE k = ? AND v = ?`;
      if (expected !== null)
        return (await pool.query<UpsertResult>(update, [next, key, expected])).affectedRows === 1;
      return pool.query(`INSERT INTO ${KV} VALUES (?, ?)`, [key, next]).then(
        () => true,
        (error: unknown) =>
          errnoOf(error) === DUPLICATE_KEY ? false : Promise.reject(error as Error),
      );
    },
    append: (key, text) => upsert(LISTS, "CONCAT(v, ',', ?)", key, JSON.stringify(text)),
    list: async (key) => JSON.parse(`[${(await value(LISTS, key)) ?? ""}]`) as string[],
    sql: (statements, ...rest) =>
      transaction(
        async (query) => (await Promise.all(statements.map(query))).at(-1) ?? [],
        ...rest,
      ),
    transaction,
    close: () => pool.close(),
  };
}

function transactionsOn(pool: MysqlPool): SystemClient["transaction"] {
  return (body, isolation = "serializable", schema = pool.settings["database"] ?? OWN_SCHEMA) =>
    pool.use((connection) => {
      const run = async (text: string): Promise<readonly Row[]> => {
        const result: unknown = await connection.query(text);
        return Array.isArray(result) ? (result as Row[]) : [];
      };
      const level = `SET TRANSACTION ISOLATION LEVEL ${isolation.replace("-", " ")}`;
      const begin = `USE ${connection.escapeId(schema)}; ${level}; START TRANSACTION`;
      return transact(run, { begin, dialect: "mysql" }, body);
    });
}

const GALERA_STATUS = `SHOW GLOBAL STATUS WHERE Variable_name IN ('wsrep_cluster_status',
  'wsrep_last_committed', 'wsrep_local_state', 'wsrep_ready')`;

/** By name, without `wsrep_`. Empty on a server without Galera. */
export async function galeraStatus(pool: MysqlPool): Promise<ReadonlyMap<string, string>> {
  const rows = await pool.query<[string, string][]>(GALERA_STATUS);
  const status = new Map(rows.map(([name, it]) => [name.replace("wsrep_", ""), it]));
  return status.has("last_committed") ? status : new Map();
}

export const SYNCED = "4";

async function roleOf(pool: MysqlPool): Promise<Role> {
  const galera = await galeraStatus(pool);
  if (galera.size > 0)
    return galera.get("ready") === "ON" && galera.get("local_state") === SYNCED
      ? "peer"
      : "waiting";
  const [isReadOnly] = (await pool.query("SELECT @@read_only"))[0] ?? [];
  const isWritable = isReadOnly === 0 || isReadOnly === "OFF";
  // Older servers and other users may not ask. Then only `read_only` shows a replica.
  const [source] = await pool
    .query("SHOW REPLICA STATUS")
    .catch((error: unknown) => (isRolledBack(error) ? [] : Promise.reject(error as Error)));
  if (source === undefined) return isWritable ? "primary" : "standby";
  // Columns 10 and 11 say whether the receiver and the applier run.
  return source[10] === "Yes" && source[11] === "Yes" ? "standby" : "waiting";
}

/** Covers the tables of the SQL workloads too. */
async function digestOf(pool: MysqlPool): Promise<Digest> {
  const position = async () => Number((await galeraStatus(pool)).get("last_committed"));
  const before = await position();
  const tables = (await pool.query(`SHOW TABLES FROM ${OWN_SCHEMA}`)).flat().map(String).sort();
  const names = tables.map((name) => `${OWN_SCHEMA}.\`${name.replaceAll("`", "``")}\``);
  const sums = await pool.query(`CHECKSUM TABLE ${names.join(", ")}`);
  if ((await position()) !== before) return digestOf(pool);
  return {
    position: before,
    hash: tables.map((table, at) => `${table} ${sums[at]?.[1]}`).join(", "),
  };
}
