/** `COUNT` on real servers. MySQL and MongoDB are in suites/long/services/count.test.ts. */

import { writeFileSync } from "node:fs";
import { userInfo } from "node:os";
import { dirname, join } from "node:path";
import { execa } from "execa";
import t, { type Test } from "tap";
import { pathOf } from "../../../../harness/servers/adapter/programs.ts";
import { galera } from "../../../../harness/servers/built-in/galera/galera.ts";
import {
  STORE_SCRIPT,
  storeVariables,
} from "../../../../harness/workload/requests/commands/store-script.ts";
import { nextId } from "../../../../harness/workload/requests/ids.ts";
import { find, startPostgres, USER } from "../../../support/counted-postgres.ts";
import {
  ODD_NAMES,
  oddCounts,
  PASSWORD,
  scratchFolder,
  startServer,
  testMysql,
} from "../../../support/counted-stores.ts";
import { needs } from "../../../support/servers.ts";
import {
  figuresIn,
  insertOf,
  type Run,
  type Store,
  tableIn,
  testContents,
  testRecentRows,
} from "../../../support/store-contents.ts";

t.setTimeout(400_000);

await t.test("PostgreSQL: every table of every database", needs("postgres"), async (t) => {
  const { folder, run, counter } = await startPostgres(t);
  const quoted = (name: string) => `"${name.replaceAll('"', '""')}"`;
  const other = `host=x o'th\\er`;
  await run(
    "postgres",
    `CREATE DATABASE ${quoted(other)};
    ${ODD_NAMES.map((name) => `CREATE TABLE ${quoted(name)} AS SELECT 1;`).join("")}
    CREATE TABLE orders (n int) PARTITION BY HASH (n);
    CREATE TABLE even PARTITION OF orders FOR VALUES WITH (modulus 2, remainder 0);
    CREATE TABLE odd PARTITION OF orders FOR VALUES WITH (modulus 2, remainder 1);
    INSERT INTO orders SELECT generate_series(1, 9);
    CREATE VIEW recent AS TABLE orders; CREATE MATERIALIZED VIEW kept AS TABLE orders;
    CREATE SCHEMA audit; CREATE UNLOGGED TABLE audit.orders AS SELECT 1;`,
  );
  const secret = join(folder, "secret");
  const early = counter({ POSTGRES_PASSWORD_FILE: secret });
  const common = { ...oddCounts(), "audit.orders": 1 };
  t.strictSame(await early(), { ...common, orders: 9 });

  await run(other, "CREATE TABLE orders ()");
  const second = { [`${other}.public.orders`]: 0 };
  t.strictSame(await early(), { ...common, ...second, orders: 9 }, "a table keeps its name");
  const all = { ...common, ...second, "postgres.public.orders": 9 };
  t.strictSame(await counter({ POSTGRES_PASSWORD: PASSWORD })(), all);
  t.match(await counter({ POSTGRES_PASSWORD: "wrong" })(), { error: /authentication failed/ });

  await run("postgres", "CREATE TABLE a (); CREATE TABLE z ()");
  const pair = "INSERT INTO a DEFAULT VALUES; INSERT INTO z DEFAULT VALUES; COMMIT;";
  const load = run("postgres", `DO $$ BEGIN FOR n IN 1..100000 LOOP ${pair} END LOOP; END $$`);
  for (let reading = 0; reading < 5; reading += 1) {
    const counts = new Map(Object.entries(await early()));
    t.equal(counts.get("a"), counts.get("z") ?? "missing", "one snapshot has both tables");
  }
  await load;
});

