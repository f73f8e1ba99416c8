/**
 * The PostgreSQL client and the SQL workloads keep their data in their own schema, so they are safe
 * on a database that holds an application's tables.
 */
import pg from "pg";
import t from "tap";
import { postgres } from "../../../harness/servers/protocols/postgres.ts";
import { bank } from "../../../harness/workload/builtin/bank.ts";
import { listAppend } from "../../../harness/workload/builtin/list-append.ts";
import { set } from "../../../harness/workload/builtin/set.ts";
import type {
  Call,
  Client,
  SystemClient,
  WorkloadDefinition,
} from "../../../harness/workload/contract.ts";
import { withPlainPostgres } from "../../support/plain-postgres.ts";
import { needs } from "../../support/servers.ts";

const LOGIN = { user: "postgres", database: "postgres" };
/** The names that earlier releases used, so their volumes hold these tables too. */
const TABLES = ["accounts", "appends", "elements", "kv", "lists"];

await t.test("built-in SQL stays in a schema of its own", needs("postgres"), (t) =>
  withPlainPostgres(async (at) => {
    const app = new pg.Pool({ ...LOGIN, host: at.address, port: at.port, ssl: false });
    app.on("error", () => undefined);
    const rowsOf = async (text: string) => (await app.query({ text, rowMode: "array" })).rows;
    for (const table of TABLES)
      await app.query(`CREATE TABLE ${table} AS SELECT 'k' AS k, 'theirs' AS v`);

    await app.query("REVOKE CREATE ON DATABASE postgres FROM postgres");
    await t.rejects(async () => postgres.connect(at, LOGIN), {
      message: /role postgres may not create .*CREATE SCHEMA faultline_data AUTHORIZATION postgres/,
    });
    await app.query(`GRANT CREATE ON DATABASE postgres TO postgres; CREATE SCHEMA faultline_data;
      REVOKE CREATE ON DATABASE postgres FROM postgres`);
    const opened = await postgres.connect(at, LOGIN);
    const client = opened as Client as SystemClient;

    t.equal(await client.read("k"), null, "the application's row is not read");
    await client.write("k", "ours");
    t.equal(await client.cas("k", "ours", "next"), true);
    await client.append("k", "one");
    await client.append("k", "two");
    t.same([await client.read("k"), await client.list("k")], ["next", ["one", "two"]]);

    const lastResult = async (workload: WorkloadDefinition, ...calls: readonly Call[]) => {
      let result: unknown;
      for (const call of calls)
        result = await workload.invoke?.(client, call, { isolation: "serializable" });
      return result;
    };
    const transfer = { f: "transfer", value: { from: 0, to: 1, amount: 2 } };
    t.same(await lastResult(bank, { f: "open", value: [5, 5] }, transfer, { f: "read" }), [3, 7]);
    t.same(await lastResult(set, { f: "open" }, { f: "add", value: 4 }, { f: "read" }), [4]);
    const read = ["r", 1, null];
    const steps = [[], ...[8, 9].map((element) => [["append", 1, element], read]), [read]];
    const calls = steps.map((value) => ({ f: "txn", value }));
    t.same(await lastResult(listAppend, ...calls), [["r", 1, [8, 9]]]);

    for (const table of TABLES) {
      const text = `SELECT * FROM ${table}`;
      t.same(await client.sql([text]), [["k", "theirs"]], `a user's SQL finds ${table} unchanged`);
    }
    await client.sql(["CREATE TABLE mine (n integer)"]);
    const listed = "SELECT tablename FROM pg_tables WHERE schemaname = 'public' ORDER BY 1";
    t.same((await rowsOf(listed)).flat(), [...TABLES, "mine"]);
    await Promise.all([opened.close(), app.end()]);
  }),
);
