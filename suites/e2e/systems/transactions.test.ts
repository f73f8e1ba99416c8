/** The SQL clients and workloads on single PostgreSQL and MariaDB servers. */
import t, { type Test } from "tap";
import type { Finding } from "../../../harness/check/checker.ts";
import type { AnyOperation } from "../../../harness/check/shared/operations.ts";
import type { NodeClient } from "../../../harness/servers/protocols/contract.ts";
import { MysqlPool, mysql } from "../../../harness/servers/protocols/mysql.ts";
import { postgres } from "../../../harness/servers/protocols/postgres.ts";
import { bank } from "../../../harness/workload/builtin/bank.ts";
import { listAppend } from "../../../harness/workload/builtin/list-append.ts";
import { set } from "../../../harness/workload/builtin/set.ts";
import type {
  Call,
  GeneratorContext,
  SystemClient,
  WorkloadDefinition,
  WorkloadOptions,
} from "../../../harness/workload/contract.ts";
import { forkRandom } from "../../../harness/workload/random/forked-random.ts";
import { withPlainMariadb } from "../../support/plain-mariadb.ts";
import { withPlainPostgres } from "../../support/plain-postgres.ts";
import { needs } from "../../support/servers.ts";

t.setTimeout(400_000);

const CLIENTS = 8;
const EACH = 40;

/** Runs a workload without pauses, and returns the finding of its first checker. */
async function findingOf(
  workload: WorkloadDefinition,
  opened: NodeClient,
  options: WorkloadOptions,
): Promise<Finding | undefined> {
  const client = opened as unknown as SystemClient;
  await client.sql(["DROP TABLE IF EXISTS faultline_appends"], "serializable", "faultline_data");
  const generator = workload.generator({
    operations: mysql.operations,
  } as unknown as GeneratorContext);
  const operations: unknown[] = [];
  let clock = 0;
  const perform = async (call: Call): Promise<void> => {
    const op = operations.push(null) - 1;
    const invokedAt = clock++;
    const end = await workload.invoke?.(client, call, options).then(
      (value) => ({ kind: "ok", value, at: clock++ }),
      (cause: unknown) => {
        const error = cause as Error;
        if (!mysql.isRefusal(error) && !postgres.isRefusal(error)) throw error;
        return { kind: "fail", at: clock++ };
      },
    );
    operations[op] = { ...call, op, invokedAt, end };
  };
  for (const call of generator.setUp?.() ?? []) await perform(call);
  const loops = Array.from({ length: CLIENTS }, async (_, index) => {
    const state = { index, random: forkRandom(index, "test"), isFaultWindow: false };
    for (let count = 0; count < EACH; count += 1) await perform(generator.next(state));
  });
  await Promise.all(loops);
  for (const call of generator.finalReads?.() ?? []) await perform(call);
  const input = { operations: operations as AnyOperation[], events: [], options };
  return workload.checkers?.[0]?.check(input);
}

const LOST_UPDATE = { verdict: "fail", why: /^G-single .* violates snapshot-isolation/ };
/** The `$` ensures that the reason ends without a remark about unchecked properties. */
const STRICT = { verdict: "pass", why: /strict-serializable holds$/ };

async function neverCommitsAfterError(t: Test, client: NodeClient): Promise<void> {
  const insert = (key: string) => `INSERT INTO faultline_data.kv VALUES ('${key}', 'v')`;
  await t.rejects(async () =>
    client.transaction?.(async (query) => {
      await query(insert("before"));
      await query(insert("before")).catch(() => undefined);
      await query(insert("after")).catch(() => undefined);
    }),
  );
  t.same([await client.read("before"), await client.read("after")], [null, null]);
}

await t.test("PostgreSQL", needs("postgres"), (t) =>
  withPlainPostgres(async (at) => {
    const client = await postgres.connect(at, { user: "postgres", database: "postgres" });
    const run = (isolation: string, claim = "same") =>
      findingOf(listAppend, client, { isolation, claim });
    t.match(await run("read-committed", "snapshot-isolation"), LOST_UPDATE);
    t.match(await run("snapshot-isolation"), { verdict: "pass" });
    t.match(await run("strict-serializable"), STRICT);
    await neverCommitsAfterError(t, client);
    await client.close();
  }),
);

await t.test("MariaDB", needs("galera"), (t) =>
  withPlainMariadb(async (at) => {
    const admin = new MysqlPool(at, {});
    await admin.query(`CREATE DATABASE shop; CREATE TABLE shop.kv AS SELECT 'k' AS k, 'theirs' AS v;
      CREATE USER app; GRANT ALL ON shop.* TO app`);
    const login = { user: "app", database: "shop" };
    await t.rejects(mysql.connect(at, login), {
      message: /user app may not create .*GRANT ALL ON faultline_data\.\* TO app/,
    });
    await admin.query("GRANT ALL ON faultline_data.* TO app");
    const run = async (isOn: boolean, workload: WorkloadDefinition, isolation: string) => {
      await admin.query(`SET GLOBAL innodb_snapshot_isolation = ${isOn}`);
      const client = await mysql.connect(at, login);
      return findingOf(workload, client, { isolation }).finally(() => client.close());
    };
    t.match(await run(false, listAppend, "snapshot-isolation"), LOST_UPDATE);
    t.match(await run(true, listAppend, "snapshot-isolation"), { verdict: "pass" });
    t.match(await run(false, listAppend, "strict-serializable"), STRICT);
    t.match(await run(false, set, "serializable"), { verdict: "pass" });
    t.match(await run(false, bank, "serializable"), { verdict: "pass" });
    t.match(await run(false, bank, "read-committed"), { verdict: "fail" });

    const client = await mysql.connect(at, login);
    t.equal(await client.role(), "primary");
    t.equal(await client.read("k"), null, "the application's row is not read");
    await client.write("k", "it's ü");
    const cas = (key: string, expected: string | null) => client.cas?.(key, expected, "next");
    t.same(
      [await cas("k", "IT'S Ü"), await cas("k", null), await cas("k", "it's ü")],
      [false, false, true],
    );
    t.same([await cas("k", "next"), await cas("K", null)], [true, true]);
    for (const element of ["one,", '"two"']) await client.append?.("k", element);
    t.same([await client.list?.("k"), await client.list?.("none")], [["one,", '"two"'], []]);
    t.same(await client.readCopy?.(["none", "k"]), [null, "next"]);
    t.same(
      await client.sql?.(["SELECT * FROM kv"]),
      [["k", "theirs"]],
      "a user's SQL finds theirs",
    );
    t.same(await admin.query("SHOW TABLES FROM shop"), [["kv"]]);
    await neverCommitsAfterError(t, client);
    await admin.query("SET GLOBAL read_only = 1");
    t.equal(await client.role(), "standby");
    t.ok(await client.write("k", "v").catch(mysql.isRefusal), "a read-only server refuses");
    await admin.query("CHANGE MASTER TO MASTER_HOST = '127.251.0.3'");
    const observer = await mysql.observe(at);
    t.equal(await observer.role(), "waiting", "a replica that does not replicate");
    for (const it of [client, observer, admin]) it.close();
  }),
);