await t.test("PostgreSQL: the content of its tables", needs("postgres"), async (t) => {
  const { folder, start, stop, run, counter } = await startPostgres(t);
  const bitnami = counter({
    POSTGRES_USER: "",
    POSTGRESQL_USERNAME: USER,
    POSTGRESQL_PASSWORD: PASSWORD,
  });
  const { look, services } = bitnami;
  await run(
    "postgres",
    "CREATE TABLE accounts (owner text, balance numeric, note text, seen timestamp)",
  );
  t.equal(figuresIn(tableIn(await look(), "accounts"), "filled"), "0 0 0 0", "an empty table");
  await testRecentRows(t, { look, fill: (rows) => run("postgres", insertOf(rows)) });
  await testContents(t, { look, fill: (rows) => run("postgres", insertOf(rows)) });
  const argv = ["sh", "-c", STORE_SCRIPT];
  const printed = await services.run({
    service: "db",
    argv,
    env: storeVariables(60_000),
    timeoutMs: 60_000,
  });
  t.match(
    "stdout" in printed && printed.stdout.toString(),
    /^(?!.*bob).*eve/s,
    "only rows with ids leave the store",
  );
  await testKinds(t, look, (sql) => run("postgres", sql));

  await run("postgres", "CREATE UNLOGGED TABLE cache ()");
  await stop();
  writeFileSync(join(folder, "data/standby.signal"), "");
  await start();
  t.strictSame(
    await bitnami(),
    { accounts: 8, kinds: 3, wide: 2 },
    "a standby has no unlogged table",
  );
});

async function testKinds(t: Test, look: Store["look"], run: Run) {
  const id = nextId();
  const wide = Array.from({ length: 1_000 }, (_, index) => `n${index} int DEFAULT 2`);
  await run(`CREATE TABLE wide (${wide.join()}); INSERT INTO wide (n0) VALUES (1), (${id});
    CREATE TYPE mood AS ENUM ('ok'); CREATE DOMAIN price AS money;
    CREATE TABLE kinds (gone int, "a""'%s $$" int8, line float8, weight numeric, cells price, bytes bytea,
      doc json, list text[], words tsvector, mood mood, place point, flag bool, span interval,
      class regclass, "__proto__" text, twice float8 GENERATED ALWAYS AS (line * 2) STORED);
    ALTER TABLE kinds DROP gone;
    INSERT INTO kinds VALUES
      (9223372036854775807, 'NaN', 1.5, 2, '\\252${id}', E'{"a":\\n1}', '{x}', 'a b', 'ok', '(1,2)', true, '1 s', 'wide', repeat('x', 9999) || ' ${id}'),
      (-9223372036854775808, '-Infinity', 'NaN', 3, decode(repeat('00', 9999), 'hex'), 'null', '{}', '', NULL, '(3,4)', false, '2 s', 'wide', ''),
      (4, 0.25, 1e500, NULL, '', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);`);
  const seen = await look();
  t.hasStrict(tableIn(seen, "wide").columns.get("n999"), { filled: 2, sum: 4 });
  const kinds = tableIn(seen, "kinds");
  t.equal(figuresIn(kinds, "sum"), "4 0.25 1.5 5 0 0 0 0 0 0 0 0 0 0 0.5");
  t.equal(figuresIn(kinds, "filled"), "3 3 3 2 2 2 2 1 1 2 2 2 2 1 3");
  t.match(kinds.rowsWithIds, [
    {
      [`a"'%s $$`]: "9223372036854775807",
      bytes: ` ${id}`,
      doc: { a: 1 },
      list: ["x"],
      flag: true,
    },
  ]);
  t.match(
    JSON.stringify(kinds.rowsWithIds),
    new RegExp(`"__proto__":"#\\w+ ${id}"`),
    "a long cell",
  );
}

await t.test("MariaDB: every table of every database", needs("galera"), async (t) => {
  const folder = scratchFolder(t);
  const env = { PATH: pathOf(galera, process.env) };
  const base = join(dirname(await find("mariadbd", env.PATH)), "..");
  const common = [
    "--no-defaults",
    `--datadir=${folder}/data`,
    `--user=${userInfo().username}`,
    "--innodb-log-file-size=16M",
  ];
  const root = ["--auth-root-authentication-method=normal", "--skip-test-db"];
  await execa("mariadb-install-db", [...common, ...root, `--basedir=${base}`], { env });
  const server = ["mariadbd", ...common, "--skip-networking", `--socket=${folder}/socket`];
  await startServer(t, server, /ready for connections/, { env });
  await testMysql(t, folder, await find("mariadb", env.PATH));
});
