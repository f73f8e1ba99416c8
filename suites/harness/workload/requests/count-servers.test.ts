/** `COUNT` on real servers. MySQL and MongoDB are in suites/long/services/count.test.ts. */
import { userInfo } from "node:os";
import { dirname, join } from "node:path";
import { execa } from "execa";
import t from "tap";
import { pathOf } from "../../../../harness/servers/adapter/programs.ts";
import { galera } from "../../../../harness/servers/built-in/galera/galera.ts";
import {
  counterOf,
  ODD_NAMES,
  oddCounts,
  PASSWORD,
  scratchFolder,
  startServer,
  testMysql,
} from "../../../support/counted-stores.ts";
import { serverFile } from "../../../support/plain-postgres.ts";
import { needs } from "../../../support/servers.ts";

t.setTimeout(400_000);
const NOBODY = 65_534;
const find = async (program: string, PATH: string) =>
  (await execa("/bin/sh", ["-c", `command -v ${program}`], { env: { PATH } })).stdout;

await t.test("PostgreSQL: every table of every database", needs("postgres"), async (t) => {
  const folder = scratchFolder(t);
  const PGDATA = join(folder, "data");
  const user = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : {};
  const options = { cwd: folder, env: { PATH: serverFile().path, PGDATA }, ...user };
  const login = ["-U", "shop keeper", "--pwfile=secret", "--auth=scram-sha-256"];
  await execa("initdb", [...login, "--no-locale", "--no-sync", "-EUTF8"], options);
  const server = ["postgres", "-h", "", "-p", "5544", "-k", folder, "-F"];
  await startServer(t, server, /ready to accept/, { ...options, killSignal: "SIGQUIT" });
  const psql = await find(
    "psql",
    `${dirname(await find("initdb", options.env.PATH))}:${options.env.PATH}`,
  );
  const env = { PGHOST: folder, PGPORT: "5544", PGUSER: "shop keeper", PGPASSWORD: PASSWORD };
  const run = (database: string, input: string) =>
    execa(psql, ["-Xv", "ON_ERROR_STOP=1"], { env: { ...env, PGDATABASE: database }, input });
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
  const settings = { PGDATA, PGHOST: "db", POSTGRES_USER: "shop keeper" };
  const counter = (own: NodeJS.ProcessEnv) => counterOf(folder, [psql], { ...settings, ...own });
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
